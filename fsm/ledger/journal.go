package ledger

import (
	"iter"
	"math"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Limits of a page of the journal.
const (
	// MaxJournal is the maximum number of entries in a page. DefaultJournal applies if the request sets
	// no limit.
	MaxJournal     = 10_000
	DefaultJournal = 1000
	// maxJournalScan limits the entries scanned for one page, because most may be filtered out.
	maxJournalScan = 100_000
)

// maySeeJournal validates the request, and requires Read on the requested subtree.
func maySeeJournal(_ kv.Reader, req *pb.JournalRequest) ([]command.Need, error) {
	under, err := parseAccountSubtree(req.Under)
	if err != nil {
		return nil, err
	}
	if req.Limit > MaxJournal {
		return nil, fault.Invalid.New("invalid limit %d: a response can have at most %d entries", req.Limit, MaxJournal)
	}
	_, err = parseJournalCursor(req.Cursor)
	return needs(command.Read, under), err
}

// parseAccountSubtree parses a path at or below /account. An empty string means /account.
func parseAccountSubtree(s string) (path.Path, error) {
	if s == "" {
		return Accounts, nil
	}
	p, err := path.Parse(s)
	if err == nil && !Accounts.Covers(p) {
		err = fault.Invalid.New("invalid account path %[2]s: it must be %[1]s or below it", Accounts, p)
	}
	return p, err
}

// journal returns the page of entries after the cursor, in log order. It includes an entry if one of its
// accounts is in the requested subtree and the caller may Read that account.
func journal(v *command.ReadView, req *pb.JournalRequest) (*pb.JournalResponse, error) {
	under, err := parseAccountSubtree(req.Under)
	if err != nil {
		return nil, err
	}
	cursor, err := parseJournalCursor(req.Cursor)
	if err != nil {
		return nil, err
	}
	limit := int(req.Limit)
	if limit == 0 {
		limit = DefaultJournal
	}
	end := endOf(v.Index)
	if req.UntilIndex != 0 && req.UntilIndex < v.Index {
		end = endOf(req.UntilIndex)
	}
	res := &pb.JournalResponse{}
	filter := newAccountFilter(v, under)
	names := redactorFor(v)
	var scanned, size int
	for e := range entriesUnder(v, under, cursor) {
		if e.id.Index > end.Index {
			break
		}
		if len(res.Entries) == limit || scanned == maxJournalScan || size >= maxAnswerBytes {
			res.Cursor = formatJournalCursor(cursor)
			return res, nil
		}
		scanned++
		cursor = e.id
		debit, credit := accountOf(v, e.debit), accountOf(v, e.credit)
		if !filter.allowsEither(&debit, &credit) {
			if under.Covers(debit.path) || under.Covers(credit.path) {
				res.Incomplete = true // the entry was requested, but the caller may not read it
			}
			continue
		}
		described := describeInJournal(filter, names, &e, &debit, &credit)
		size += proto.Size(described)
		res.Entries = append(res.Entries, described)
	}
	if cursor.Index <= end.Index {
		cursor = end // so that the final cursor does not reveal the id of a hidden entry
	}
	res.Cursor = formatJournalCursor(cursor)
	res.Done = true

	// Open holds are only known for the current index, and are only included if all of them fit.
	if req.OpenHolds && end.Index == v.Index {
		found, complete := openHolds(v, filter, names, holdExpiry{}, math.MaxInt, size)
		if complete {
			res.Holds = found
			res.HasHolds = true
		}
	}
	return res, nil
}

// entriesAfter iterates over the journal entries that follow an id.
func entriesAfter(r kv.Reader, after command.ID) iter.Seq[entry] {
	return func(yield func(entry) bool) {
		for e := range entries.From(r, after) {
			if e.id != after && !yield(e) {
				return
			}
		}
	}
}

// describeInJournal is describeEntry for an entry that has passed the filter. It also marks removed accounts.
func describeInJournal(filter *accountFilter, names *redactor, e *entry, debit, credit *account) *pb.JournalEntry {
	described := describeEntry(filter.v, names, e, debit, credit)
	described.DebitGone = filter.showsAsGone(debit)
	described.CreditGone = filter.showsAsGone(credit)
	return described
}

// describeEntry converts an entry to its API message, redacted for the caller.
func describeEntry(r kv.Reader, names *redactor, e *entry, debit, credit *account) *pb.JournalEntry {
	return &pb.JournalEntry{
		Index: e.id.Index, Counter: e.id.Counter, UnixNanos: e.time, EffectiveUnixNanos: e.effectiveTime(),
		Kind: entryKinds[e.kind], Id: e.name, Part: e.part,
		Debit: names.account(debit), Credit: names.account(credit), Asset: debit.asset,
		Amount: e.amount.Format(mustAsset(r, debit.asset).scale),
		Hold:   e.hold, Document: e.document, Of: e.of, Description: names.text(e.description, debit, credit),
	}
}

// parseJournalCursor returns the id after which a page starts. A cursor is "INDEX.COUNTER" for an entry,
// "INDEX" for the end of a log index, or empty for the start of the journal.
func parseJournalCursor(s string) (command.ID, error) {
	if s == "" {
		return command.ID{}, nil
	}
	if strings.Contains(s, ".") {
		return parseCursor(s)
	}
	index, err := strconv.ParseUint(s, 10, 64)
	if err != nil || strconv.FormatUint(index, 10) != s {
		return command.ID{}, fault.Invalid.New("invalid cursor %s: use a log index, or the cursor from the previous response", fault.Quote(s))
	}
	return endOf(index), nil
}

// formatJournalCursor is the inverse of parseJournalCursor.
func formatJournalCursor(id command.ID) string {
	if id == endOf(id.Index) {
		return strconv.FormatUint(id.Index, 10)
	}
	return id.String()
}

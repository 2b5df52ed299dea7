package ledger

import (
	"slices"
	"strconv"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// maxLookupEntries limits the entries that one lookup reads, including hidden ones.
const maxLookupEntries = 100_000

// lookup returns the payments of the steps with the given ids, omitting those that the caller may not
// Read.
func lookup(v *command.ReadView, req *pb.LookupRequest) (*pb.LookupResponse, error) {
	under, err := lookupPath(req)
	if err != nil {
		return nil, err
	}
	res := &pb.LookupResponse{}
	filter := newAccountFilter(v, under)
	names := redactorFor(v)
	var size, scanned int
	for i, id := range req.Ids {
		if err := CheckID(id); err != nil {
			return nil, fault.In("id "+strconv.Itoa(i), err)
		}
		all := entriesOf(v, id)
		scanned += len(all)
		if scanned > maxLookupEntries {
			return nil, fault.Exhausted.New("these steps have more than %d journal entries in total: look up fewer at once", maxLookupEntries)
		}
		for _, e := range postingEntries(all, req.Unposted) {
			debit, credit := accountOf(v, e.debit), accountOf(v, e.credit)
			if !filter.allowsEither(&debit, &credit) {
				continue
			}
			recorded := &pb.RecordedTransfer{
				Transfer: &pb.Transfer{
					Id: e.name, Debit: names.account(&debit), Credit: names.account(&credit),
					Amount: e.amount.Format(mustAsset(v, debit.asset).scale), Asset: debit.asset,
					EffectiveUnixNanos: e.effective, Description: names.text(e.description, &debit, &credit),
				},
				Index: e.id.Index, UnixNanos: e.time,
			}
			size += proto.Size(recorded)
			if size > maxAnswerBytes {
				return nil, fault.Exhausted.New("these transfers exceed the response limit of %d bytes: look up fewer at once", maxAnswerBytes)
			}
			res.Transfers = append(res.Transfers, recorded)
		}
	}
	return res, nil
}

// postingEntries returns the entries that posted an amount. If none did and unposted is set, it returns the
// first entry with a zero amount.
func postingEntries(all []entry, unposted bool) []entry {
	if len(all) == 0 {
		return nil
	}
	first := all[0]
	all = slices.DeleteFunc(all, func(e entry) bool { return !e.kind.posts() })
	if len(all) > 0 || !unposted {
		return all
	}
	first.amount = money.Amount{}
	return []entry{first}
}

// entriesOf returns the journal entries of the step with the given id.
func entriesOf(r kv.Reader, name string) []entry {
	s, ok := steps.Get(r, kv.StringKey(name))
	if !ok || s.entries == 0 {
		return nil
	}
	all := make([]entry, s.entries)
	for i := range all { // their ids are consecutive
		all[i], ok = entries.Get(r, command.ID{Index: s.first.Index, Counter: s.first.Counter + uint32(i)})
		if !ok {
			panic("ledger: an entry of step " + name + " is missing")
		}
	}
	return all
}

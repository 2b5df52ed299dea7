package ledger

import (
	"slices"
	"strconv"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/money"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// maxLookupEntries is how many entries are looked at, shown or not.
const maxLookupEntries = 100_000

func lookup(v *command.Reading, req *pb.LookupRequest) (*pb.LookupResponse, error) {
	under, err := lookupPath(req)
	if err != nil {
		return nil, err
	}
	res, shown, told, size, looks := &pb.LookupResponse{}, seenBy(v, under), namesFor(v), 0, 0
	for i, id := range req.Ids {
		if err := CheckID(id); err != nil {
			return nil, fault.In("id "+strconv.Itoa(i), err)
		}
		all := entriesOf(v, id)
		if looks += len(all); looks > maxLookupEntries {
			return nil, fault.Exhausted.New("the steps made over %d entries together: ask for fewer at once", maxLookupEntries)
		}
		for _, e := range movedBy(all, req.Unposted) {
			debit, credit := accountOf(v, e.debit), accountOf(v, e.credit)
			if !shown.either(&debit, &credit) {
				continue
			}
			recorded := &pb.RecordedTransfer{
				Transfer: &pb.Transfer{
					Id: e.name, Debit: told.account(&debit), Credit: told.account(&credit),
					Amount: e.amount.Format(mustAsset(v, debit.asset).scale), Asset: debit.asset,
					EffectiveUnixNanos: e.effective, Description: told.text(e.description, &debit, &credit),
				},
				Index: e.id.Index, UnixNanos: e.time,
			}
			if size += proto.Size(recorded); size > maxAnswerBytes {
				return nil, fault.Exhausted.New("the transfers are over %d bytes together: ask for fewer at once", maxAnswerBytes)
			}
			res.Transfers = append(res.Transfers, recorded)
		}
	}
	return res, nil
}

// movedBy gives those of the entries that post. If there are none, unposted gives the first
// with the amount 0.
func movedBy(all []entry, unposted bool) []entry {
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

// entriesOf gives the entries that the step with the id made.
func entriesOf(r kv.Reader, name string) []entry {
	s, ok := steps.Get(r, kv.StringKey(name))
	if !ok || s.entries == 0 {
		return nil
	}
	all := make([]entry, s.entries)
	for i := range all { // their ids follow each other
		all[i], ok = entries.Get(r, command.ID{Index: s.first.Index, Counter: s.first.Counter + uint32(i)})
		if !ok {
			panic("ledger: an entry of step " + name + " is missing")
		}
	}
	return all
}

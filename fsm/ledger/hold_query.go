package ledger

import (
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// maySeeHold admits every caller. showHold reports a hold as not found unless the caller has access to
// it.
func maySeeHold(_ kv.Reader, req *pb.HoldRequest) ([]command.Need, error) {
	return []command.Need{{Operation: command.Anyone, Path: path.Root}}, checkLookupID(req.Id)
}

func showHold(v *command.ReadView, req *pb.HoldRequest) (*pb.HoldResponse, error) {
	h, ok := findHold(v, req.Id)
	if !ok || !relatedTo(v, &v.Caller, v.Time).toHold(&h) {
		return nil, noHold(req.Id)
	}
	return describeHold(v, redactorFor(v), &h), nil
}

func describeHold(r kv.Reader, names *redactor, h *hold) *pb.HoldResponse {
	scale := mustAsset(r, h.asset).scale
	debit, credit := accountOf(r, h.debit), accountOf(r, h.credit)
	return &pb.HoldResponse{
		Id: h.name, Debit: names.account(&debit), Credit: names.account(&credit), Asset: h.asset,
		Held: h.held.Format(scale), Captured: h.captured.Format(scale), Released: h.released.Format(scale),
		Expired: h.expired.Format(scale), Remaining: h.remaining().Format(scale),
		State: h.state.String(), PlacedUnixNanos: h.placed, ExpiresUnixNanos: h.expires, Overdraft: h.overdraft,
		Delegate: names.Of(h.delegate.path), Description: names.text(h.description, &debit, &credit), Document: h.document, Index: h.id.Index,
	}
}

func maySeeHolds(_ kv.Reader, req *pb.HoldsRequest) ([]command.Need, error) {
	if _, err := command.Lines(req.Limit); err != nil {
		return nil, err
	}
	if req.Under != "" && req.Closed {
		return nil, fault.Invalid.New(`the filters "under" and "closed" cannot be combined`)
	}
	return mayList(req.Account, req.Under)
}

// listHolds returns a page of an account's open holds, followed by its closed ones if requested.
func listHolds(v *command.ReadView, req *pb.HoldsRequest) (*pb.HoldsResponse, error) {
	if req.Under != "" {
		return listHoldsUnder(v, req)
	}
	a, _, err := readAccount(v, req.Account)
	if err != nil {
		return nil, err
	}
	limit, _ := command.Lines(req.Limit)
	isOpen, after, err := holdsAfter(req.Cursor)
	if err != nil {
		return nil, err
	}
	res, names := &pb.HoldsResponse{}, redactorFor(v)
	for ; ; isOpen, after = false, nil {
		for h := range holdsByAccount.Scan(v, accountHoldsKey{a.id, isOpen}, after, false) {
			if len(res.Holds) == limit {
				res.Cursor = holdCursor(isOpen, res.Holds[limit-1].Id)
				return res, nil
			}
			res.Holds = append(res.Holds, describeHold(v, names, &h))
		}
		if !isOpen || !req.Closed {
			return res, nil
		}
		if len(res.Holds) == limit {
			res.Cursor = holdCursor(false, "")
			return res, nil
		}
	}
}

// listHoldsUnder returns a page of the open holds of all accounts at and below a path.
func listHoldsUnder(v *command.ReadView, req *pb.HoldsRequest) (*pb.HoldsResponse, error) {
	under, err := parseAccountSubtree(req.Under)
	if err != nil {
		return nil, err
	}
	var after holdExpiry
	if req.Cursor != "" {
		nanos, name, _ := strings.Cut(req.Cursor, " ")
		if after.nanos, err = strconv.ParseInt(nanos, 10, 64); err != nil || after.nanos < 0 || checkLookupID(name) != nil {
			return nil, command.BadCursor(req.Cursor)
		}
		after.hold = name
	}
	limit, _ := command.Lines(req.Limit)
	all, complete := openHolds(v, newAccountFilter(v, under), redactorFor(v), after, limit, 0)
	res := &pb.HoldsResponse{Holds: all}
	switch n := len(all); {
	case complete:
	case n == 0:
		return nil, fault.Exhausted.New("the search stopped after %d open holds, because you lack permission to see most of them", maxHiddenScan)
	default:
		res.Cursor = strconv.FormatInt(all[n-1].ExpiresUnixNanos, 10) + " " + all[n-1].Id
	}
	return res, nil
}

// openHolds returns the open holds that pass the filter, in order of expiry. complete is false if a
// limit ended the scan. size is the number of bytes already in the response.
func openHolds(v *command.ReadView, filter *accountFilter, names *redactor, after holdExpiry, limit, size int) (all []*pb.HoldResponse, complete bool) {
	hidden := 0
	for expiry := range holdExpiries.From(v, after) {
		if expiry == after {
			continue
		}
		if len(all) == limit || size > maxAnswerBytes || hidden == maxHiddenScan {
			return all, false
		}
		h, _ := findHold(v, expiry.hold)
		debit, credit := accountOf(v, h.debit), accountOf(v, h.credit)
		if !filter.allowsEither(&debit, &credit) {
			hidden++
			continue
		}
		described := describeHold(v, names, &h)
		size += proto.Size(described)
		all = append(all, described)
	}
	return all, true
}

// holdCursor returns "o" (open) or "c" (closed), followed by the id of the page's last hold.
func holdCursor(isOpen bool, last string) string {
	if isOpen {
		return "o" + last
	}
	return "c" + last
}

func holdsAfter(cursor string) (isOpen bool, after kv.Key, err error) {
	switch {
	case cursor == "":
		return true, nil, nil
	case cursor == "c":
		return false, nil, nil
	case cursor[0] != 'o' && cursor[0] != 'c' || checkLookupID(cursor[1:]) != nil:
		return false, nil, command.BadCursor(cursor)
	}
	return cursor[0] == 'o', kv.StringKey(cursor[1:]), nil
}

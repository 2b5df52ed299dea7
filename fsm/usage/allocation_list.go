package usage

import (
	"iter"
	"strconv"

	"acquired/fsm/acl"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Allocations lists allocations with their balances.
var Allocations = command.DefineQuery(&Commands, "allocation.list", maySeeAllocations, listAllocations)

// maySeeAllocations leaves the permissions to the body, which checks each allocation.
func maySeeAllocations(_ kv.Reader, req *pb.ListAllocationsRequest) ([]command.Need, error) {
	if _, err := command.Lines(req.Limit); err != nil {
		return nil, err
	}
	if _, err := parseAllocationID(req.Cursor); err != nil && req.Cursor != "" {
		return nil, command.BadCursor(req.Cursor)
	}
	if _, err := parseAllocationID(req.Allocation); err != nil && req.Allocation != "" {
		return nil, err
	}
	if _, err := scopeOf(req.Project, ""); err != nil {
		return nil, err
	}
	if req.ByMonth && req.Allocation == "" && (req.Project == "" || req.Project == string(tree.Projects)) {
		return nil, fault.Invalid.New("use by month requires a project or an allocation")
	}
	return command.Public(nil, req)
}

func listAllocations(v *command.Reading, req *pb.ListAllocationsRequest) (*pb.ListAllocationsResponse, error) {
	limit, _ := command.Lines(req.Limit)
	in, _ := scopeOf(req.Project, "")
	if err := in.find(v); err != nil {
		return nil, err
	}
	after, _ := parseAllocationID(req.Cursor)
	only, _ := parseAllocationID(req.Allocation)
	if only != 0 {
		after = only - 1
	}
	res, told, reads := &pb.ListAllocationsResponse{}, acl.NamesFor(v, &v.Caller, v.Time), acl.HistoryFor(v)
	readsSource, looked := acl.MayOne(v, &v.Caller, v.Time, command.Read), 0
	for a := range allocationsAfter(v, in.project, after) {
		if only != 0 && a.id != only {
			break
		}
		if len(res.Allocations) == limit || looked == schema.MaxReadPerPage {
			res.Cursor = strconv.FormatUint(after, 10)
			break
		}
		after, looked = a.id, looked+1
		if req.Current && (a.cancelled || a.end <= v.Time) {
			continue
		}
		if reads.Reads(a.project) || isOpen(v, a.source) && readsSource(a.source.Path) {
			shown := a.describe(v, told, v.Time)
			if shown.State == "active" && req.ByMonth {
				shown.UsedByMonth = a.usedByMonth(v)
			}
			if shown.State == "active" && ledger.IsFrozen(v, a.account.Path) { // not in describe, whose result commands store
				shown.State = "frozen"
			}
			res.Allocations = append(res.Allocations, shown)
		}
	}
	switch {
	case len(res.Allocations) > 0 || req.Cursor != "":
		return res, nil
	case only != 0:
		return nil, noAllocation(req.Allocation)
	}
	return res, in.refuse(v)
}

// allocationsAfter returns, in the order of their ids, the allocations of the nearest project at or
// above of that has any. Without a project, it returns all.
func allocationsAfter(r kv.Reader, of path.Path, after uint64) iter.Seq[allocation] {
	return func(yield func(allocation) bool) {
		if of == "" {
			allocationsAfterID(r, after)(yield)
			return
		}
		for found := false; !found && tree.IsProject(of); of = of.Parent() {
			for a := range allocationsOfProject(r, tree.Find(r, of).Born) {
				found = true
				if a.id > after && !yield(a) {
					return
				}
			}
		}
	}
}

func (a *allocation) describe(r kv.Reader, told *acl.Names, now int64) *pb.ProjectAllocation {
	left, reserved, used := a.standing(r, now)
	shown := &pb.ProjectAllocation{
		Id: a.name(), Project: told.Of(a.project.Path), State: a.state(now), Asset: a.asset, Granted: a.granted.Format(a.scale),
		Used: used.Format(a.scale), Reserved: reserved.Format(a.scale), Left: left.Format(a.scale),
		CarriedIn: a.carriedIn.Format(a.scale), Returned: a.returned.Format(a.scale), CarriedOut: a.carriedOut.Format(a.scale),
		StartUnixNanos: a.start, EndUnixNanos: a.end, RunsOutUnixNanos: a.runsOut(schema.AddAmounts(left, reserved), used, now),
		AtEnd: atEndReturn, Source: told.Of(a.source.Path), Account: told.Of(a.account.Path), Description: a.description,
	}
	if a.renews() {
		shown.Renew, shown.RenewsUntilUnixNanos = a.renewal.name(a.end), a.renewal.until
	}
	if a.carryOver {
		shown.AtEnd = atEndCarryOver
	}
	for _, ref := range a.resources {
		shown.Resources = append(shown.Resources, told.Of(ref.Current(r)))
	}
	return shown
}

func (a *allocation) state(now int64) string {
	switch {
	case a.cancelled:
		return "cancelled"
	case now >= a.end:
		return "ended"
	case now < a.start:
		return "pending"
	}
	return "active"
}

package report

import (
	"cmp"
	"iter"
	"math"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/billing/internal/settle"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Bills lists what is owed for a month, and what was paid.
var Bills = command.DefineQuery(&schema.Commands, "usage.bills", maySeeBills, listBills)

func maySeeBills(_ kv.Reader, req *pb.UsageBillsRequest) ([]command.Need, error) {
	if _, err := command.Lines(req.Limit); err != nil {
		return nil, err
	}
	if _, err := schema.DecodeCursor(req.Cursor, (*billCursor).fields); err != nil {
		return nil, err
	}
	if req.MonthUnixNanos < 0 {
		return nil, fault.Invalid.New("the month must not be before 1970")
	}
	if req.Overdue && req.Project == "" {
		return command.Public(nil, req)
	}
	return mayReadSome(req.Project, "")
}

// billCursor is the last bill of the previous page, with the path of its project.
type billCursor struct {
	// project is empty for a removed project. Their bills come last.
	project path.Path
	bill    schema.BillKey
}

func (c *billCursor) fields(f kv.Fields) kv.Fields { return f.Path(&c.project).With(c.bill.Fields) }

func listBills(v *command.ReadView, req *pb.UsageBillsRequest) (*pb.UsageBillsResponse, error) {
	limit, _ := command.Lines(req.Limit)
	scope, _ := meter.ParseScope(req.Project, "")
	after, _ := schema.DecodeCursor(req.Cursor, (*billCursor).fields)
	month, _ := calendar.Month(cmp.Or(req.MonthUnixNanos, v.Time))
	res := &pb.UsageBillsResponse{}
	names := acl.NamesFor(v, &v.Caller, v.Time)
	history := acl.HistoryFor(v)
	last := after
	end := month + 1
	unpaid := req.Unpaid || req.Overdue
	// A list of debts has the overdue bills, or the unpaid bills of all months. Other lists cover one month.
	isDebtList := req.Overdue || unpaid && req.MonthUnixNanos == 0
	if unpaid && req.MonthUnixNanos == 0 {
		month, end = 0, schema.MaxTime
	}
	firstMonth := func(uint64) (int64, bool) { return month, true }
	// Most projects have no bill that is scheduled for settlement, and such projects can be skipped.
	if req.Overdue && scope.Project == "" {
		scheduled := bill.FindOldestScheduled(v, math.MaxInt)
		firstMonth = func(nodeID uint64) (int64, bool) {
			oldest, ok := scheduled[nodeID]
			return max(oldest, month), ok && oldest < end
		}
	}
	withRemoved := !req.Overdue // a removed project has no debts
	for at, b := range billsAfter(v, cmp.Or(scope.Project, tree.Projects), firstMonth, end, after, withRemoved) {
		// b.Next is the time of the bill's next settlement. A bill with a debt always has one.
		isSettled := b.Next == 0 && at.project != ""
		if unpaid && isSettled && (isDebtList || len(raisedBills(v, b.Key)) == 0) {
			continue
		}
		if !b.IsReadable(history, b.Key.ProjectPlanKey) || req.Overdue && !settle.IsOverdue(v, &b) {
			continue
		}
		rows := listedRows(v, &b, names, isDebtList)
		if unpaid {
			rows = slices.DeleteFunc(rows, func(row billRow) bool { return schema.ParseMinorUnits(row.Due).Sign() == 0 })
		}
		if len(res.Bills) > 0 && len(res.Bills)+len(rows) > limit {
			res.Cursor = schema.EncodeCursor(last.fields)
			return res, nil
		}
		last = at
		for _, row := range rows {
			res.Bills = append(res.Bills, row.UsageBill)
		}
	}
	if len(res.Bills) == 0 && req.Cursor == "" {
		return res, cmp.Or(scope.CheckExists(v), scope.CheckReadable(v))
	}
	return res, nil
}

// billsAfter returns the bills that follow the cursor: first those of the projects at and below top, then those of the
// projects that were removed from there. firstMonth gets a project's node id (NodeID), and returns the first month to
// list, or false to skip the project. Months from end on are left out.
func billsAfter(r kv.Reader, top path.Path, firstMonth func(nodeID uint64) (int64, bool),
	end int64, after billCursor, withRemoved bool) iter.Seq2[billCursor, bill.Bill] {
	return func(yield func(billCursor, bill.Bill) bool) {
		yieldBillsOf := func(p path.Path, nodeID uint64) bool {
			month, wanted := firstMonth(nodeID)
			if !wanted {
				return true
			}
			for b := range bill.Table.Between(r, schema.FirstBillKey(nodeID, month), schema.FirstBillKey(nodeID, end)) {
				wasListed := p == after.project && string(b.Key.AppendKey(nil)) <= string(after.bill.AppendKey(nil))
				if !wasListed && !yield(billCursor{p, b.Key}, b) {
					return false
				}
			}
			return true
		}
		first := after.bill.Project
		if after.project != "" || first == 0 {
			for n := range subtreeFrom(r, top, after.project) {
				if !yieldBillsOf(n.Path, n.NodeID) {
					return
				}
			}
			first = 0
		}
		if !withRemoved {
			return
		}
		for nodeID, at := range bill.RemovedProjects(r, first) {
			if belongsBelow(r, top, at, nodeID) && !yieldBillsOf("", nodeID) {
				return
			}
		}
	}
}

// subtreeFrom returns the nodes at and below a path, beginning with one of them if it is named.
func subtreeFrom(r kv.Reader, top, first path.Path) iter.Seq[*tree.Node] {
	return func(yield func(*tree.Node) bool) {
		if n := tree.Find(r, first); n != nil && !yield(n) {
			return
		}
		tree.Subtree(r, top, first)(yield)
	}
}

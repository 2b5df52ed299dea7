package report

import (
	"cmp"
	"slices"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/billing/internal/settle"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Recharges lists which accounts paid for the usage of a month, regardless of when they paid. With Final, it lists the
// postings (payments, refunds and write-offs) in the month's file for the finance office instead.
var Recharges = command.DefineQuery(&schema.Commands, "usage.recharges", maySeeRecharges, listRecharges)

func maySeeRecharges(_ kv.Reader, req *pb.RechargesRequest) ([]command.Need, error) {
	_, badCursor := schema.DecodeCursor(req.Cursor, (*projectCursor).fields)
	if req.Final {
		_, badCursor = schema.DecodeCursor(req.Cursor, (*posting.Key).Fields)
	}
	if req.By != "" {
		badCursor = checkSpending(req)
	}
	needs, err := mayReadSome(req.Project, "")
	return needs, cmp.Or(err, schema.CheckMonth(req.MonthUnixNanos), checkFilter(req), badCursor)
}

func checkFilter(req *pb.RechargesRequest) error {
	if req.Final && req.By != "" {
		return fault.Invalid.New("the final recharge file cannot be grouped by %s: ask for either the final file or the grouping", fault.Quote(req.By))
	}
	var badAccount, badAllocation error
	if req.Account != "" {
		_, badAccount = path.ParseBelow(tree.Accounts, "account", req.Account)
	}
	if req.Allocation != "" {
		_, badAllocation = funds.ParseAllocationID(req.Allocation)
	}
	return cmp.Or(badAccount, badAllocation)
}

// matchesFilter compares a row as the caller sees it, so that a filter cannot confirm a hidden name.
func matchesFilter(req *pb.RechargesRequest, row *pb.Recharge) bool {
	matchesAccount := req.Account == "" || req.Account == row.Account
	return matchesAccount && (req.Allocation == "" || strings.TrimLeft(req.Allocation, "0") == row.Allocation)
}

// rechargeKey identifies a row within one project. The account is zero for an amount that is still due.
type rechargeKey struct {
	account  project.Paying
	resource path.Path
	asset    string
}

func listRecharges(v *command.ReadView, req *pb.RechargesRequest) (*pb.RechargesResponse, error) {
	scope, _ := meter.ParseScope(req.Project, "")
	month, _ := calendar.Month(cmp.Or(req.MonthUnixNanos, v.Time))
	err := cmp.Or(scope.CheckExists(v), scope.CheckReadable(v))
	if err != nil && !readsRemovedProject(v, scope.Project, month) {
		return nil, err
	}
	list := listPaidAndDue
	switch {
	case req.Final:
		list = listFile
	case req.By != "":
		list = listSpending
	}
	res, err := list(v, req, scope.Project, month)
	if err != nil {
		return nil, err
	}
	res.ReadsAll = req.Cursor == "" && readsWholeStatement(v, cmp.Or(scope.Project, tree.Projects), month)
	return res, nil
}

// readsWholeStatement reports whether the month has a statement, and the caller may read all its projects.
func readsWholeStatement(v *command.ReadView, top path.Path, month int64) bool {
	history := acl.HistoryFor(v)
	for _, projectRef := range statementProjects(v, top, month, month+1, projectCursor{}) {
		if !history.Reads(projectRef) {
			return false
		}
	}
	return month <= v.Time
}

func listPaidAndDue(v *command.ReadView, req *pb.RechargesRequest, scope path.Path, month int64) (*pb.RechargesResponse, error) {
	after, _ := schema.DecodeCursor(req.Cursor, (*projectCursor).fields)
	res := &pb.RechargesResponse{Month: schema.MonthName(month), Provisional: month >= schema.FirstOpenMonth(v, v.Time)}
	names := acl.NamesFor(v, &v.Caller, v.Time)
	history := acl.HistoryFor(v)
	top := cmp.Or(scope, tree.Projects)
	examined := 0
	for at, projectRef := range statementProjects(v, top, month, month+1, after) {
		examined++
		if examined > pageProjects || len(res.Rows) >= pageLines {
			res.Cursor = schema.EncodeCursor(after.fields)
			break
		}
		after = at
		if !history.Reads(projectRef) {
			continue
		}
		sums := rechargesOf(v, projectRef, month)
		for _, key := range sums.Keys {
			if sums.Sums[key].Sign() == 0 {
				continue
			}
			row := &pb.Recharge{
				Project: string(projectRef.Path), Resource: names.Of(key.resource), Asset: key.asset,
				Amount: schema.FormatSigned(sums.Sums[key], ledger.ScaleOf(v, key.asset)),
			}
			if key.account.Path != "" {
				row.Account = names.Of(key.account.Path)
			}
			// Show the cost code only if the account's name is not hidden from the caller.
			if row.Account != "" && row.Account == string(key.account.Path) {
				row.CostCode = posting.CostCodeOf(v, key.account, v.Time)
			}
			if a, ok := funds.AllocationOfAccount(v, key.account.ID); ok {
				row.Allocation = a.Name()
			}
			if matchesFilter(req, row) {
				res.Rows = append(res.Rows, row)
			}
		}
	}
	return res, nil
}

// readsRemovedProject reports whether a project was removed, and has left figures that the caller may read.
func readsRemovedProject(v *command.ReadView, top path.Path, month int64) bool {
	if tree.Find(v, top) != nil {
		return false
	}
	return slices.ContainsFunc(removedBelow(v, top, month, month+1), acl.HistoryFor(v).Reads)
}

// rechargesOf adds up the amounts that were paid or are due for a project's usage in a month. They come from bills,
// from captures (payments out of reservations), and from expenses (the ledger's daily totals of payments without a
// bill).
func rechargesOf(v *command.ReadView, projectRef tree.Ref, month int64) (sums schema.Tally[rechargeKey]) {
	for b := range bill.Table.Between(v, schema.FirstBillKey(projectRef.NodeID, month), schema.FirstBillKey(projectRef.NodeID, month+1)) {
		summary := settle.Summarize(v, &b)
		for _, p := range summary.Payments {
			sums.Add(rechargeKey{p.Account, b.ResourcePath, p.Asset}, p.Amount)
		}
		for _, balance := range summary.Balances {
			sums.Add(rechargeKey{resource: b.ResourcePath, asset: balance.Asset}, balance.Due)
		}
	}
	for c := range funds.CapturesIn(v, projectRef.NodeID, month) {
		for _, p := range c.Payments {
			// Prepaid storage is paid after its month, so its expense would be in the wrong month.
			if c.Purpose.Kind == kindStorage {
				sums.Add(rechargeKey{p.Account, c.Purpose.Resource, c.Asset}, p.Amount.Big())
			}
		}
	}
	// Claims, and jobs from before format 4, are recorded only as expenses. Their refunds count in the month in which
	// they are made.
	for e := range ledger.ExpensesOf(v, projectRef, month) {
		if e.Kind == kindStorage {
			continue
		}
		account := project.Paying{Path: e.Account}
		account.ID, _, _, _ = ledger.AccountAt(v, e.Account)
		amount := e.Amount.Big()
		if e.Refund {
			amount.Neg(amount)
		}
		i := slices.IndexFunc(sums.Keys, func(k rechargeKey) bool { return k.account.Path == e.Account })
		if i >= 0 {
			account = sums.Keys[i].account
		}
		sums.Add(rechargeKey{account, e.Resource, e.Asset}, amount)
	}
	return sums
}

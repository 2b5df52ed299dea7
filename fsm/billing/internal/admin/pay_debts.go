package admin

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/fill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/item"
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

// PayDebts pays unpaid bills from an account or an allocation (a grant of money for a period) that the caller chooses,
// even though those funds were not valid at the time of the usage.
var PayDebts = command.Since(4, command.Audited(command.Define(&schema.Commands, "usage.pay_debts", mayPayDebts, payDebts), notePayDebts))

// mayPayDebts does not check the permission on an allocation's source account. findDebtPayer does that.
func mayPayDebts(_ kv.Reader, req *pb.PayDebtsRequest) ([]command.Need, error) {
	p, err := schema.ParseProject(req.Project)
	_, badResource := meter.ParseScope("", req.Resource)
	if err = cmp.Or(err, badResource, schema.CheckMonth(req.MonthUnixNanos)); err != nil {
		return nil, err
	}
	needs := []command.Need{{Operation: command.Read, Path: p}}
	switch {
	case (req.Allocation == "") == (req.Account == ""):
		return nil, fault.Invalid.New("specify either an allocation or an account to pay from, but not both")
	case req.Allocation != "":
		_, err = funds.ParseAllocationID(req.Allocation)
		return needs, err
	}
	account, err := path.ParseBelow(ledger.Accounts, "account", req.Account)
	return append(needs, command.Need{Operation: command.Spend, Path: account}), err
}

func notePayDebts(req *pb.PayDebtsRequest) *command.Note {
	return schema.NoteAbout("pay the debts of "+req.Project+" from "+cmp.Or(req.Account, "allocation "+req.Allocation), req.Project, req.Account)
}

// PayableDebt returns the total that PayDebts could pay of the unpaid bills, from an allocation with the given asset
// and resources. It returns "" if the total is 0.
func PayableDebt(unpaid []*pb.UsageBill, asset string, resources []string) string {
	sum, scale := new(big.Int), uint8(0)
	for _, b := range unpaid {
		covers := func(resource string) bool { return path.Path(resource).Covers(path.Path(b.Resource)) }
		due := schema.ParseMinorUnits(b.Due)
		if b.Asset == asset && due.Sign() > 0 && (len(resources) == 0 || slices.ContainsFunc(resources, covers)) {
			sum, scale = schema.Add(sum, due), decimalsOf(b.Due)
		}
	}
	if sum.Sign() == 0 {
		return ""
	}
	return schema.FormatSigned(sum, scale)
}

// debtPayer is the source of the money: an allocation, or a plain account if allocation is nil.
type debtPayer struct {
	allocation *funds.Allocation
	account    project.Paying
	asset      string
	scale      uint8
}

func findDebtPayer(tx *command.Tx, req *pb.PayDebtsRequest, projectPath path.Path) (from debtPayer, err error) {
	if req.Account != "" {
		from.account.Path, _ = path.Parse(req.Account)
		if from.account.ID, from.asset, from.scale, err = ledger.AccountAt(tx, from.account.Path); err != nil {
			return from, err
		}
		if a, ok := funds.AllocationOfAccount(tx, from.account.ID); ok {
			return from, fault.Conflict.New("%s belongs to allocation %s: specify that allocation instead of its account", req.Account, a.Name())
		}
		return from, nil
	}
	a, err := findToChange(tx, req.Allocation, "")
	switch {
	case err != nil:
		return from, err
	case !a.Project.Path.Covers(projectPath):
		return from, fault.Conflict.New("allocation %s belongs to %s, and pays only for that project and its subprojects", a.Name(), a.Project.Path)
	case tx.Time >= a.End:
		return from, fault.Conflict.New("allocation %s has expired: extend it, or choose another allocation", a.Name())
	}
	a.NoteOwners(tx)
	return debtPayer{allocation: a, account: a.Account, asset: a.Asset, scale: a.Scale}, nil
}

func payDebts(tx *command.Tx, req *pb.PayDebtsRequest) (*pb.PayDebtsResponse, error) {
	n, err := schema.FindProject(tx, req.Project)
	if err != nil {
		return nil, err
	}
	from, err := findDebtPayer(tx, req, n.Path)
	if err != nil {
		return nil, err
	}
	keys, err := from.findDebts(tx, req, n.Path)
	if err != nil {
		return nil, err
	}
	res := &pb.PayDebtsResponse{Index: tx.Index}
	names := acl.NamesFor(tx, &tx.Caller, tx.Time)
	total, unpaid := new(big.Int), new(big.Int)
	run := settle.Run{Cause: &posting.Cause{}}
	// Settle the bills first, so that their own funds pay as much as they can.
	stillUnpaid := run.Each(tx, keys)
	for _, key := range stillUnpaid {
		b, _ := bill.Table.Get(tx, key)
		before, due := from.pay(tx, &b, run.Cause)
		if before.Sign() > 0 {
			total = schema.Add(total, schema.Sub(before, due))
			unpaid = schema.Add(unpaid, due)
			res.Debts = append(res.Debts, &pb.PaidDebt{
				Project: string(b.ProjectPath), Resource: names.Of(b.ResourcePath), Plan: key.Plan, Month: schema.MonthName(key.Month),
				Paid: schema.FormatSigned(schema.Sub(before, due), from.scale),
				Due:  schema.FormatSigned(due, from.scale), Asset: from.asset,
			})
		}
	}
	if total.Sign() == 0 && unpaid.Sign() > 0 {
		return nil, fault.Insufficient.New("%s cannot pay any of the %s %s due: check its balance, and that neither it nor the revenue account is frozen",
			from.account.Path, schema.FormatSigned(unpaid, from.scale), from.asset).With("path", string(from.account.Path))
	}
	tx.Note(&command.Note{What: schema.FormatSigned(total, from.scale) + " " + from.asset})
	res.Postings = run.Cause.Describe(tx)
	return res, nil
}

// findDebts returns the bills that the funds can pay, oldest first.
func (from *debtPayer) findDebts(tx *command.Tx, req *pb.PayDebtsRequest, top path.Path) (keys []schema.BillKey, err error) {
	scope, _ := meter.ParseScope("", req.Resource)
	month, _ := calendar.Month(req.MonthUnixNanos)
	mayRead := acl.MayOne(tx, &tx.Caller, tx.Time, command.Read)
	var otherAsset string
	for n := range tree.Subtree(tx, top, "") {
		for _, b := range bill.OfProject(tx, n.NodeID) {
			isSettled := b.Next == 0 // no further settlement is scheduled
			switch {
			case isSettled || !mayRead(n.Path):
				continue
			case !b.Exists(tx): // the project or the resource was removed
				continue
			case req.MonthUnixNanos != 0 && b.Key.Month != month:
				continue
			case scope.Resource != "" && !scope.Resource.Covers(b.ResourcePath):
				continue
			case from.allocation != nil && !from.allocation.Covers(tx, b.ResourcePath):
				continue
			}
			for _, d := range settle.Debts(tx, &b) {
				if d.Asset == from.asset {
					keys = append(keys, b.Key)
				} else {
					otherAsset = d.Asset
				}
			}
			if len(keys) > bill.MaxSettled {
				return nil, fault.Exhausted.New("%s has too many unpaid bills for one call (the limit is %d): specify a month, a resource or a subproject",
					top, bill.MaxSettled)
			}
		}
	}
	switch {
	case len(keys) == 0 && otherAsset != "":
		return nil, fault.Conflict.New("%s owes %s, but %s holds %s: a debt must be paid in the same asset", top, otherAsset, from.account.Path, from.asset)
	case len(keys) == 0:
		return nil, fault.NotFound.New(`%s has no unpaid bill that %s can pay: see "acquired usage bills --unpaid"`, top, from.account.Path)
	}
	slices.SortStableFunc(keys, func(a, b schema.BillKey) int { return cmp.Compare(a.Month, b.Month) })
	return keys, nil
}

// pay pays as much of a bill's debt as it can. It returns the amount due in the asset before and after the payment.
func (from *debtPayer) pay(tx *command.Tx, row *bill.Bill, cause *posting.Cause) (before, after *big.Int) {
	if tx.Format < item.Format {
		return from.payFormat4(tx, row)
	}
	source := fill.Source{Asset: from.asset, Accounts: []project.Paying{from.account}}
	if from.allocation != nil {
		source = item.AllocationSource(from.allocation)
	}
	b := settle.Open(tx, row)
	b.Trim() // releases payments that exceed the current cost of their items
	before = bill.DebtIn(b.Debts(), from.asset)
	b.Explain(item.Explanation{Reason: item.ReasonDebt, Charges: true})
	// The error can be ignored, because paying a debt causes no refund.
	_ = b.PayByHand(tx, cause, source)
	return before, bill.DebtIn(b.Debts(), from.asset)
}

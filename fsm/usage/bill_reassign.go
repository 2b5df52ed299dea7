package usage

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/path"
	"acquired/fsm/system"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

var (
	// Reassign charges counted usage to the funds that are valid for it according to today's dates.
	Reassign = command.Since(4, command.Audited(command.Define(&Commands, "usage.reassign", mayReassign, reassign), noteReassign))
	// PreviewReassign returns what Reassign would change.
	PreviewReassign = command.DefineQuery(&Commands, "usage.preview_reassign", mayPreviewReassign, previewReassign)
)

func mayReassign(r kv.Reader, req *pb.ReassignRequest) ([]command.Need, error) {
	needs, err := mayPreviewReassign(r, req)
	return needs, cmp.Or(err, schema.CheckLabel("reason", req.Reason, 1))
}

func mayPreviewReassign(_ kv.Reader, req *pb.ReassignRequest) ([]command.Need, error) {
	p, badProject := schema.ParseProject(req.Project)
	needs, err := schema.NeedAdmin(req.Resource)
	return append(needs, command.Need{Operation: command.Admin, Path: p}), cmp.Or(badProject, err, schema.CheckMonth(req.MonthUnixNanos))
}

func noteReassign(req *pb.ReassignRequest) *command.Note {
	what := "reassign the usage of " + req.Resource + " by " + req.Project + " in " + schema.DescribeMonth(req.MonthUnixNanos) + ": " + req.Reason
	return schema.NoteAbout(what, req.Project, req.Resource)
}

func previewReassign(v *command.Reading, req *pb.ReassignRequest) (*pb.ReassignResponse, error) {
	if system.CurrentFormat(v) < 4 {
		return nil, fault.Conflict.New("reassigning usage requires format 4: run acquired cluster upgrade")
	}
	res, err := reassign(v.Trial(system.CurrentFormat(v)), req)
	if err == nil {
		res.Index = v.Index
	}
	return res, err
}

func reassign(tx *command.Tx, req *pb.ReassignRequest) (*pb.ReassignResponse, error) {
	month, _ := calendar.Month(cmp.Or(req.MonthUnixNanos, tx.Time))
	keys, err := findBills(tx, req.Project, req.Resource, "", month)
	if err != nil {
		return nil, err
	}
	if len(keys) == 0 {
		return nil, fault.NotFound.New("%s has no bill for %s in %s", req.Project, req.Resource, schema.MonthName(month))
	}
	settleEach(tx, keys) // so that the difference has only what the reassignment changes
	var before, after schema.Tally[fundedBy]
	dueBefore := make(map[schema.BillKey]schema.Amounts)
	c := newCounting(tx)
	for _, key := range keys {
		b, _ := bills.Get(tx, key)
		c.watch(&series{seriesNames: seriesNames{project: key.Project, resource: key.Resource, plan: key.Plan}, Paths: b.Paths}, month)
		st := b.evaluate(tx, c.versions(key.Resource, key.Plan), tx.Time)
		st.addFunding(&before)
		for i := range st.parts {
			dueBefore[key] = append(dueBefore[key], st.dues(i).Sum())
		}
		list, ok := st.records(schema.MaxRecordsRead)
		if !ok {
			return nil, fault.Conflict.New("the usage of %s cannot be reassigned: its records are no longer kept, or the project has more than %d", schema.MonthName(month), schema.MaxRecordsRead)
		}
		st.releasePartialPayments(list)
		covering := st.coveringFunds()
		st.reassign(list, func(*part) bool { return true })
		st.moveReliefs()
		st.releaseOutgrownPayments(covering)
		st.store(tx)
	}
	c.bookCorrections()
	for _, key := range keys {
		b, _ := bills.Get(tx, key)
		st := b.evaluate(tx, c.versions(key.Resource, key.Plan), tx.Time)
		st.dueBefore = dueBefore[key]
		st.reconcile(tx)
		st.finish(tx)
	}
	for _, key := range keys {
		b, _ := bills.Get(tx, key)
		b.evaluate(tx, c.versions(key.Resource, key.Plan), tx.Time).addFunding(&after)
	}
	return &pb.ReassignResponse{Index: tx.Index, Changes: fundingChanges(tx, &before, &after)}, nil
}

// dueByReassignment returns how much more a part has due than before the reassignment in progress, if any.
func (st *billState) dueByReassignment(i int) *big.Int {
	switch {
	case st.dueBefore == nil:
		return new(big.Int)
	case i >= len(st.dueBefore): // the part is new
		return st.dues(i).Sum()
	}
	return schema.AtLeastZero(schema.Sub(st.dues(i).Sum(), st.dueBefore[i]))
}

// fundedBy is an account or, without one, what is due in an asset.
type fundedBy struct {
	account path.Path
	asset   string
}

func (st *billState) addFunding(to *schema.Tally[fundedBy]) {
	for _, p := range st.sheet.payments() {
		to.Add(fundedBy{p.account.Path, p.asset}, p.amount)
	}
	for _, d := range st.debts() {
		to.Add(fundedBy{asset: d.asset}, d.amount)
	}
}

func fundingChanges(tx *command.Tx, before, after *schema.Tally[fundedBy]) (changes []*pb.FundingChange) {
	keys := slices.Concat(before.Keys, after.Keys)
	slices.SortFunc(keys, func(a, b fundedBy) int {
		return cmp.Or(cmp.Compare(a.asset, b.asset), cmp.Compare(a.account, b.account))
	})
	told := acl.NamesFor(tx, &tx.Caller, tx.Time)
	for _, key := range slices.Compact(keys) {
		was, is, scale := before.Total(key), after.Total(key), ledger.ScaleOf(tx, key.asset)
		if was.Cmp(is) == 0 {
			continue
		}
		change := &pb.FundingChange{
			Asset: key.asset, Before: schema.FormatSigned(was, scale), After: schema.FormatSigned(is, scale), Difference: schema.FormatSigned(schema.Sub(is, was), scale),
		}
		if key.account != "" {
			change.Account = told.Of(key.account)
		}
		tx.Note(&command.Note{What: cmp.Or(string(key.account), "due") + " from " + change.Before + " to " + change.After + " " + key.asset})
		changes = append(changes, change)
	}
	return changes
}

// reassign moves the usage of some parts to the funds that are now valid for it. The list has all
// records of the bill.
func (st *billState) reassign(list []record, selects func(*part) bool) {
	selected := make([]bool, len(st.parts))
	for i := range st.parts {
		selected[i] = selects(&st.parts[i])
	}
	for i := range list {
		r := &list[i]
		if !r.joinsPart(&st.all[r.version-1]) || !selected[r.part] {
			continue
		}
		funds, used := fundsOfRecord(st.timeline(), r)
		to := st.findPart(funds, used)
		if st.parts[to].widen(used); to != r.part {
			r.part = to
			st.moved = append(st.moved, *r)
		}
	}
	st.recount(list)
	st.resegment(selected)
}

// coveringFunds returns, for each part, the later funds that are valid for all of its usage.
func (st *billState) coveringFunds() [][]datedAccounts {
	covering := make([][]datedAccounts, len(st.parts))
	for i := range st.parts {
		covering[i] = fundsWhere(st.datedLaterFunds(i), func(funds datedAccounts) bool { return st.coversPart(i, funds) })
	}
	return covering
}

// releaseOutgrownPayments gives back the payments of funds that covered a part before a reassignment,
// if usage from outside their period has joined it.
func (st *billState) releaseOutgrownPayments(coveredBefore [][]datedAccounts) {
	for i, before := range coveredBefore {
		outgrown := fundsWhere(before, func(funds datedAccounts) bool { return !st.coversPart(i, funds) })
		for j := range st.parts[i].lanes {
			l := &st.parts[i].lanes[j]
			leaving := l.amounts()
			for k, r := range *l {
				hasPaid := func(funds datedAccounts) bool { return funds.hasPaid(r) }
				if r.kind != paidRun || !slices.ContainsFunc(outgrown, hasPaid) {
					leaving[k] = new(big.Int)
				}
			}
			st.giveBack(i, l.remove(leaving))
		}
	}
}

// moveReliefs shortens the lanes after a reassignment. What was credited or written off follows its
// usage, if that keeps its asset.
func (st *billState) moveReliefs() {
	st.price()
	earlier := len(st.reliefs)
	st.shortenLanes(movedUsage)
	for _, lost := range slices.Clone(st.reliefs[earlier:]) {
		rest := schema.Sub(nil, lost.amount)
		for _, i := range slices.Backward(st.oldestFirst()) {
			if st.parts[i].funds.Asset == lost.key.asset {
				rest = schema.Sub(rest, st.cancelDue(i, lost.key.kind, rest, lost.key.reason))
			}
		}
	}
}

// chargeOnceFunded charges the usage that was counted before the project had any funds, if it has
// received some for that month while the month was open.
func (st *billState) chargeOnceFunded() {
	start, end := st.month()
	if !st.hasUncharged() || st.next == 0 || min(st.now, st.next) > schema.ClosesAt(st.r, start) {
		return
	}
	t := st.timeline()
	if t.During(schema.TimeRange{First: start, Last: end - 1}).Asset == "" {
		return
	}
	isUncharged := func(p *part) bool { return !p.funds.IsCharged() }
	for i := range st.parts {
		if p := &st.parts[i]; isUncharged(p) && len(t.ChangesIn(p.used)) == 0 {
			p.setFunds(funds.SnapshotOf(t.During(p.used)))
		}
	}
	if !st.hasUncharged() {
		return
	}
	if list, ok := st.records(maxTraced); ok {
		st.reassign(list, isUncharged)
	}
	for i := range st.parts { // they are empty now, unless their records could not be traced
		if p := &st.parts[i]; isUncharged(p) {
			p.setFunds(funds.SnapshotOf(t.During(schema.TimeRange{First: p.used.First, Last: max(p.used.Last, start)})))
		}
	}
}

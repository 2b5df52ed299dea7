package admin

import (
	"cmp"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/path"
	"acquired/fsm/system"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/format4"
	"acquired/fsm/usage/internal/meter"
	"acquired/fsm/usage/internal/schema"
	"acquired/fsm/usage/internal/settle"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

var (
	// Reassign charges counted usage to the funds that are valid for it according to today's dates.
	Reassign = command.Since(4, command.Audited(command.Define(&schema.Commands, "usage.reassign", mayReassign, reassign), noteReassign))
	// PreviewReassign returns what Reassign would change.
	PreviewReassign = command.DefineQuery(&schema.Commands, "usage.preview_reassign", mayPreviewReassign, previewReassign)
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
	keys, err := bill.Find(tx, req.Project, req.Resource, "", month)
	if err != nil {
		return nil, err
	}
	if len(keys) == 0 {
		return nil, fault.NotFound.New("%s has no bill for %s in %s", req.Project, req.Resource, schema.MonthName(month))
	}
	settle.Each(tx, keys) // so that the difference has only what the reassignment changes
	var before, after schema.Tally[fundedBy]
	dueBefore := make(map[schema.BillKey]schema.Amounts)
	batch := meter.NewBatch(tx)
	for _, key := range keys {
		b, _ := bill.Table.Get(tx, key)
		batch.WatchBill(&bill.Series{SeriesNames: bill.SeriesNames{Project: key.Project, Resource: key.Resource, Plan: key.Plan}, Paths: b.Paths}, month)
		st := format4.Evaluate(tx, &b, batch.Versions(key.Resource, key.Plan), tx.Time)
		addFunding(st, &before)
		for i := range st.Parts {
			dueBefore[key] = append(dueBefore[key], st.Dues(i).Sum())
		}
		list, ok := st.Records(schema.MaxRecordsRead)
		if !ok {
			return nil, fault.Conflict.New("the usage of %s cannot be reassigned: its records are no longer kept, or the project has more than %d",
				schema.MonthName(month), schema.MaxRecordsRead)
		}
		st.ReleasePartialPayments(list)
		covering := st.CoveringFunds()
		st.Reassign(list, func(*format4.FundedPart) bool { return true })
		st.MoveWaivers()
		st.ReleaseOutgrownPayments(covering)
		st.Store(tx)
	}
	batch.BookCorrections()
	for _, key := range keys {
		b, _ := bill.Table.Get(tx, key)
		st := format4.Evaluate(tx, &b, batch.Versions(key.Resource, key.Plan), tx.Time)
		st.DueBefore = dueBefore[key]
		st.Reconcile(tx)
		st.Finish(tx)
	}
	for _, key := range keys {
		b, _ := bill.Table.Get(tx, key)
		addFunding(format4.Evaluate(tx, &b, batch.Versions(key.Resource, key.Plan), tx.Time), &after)
	}
	return &pb.ReassignResponse{Index: tx.Index, Changes: fundingChanges(tx, &before, &after)}, nil
}

// fundedBy is an account or, without one, what is due in an asset.
type fundedBy struct {
	account path.Path
	asset   string
}

func addFunding(st *format4.State, to *schema.Tally[fundedBy]) {
	for _, p := range st.Breakdown.Payments() {
		to.Add(fundedBy{p.Account.Path, p.Asset}, p.Amount)
	}
	for _, d := range st.Debts() {
		to.Add(fundedBy{asset: d.Asset}, d.Amount)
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
			Asset: key.asset, Before: schema.FormatSigned(was, scale), After: schema.FormatSigned(is, scale),
			Difference: schema.FormatSigned(schema.Sub(is, was), scale),
		}
		if key.account != "" {
			change.Account = told.Of(key.account)
		}
		tx.Note(&command.Note{What: cmp.Or(string(key.account), "due") + " from " + change.Before + " to " + change.After + " " + key.asset})
		changes = append(changes, change)
	}
	return changes
}

package admin

import (
	"cmp"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/convert"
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
	"acquired/fsm/system"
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
	needsProject := command.Need{Operation: command.Admin, Path: p}
	return append(needs, needsProject), cmp.Or(badProject, err, schema.CheckMonth(req.MonthUnixNanos))
}

func noteReassign(req *pb.ReassignRequest) *command.Note {
	what := "reassign the usage of " + req.Resource + " by " + req.Project + " in " + schema.DescribeMonth(req.MonthUnixNanos) + ": " + req.Reason
	return schema.NoteAbout(what, req.Project, req.Resource)
}

func previewReassign(v *command.ReadView, req *pb.ReassignRequest) (*pb.ReassignResponse, error) {
	trial := v.Trial(system.CurrentFormat(v))
	res, err := reassign(trial, req)
	if err == nil {
		res.Index = v.Index
		res.DueChanges = settle.DueChangesSince(trial, 0)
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
	if tx.Format < item.Format {
		return reassignFormat4(tx, keys, month)
	}
	cause, err := posting.NewCause(tx, req.Reason, req.RefundTo)
	if err != nil {
		return nil, err
	}
	run := settle.Run{Cause: cause}
	// Settle the bills first, so that the reported changes show only the effect of the reassignment.
	run.Each(tx, keys)
	var before, after schema.Tally[fundedBy]
	batch := meter.NewBatch(tx)
	for _, key := range keys {
		row, _ := bill.Table.Get(tx, key)
		if !convert.Divide(tx, &row, batch.Versions(key.Resource, key.Plan)) {
			return nil, fault.Conflict.New("the bills of %s are still being converted after the upgrade to format 5: try again in a few minutes", req.Project)
		}
		names := bill.SeriesNames{Project: key.Project, Resource: key.Resource, Plan: key.Plan}
		batch.WatchBill(&bill.Series{SeriesNames: names, Paths: row.Paths}, month)
		b := settle.Open(tx, &row)
		b.Trim()
		addFunding(b.Payments(), b.Debts(), &before)
		shareCredits := func() error { return settle.ShareSpareCredits(tx, b, cause) }
		if err := b.Reassign(tx, cause, shareCredits); err != nil {
			return nil, err
		}
		addFunding(b.Payments(), b.Debts(), &after)
	}
	batch.Reason = req.Reason
	batch.BookCorrections()
	cause.NoteReassigned(tx)
	return &pb.ReassignResponse{Index: tx.Index, Changes: fundingChanges(tx, &before, &after), Postings: cause.Describe(tx)}, nil
}

// fundedBy is the key under which money is added up: an account and an asset, or only an asset for an unpaid amount.
type fundedBy struct {
	account path.Path
	asset   string
}

func addFunding(payments []bill.Payment, debts []bill.Debt, to *schema.Tally[fundedBy]) {
	for _, p := range payments {
		to.Add(fundedBy{p.Account.Path, p.Asset}, p.Amount)
	}
	for _, d := range debts {
		to.Add(fundedBy{asset: d.Asset}, d.Amount)
	}
}

func fundingChanges(tx *command.Tx, before, after *schema.Tally[fundedBy]) (changes []*pb.FundingChange) {
	keys := slices.Concat(before.Keys, after.Keys)
	slices.SortFunc(keys, func(a, b fundedBy) int {
		return cmp.Or(cmp.Compare(a.asset, b.asset), cmp.Compare(a.account, b.account))
	})
	names := acl.NamesFor(tx, &tx.Caller, tx.Time)
	for _, key := range slices.Compact(keys) {
		oldTotal := before.Total(key)
		newTotal := after.Total(key)
		scale := ledger.ScaleOf(tx, key.asset)
		if oldTotal.Cmp(newTotal) == 0 {
			continue
		}
		change := &pb.FundingChange{
			Asset: key.asset, Before: schema.FormatSigned(oldTotal, scale), After: schema.FormatSigned(newTotal, scale),
			Difference: schema.FormatSigned(schema.Sub(newTotal, oldTotal), scale),
		}
		if key.account != "" {
			change.Account = names.Of(key.account)
		}
		tx.Note(&command.Note{What: cmp.Or(string(key.account), "due") + " from " + change.Before + " to " + change.After + " " + key.asset})
		changes = append(changes, change)
	}
	return changes
}

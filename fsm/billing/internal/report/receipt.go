package report

import (
	"cmp"
	"fmt"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/billing/internal/sale"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Receipt issues receipts for all that a project paid for a resource in a month, less refunds, or for one sale.
var Receipt = command.Since(4, command.Routine(command.Define(&schema.Commands, "usage.receipt", mayHaveReceipt, issueReceipts)))

// mayHaveReceipt only validates the request. issueReceipts checks the permissions, because Read on either the project
// or the resource is enough.
func mayHaveReceipt(_ kv.Reader, req *pb.UsageReceiptRequest) ([]command.Need, error) {
	if req.Id != "" {
		return sale.MayHaveReceipt(req)
	}
	_, badProject := schema.ParseProject(req.Project)
	_, badResource := schema.ParseResource(req.Resource)
	if err := cmp.Or(badProject, badResource, schema.CheckMonth(req.MonthUnixNanos)); err != nil {
		return nil, err
	}
	return command.Public(nil, req)
}

func issueReceipts(tx *command.Tx, req *pb.UsageReceiptRequest) (*pb.UsageReceiptResponse, error) {
	if req.Id != "" {
		return sale.IssueReceipt(tx, req.Id)
	}
	scope, _ := meter.ParseScope(req.Project, req.Resource)
	err := acl.Any(tx, &tx.Caller, tx.Time,
		command.Need{Operation: command.Read, Path: scope.Project}, command.Need{Operation: command.Read, Path: scope.Resource})
	isAuditor := sale.GetsAllReceipts(tx)
	if isAuditor || err == nil && tx.Caller.Operator {
		err = scope.CheckExists(tx)
	}
	if err != nil {
		return nil, err
	}
	// Only auditors and operators are told that a path does not exist. Other callers may not be allowed to see both
	// paths, so they are told that nothing was paid. The node id (NodeID) of a missing path is 0.
	projectNodeID := tree.RefTo(tx, scope.Project).NodeID
	resource := tree.RefTo(tx, scope.Resource).NodeID
	month, _ := calendar.Month(cmp.Or(req.MonthUnixNanos, tx.Time))
	var summary ledger.Summary
	if projectNodeID != 0 && resource != 0 {
		summarizeBills(tx, &summary, projectNodeID, resource, month)
		summarizeCaptures(tx, &summary, projectNodeID, resource, month)
	}
	if err := mayLearnAccounts(tx, scope.Project, summary.Accounts(tx)); err != nil && !isAuditor {
		return nil, err
	}
	prefix := fmt.Sprintf("usage#%d.%d/receipt/%s", projectNodeID, resource, schema.MonthName(month))
	documents, err := summary.Issue(tx, prefix, fmt.Sprintf("Paid for the use of %s by %s in %s, less refunds",
		scope.Resource, scope.Project, schema.MonthName(month)))
	if err == nil && len(documents) == 0 {
		err = fault.NotFound.New("%s has paid nothing for %s in %s", scope.Project, scope.Resource, schema.MonthName(month))
	}
	return &pb.UsageReceiptResponse{Index: tx.Index, Documents: documents}, err
}

// mayLearnAccounts requires View on the accounts that a receipt names or, as for a job's receipt, Admin on the project.
func mayLearnAccounts(tx *command.Tx, project path.Path, accounts []path.Path) error {
	mayView := acl.MayOne(tx, &tx.Caller, tx.Time, command.View)
	isHidden := func(p path.Path) bool { return !mayView(p) }
	if acl.MayOne(tx, &tx.Caller, tx.Time, command.Admin)(project) || !slices.ContainsFunc(accounts, isHidden) {
		return nil
	}
	return fault.Denied.New("the receipt includes accounts that %s may not View, so it requires Admin on %s",
		tx.Caller.Principal, project).With("path", string(project))
}

func summarizeBills(r kv.Reader, summary *ledger.Summary, projectNodeID, resource uint64, month int64) {
	for _, b := range bill.InMonth(r, projectNodeID, resource, "", month) {
		for m := range b.Movements(r) {
			if m.IsRefund {
				summary.AddRefund(m.Payer.ID, m.Payee, m.Asset, m.Amount)
			} else {
				summary.AddPayment(m.Payer.ID, m.Payee, m.Asset, m.Amount)
			}
		}
	}
}

// summarizeCaptures adds the payments that were taken from reservations, such as those for jobs, without a bill.
func summarizeCaptures(r kv.Reader, summary *ledger.Summary, projectNodeID, resource uint64, month int64) {
	for c := range funds.CapturesIn(r, projectNodeID, month) {
		if c.Resource != resource {
			continue
		}
		for _, p := range c.Payments {
			summary.AddPayment(p.Account.ID, c.Payee.ID, c.Asset, p.Amount)
		}
	}
}

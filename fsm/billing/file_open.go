package billing

import (
	"math"
	"strings"

	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/tree"
)

// A monthly file lists a month's payments and refunds, called postings, for an accounting system. Payments that were
// made without a bill before the upgrade to posting.Format have no postings, so this file creates opening postings for
// them from the ledger's journal. Journal entries never change, so each is posted exactly once, whatever is refunded in
// the meantime.

// maxOpenedPerEntry is how many entries of the journal one log entry reads for opening postings.
const maxOpenedPerEntry = 1000

// afterJournal is higher than the id of any entry.
var afterJournal = command.ID{Index: math.MaxUint64}

// endOfJournal returns the id that follows the journal's last entry, or false if it has none.
func endOfJournal(r kv.Reader) (command.ID, bool) {
	for last := range ledger.ChargesBefore(r, afterJournal) {
		last.Counter++
		return last, true
	}
	return command.ID{}, false
}

// loadOrStartFiles returns the state of the monthly files, which it creates after the upgrade.
func loadOrStartFiles(tx *command.Tx) posting.Files {
	files, ok := posting.LoadFiles(tx)
	if !ok {
		files.FirstOpen = schema.FirstOpenMonth(tx, tx.Time)
		files.UnpostedBefore, _ = endOfJournal(tx)
		files.Store(tx)
	}
	return files
}

// openFiles makes the next opening postings, if any are left.
func openFiles(tx *command.Tx) {
	if tx.Format < posting.Format {
		return
	}
	files := loadOrStartFiles(tx)
	if !files.IsOpening() {
		return
	}
	var postings []posting.Posting
	var next command.ID
	read := 0
	for id, charge := range ledger.ChargesBefore(tx, files.UnpostedBefore) {
		if charge != nil && isUnbilled(charge) {
			postings = append(postings, openingPostingOf(tx, id, charge))
		}
		read++
		if read == maxOpenedPerEntry || schema.StepDone(tx) {
			next = id
			break
		}
	}
	for _, p := range postings {
		posting.PostOpening(tx, p)
	}
	files.UnpostedBefore = next
	files.Store(tx)
}

// isUnbilled reports whether a charge is for claims, jobs or prepaid storage.
func isUnbilled(c *ledger.Charge) bool { return c.Purpose.Kind != "" || purchaseOf(c.Step) != "" }

// purchaseOf returns the name of the purchase that a ledger step (the id of a transfer) pays or refunds, or "". A step
// begins with the name of a hold: "tab#..." for jobs, or "drive#.../..." for storage. The name of a hold is the name of
// its purchase, optionally followed by "+" and a number.
func purchaseOf(step string) string {
	var hold string
	switch parts := strings.Split(step, "/"); {
	case strings.HasPrefix(step, "tab#"):
		hold = parts[0]
	case strings.HasPrefix(step, "drive#") && len(parts) > 1:
		hold = parts[0] + "/" + parts[1]
	}
	name, _, _ := strings.Cut(hold, "+")
	return name
}

func isUnbilledRefund(c *ledger.Charge) bool {
	return c.RefundOf != 0 || c.Purpose.Kind == "" && strings.Contains(c.Step, "/refund/")
}

// movementOf returns a posting with only what the ledger knows of a charge.
func movementOf(c *ledger.Charge, isRefund bool) posting.Posting {
	p := posting.Posting{Account: project.Paying{ID: c.DebitID, Path: c.Debit}, Asset: c.Asset, Amount: c.Amount.Big(), Step: c.Step}
	if isRefund {
		p.Kind = posting.Refund
		p.Account = project.Paying{ID: c.CreditID, Path: c.Credit}
		p.Amount.Neg(p.Amount)
	}
	return p
}

// openingPostingOf returns the opening posting for a charge. It goes in the file of the month in which format 4's
// Recharges report lists the charge.
func openingPostingOf(r kv.Reader, id command.ID, c *ledger.Charge) posting.Posting {
	p := movementOf(c, isUnbilledRefund(c))
	p.FileMonth, _ = calendar.Month(c.Time)
	p.UsageMonth = p.FileMonth
	if c.Purpose.Kind != "" {
		p.Project, p.Resource = c.Purpose.Project, c.Purpose.Resource
		if c.RefundOf != 0 {
			p.UsageMonth, _ = calendar.Month(c.RefundOf)
		}
		return p
	}
	captures := funds.CapturesOf(r, purchaseOf(c.Step))
	if len(captures) == 0 {
		p.Project, p.Resource = describedPurpose(r, id, c.Description)
		return p
	}
	purpose := captures[0].Purpose
	p.Project, p.Resource = purpose.Project, purpose.Resource
	// Storage is paid after the month in which it was used, so the captures (the payment records) give the month.
	isStorage := purpose.Kind == "storage"
	for _, capture := range captures {
		refundsIt := strings.Contains(c.Step, "/refund/"+schema.MonthName(capture.Month()))
		if refundsIt || isStorage && p.Kind == posting.Payment && capture.LastPaid <= c.Time {
			p.UsageMonth = capture.Month()
		}
	}
	if isStorage {
		p.FileMonth = p.UsageMonth
	}
	return p
}

// describedPurpose extracts the project and the resource from the description of a journal entry. For the jobs of
// format 3, the description is the only link to them. Older entries have no description, and give zero values.
func describedPurpose(r kv.Reader, entry command.ID, description string) (projectRef tree.Ref, resource path.Path) {
	for word := range strings.FieldsSeq(description) {
		p, err := path.Parse(word)
		switch {
		case err != nil:
		case tree.IsProject(p):
			projectRef = tree.RefAsOf(r, p, entry.Index)
		case tree.IsResource(p):
			resource = p
		}
	}
	return projectRef, resource
}

package ledger

import (
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/personal"
)

// Personal defines how each ledger table takes part in the export and erasure of a person's data. Erasure
// replaces ("scrubs") the person's names with an alias, and does not change any balance. The erase
// functions below edit a record in place, and return true to keep it.
var Personal = &personal.Hook{Rules: []personal.TableRule{
	personal.Named(accountsKind, accounts, goneAccounts, departures),
	personal.For(metadata, personal.Rule[accountMetadata]{Kind: accountsKind, Erase: eraseMetadata}),
	personal.For(periods, personal.Rule[period]{Kind: "closed periods", Erase: erasePeriod}),
	personal.For(expenses, personal.Rule[Expense]{Kind: paymentsKind, Export: exportExpense, Erase: eraseExpense, Merge: mergeExpenses}),
	personal.Named(paymentsKind, stepPurposes),
	personal.For(steps, personal.Rule[step]{Kind: paymentsKind, Erase: eraseStep}),
	personal.For(failures, personal.Rule[failure]{Kind: "refused payments", Export: exportFailure, Erase: eraseFailure}),
	// Documents cannot be erased, because third parties hold signed copies. Cheques cannot be erased
	// either, because Verify compares them with their documents.
	personal.For(documents, personal.Rule[document]{Kind: documentsKind, Export: exportDocument, Immutable: true}),
	personal.For(cheques, personal.Rule[cheque]{Kind: documentsKind, Immutable: true}),
	personal.Named("holds", holds),
	personal.Skip(backdatedSums, backdatedEntries, runningTotals),
	journalRule,
}}

// The categories under which records are reported.
const (
	accountsKind  = "ledger accounts"
	paymentsKind  = "payments"
	documentsKind = "signed documents"
)

// eraseMetadata scrubs an account's metadata values. In the person's own account it also replaces bare
// logins, which elsewhere could be ordinary words.
func eraseMetadata(tx *command.Tx, p *personal.Person, record *accountMetadata) (keep bool) {
	a, _ := accounts.Get(tx, record.account)
	ownsAccount := p.HeldAlone(a.owner) || a.owner.Base() == p.Alias
	for i := range record.metadata {
		value := &record.metadata[i].value
		p.ScrubAll(personal.UnknownTime, value)
		if ownsAccount {
			*value = p.ScrubOwn(*value)
		}
	}
	return true
}

func erasePeriod(_ *command.Tx, p *personal.Person, closed *period) (keep bool) {
	p.ErasePaths(closed.index, &closed.principal)
	return true
}

func exportExpense(r kv.Reader, _ *personal.Person, e *Expense, out *personal.Record) {
	expenseAsset, _ := assets.Get(r, kv.StringKey(e.Asset))
	direction := "paid"
	if e.Refund {
		direction = "refunded"
	}
	out.Time("day", e.Day).Text("for", e.Kind).Path("project", e.Project.Path).Path("account", e.Account)
	out.Text(direction, e.Amount.Format(expenseAsset.scale)+" "+e.Asset).Text("reason", e.Reason)
}

func eraseExpense(_ *command.Tx, p *personal.Person, e *Expense) (keep bool) {
	p.ScrubAll(e.Day, &e.Reason)
	if e.Person.NodeID == p.ID {
		e.Reason = p.ScrubAbout(e.Reason)
	}
	return true
}

// mergeExpenses combines two expenses that have the same key after erasure. This happens if the person
// paid under two names on one day. Like Expense.Record, it caps the sum at money.Max.
func mergeExpenses(into, from *Expense) {
	sum, ok := into.Amount.Add(from.Amount)
	if !ok {
		sum = money.Max
	}
	into.Amount = sum
}

// eraseStep scrubs a step's stored request, but keeps the step so that its id stays taken. A retry with
// the original description no longer matches, so it is refused rather than paid twice.
func eraseStep(tx *command.Tx, p *personal.Person, s *step) (keep bool) {
	firstEntry, _ := entries.Get(tx, s.first)
	s.body = eraseInBody(p, s.body, firstEntry.time, firstEntry.description == p.Alias)
	return true
}

// eraseInBody scrubs each field of a request that the function canonical has encoded. If the person wrote
// the request, it also replaces bare logins.
func eraseInBody(p *personal.Person, body string, writtenAt int64, isAuthor bool) string {
	erased, _ := kv.Decode([]byte(body), func(erased *[]byte, f kv.Fields) kv.Fields {
		for !f.End(false) {
			var number uint64
			var value string
			f = f.Uint(&number).Text(&value)
			value = p.Scrub(value, writtenAt)
			if isAuthor {
				value = p.ScrubOwn(value)
			}
			*erased = kv.AppendString(kv.AppendUint(*erased, number), value)
		}
		return f
	})
	return string(erased)
}

func exportFailure(_ kv.Reader, _ *personal.Person, f *failure, out *personal.Record) {
	out.Text("id", f.name).Text("type", f.kind).Text("refusal", f.refusal.Message)
}

func eraseFailure(_ *command.Tx, p *personal.Person, f *failure) (keep bool) {
	f.body = eraseInBody(p, f.body, personal.UnknownTime, f.by.nodeID == p.ID)
	p.ScrubAll(personal.UnknownTime, &f.refusal.Message)
	for _, key := range f.refusal.DetailKeys() {
		f.refusal.Details[key] = p.Scrub(f.refusal.Details[key], personal.UnknownTime)
	}
	return true
}

func exportDocument(_ kv.Reader, _ *personal.Person, d *document, out *personal.Record) {
	out.Text("type", d.kind.String()).Text("id", d.name).Time("time", d.time).Text("text", d.text)
}

// matchesSigned reports whether p, from a hold, is the same principal as a party to a signed document.
// Erasure puts an alias in the hold but not in the document, so an erased party is compared by id only.
func (p party) matchesSigned(signed party) bool {
	return p == signed || p.nodeID == signed.nodeID && strings.HasPrefix(p.path.Base(), personal.AliasPrefix)
}

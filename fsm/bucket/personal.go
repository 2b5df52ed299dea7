package bucket

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
)

// Personal exports and erases the records of the temporary keys and URLs that were issued to a person.
var Personal = &personal.Hook{Rules: []personal.TableRule{
	personal.For(loans, personal.Rule[loan]{Kind: "keys for datasets", Export: exportLoan, Erase: moveLoanCount}),
	personal.Skip(loanCounts), // moveLoanCount updates them
}}

func exportLoan(_ kv.Reader, _ *personal.Person, l *loan, out *personal.Record) {
	out.Time("issued", l.issued).Time("expires", l.expires).Text("operation", l.operations...)
	out.Text("access_key_id", l.accessKeyID).Number("urls", uint64(l.urls))
}

// moveLoanCount moves a loan from the count of the person's path to the count of their alias. It moves one loan at
// a time, because a path's count may include the loans of someone else who had the same name.
func moveLoanCount(tx *command.Tx, p *personal.Person, l *loan) (keep bool) {
	alias := p.AliasOf(l.borrower.Path)
	isPersons := l.borrower.NodeID == p.ID || p.HeldAlone(l.borrower.Path)
	stored, _ := loans.Get(tx, l.loanKey) // a version in the history is not counted
	if isPersons && stored.borrower == l.borrower && l.borrower.Path != alias {
		addToLoanCount(tx, l.borrower.Path, -1)
		addToLoanCount(tx, alias, 1)
	}
	return true
}

package funds

import (
	"errors"

	"acquired/fsm/command"
	"acquired/fsm/ledger"
	"acquired/fsm/money"
	"acquired/fsm/path"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/schema"
	"acquired/proto/fault"
)

// Admission is a request to spend a project's funds before the work is done.
type Admission struct {
	Project, Person tree.Ref
	Resource        path.Path
	// Standing has the person's roles in the project.
	Standing project.Person
}

// CheckAccess refuses a person who is not in the project, and a resource that lacks the project's security
// levels. It does not reveal whether the project exists.
func (a *Admission) CheckAccess(tx *command.Tx) error {
	of := a.Project.Path
	if a.Project.Born == 0 || !a.Standing.Enters() {
		return a.refuse("membership", fault.Denied.New("%s is not a member of %s", a.Person.Path, of))
	}
	required, certified := project.Required(tx, of), project.Certified(tx, a.Resource, tx.Time)
	if !certified.Reaches(required) {
		return a.refuse("levels", fault.Denied.New("%s requires the security levels %s, and %s is certified for %s", of, required, a.Resource, certified))
	}
	return nil
}

// CheckMoney refuses a cost, in parts, above the person's cap, and an amount that the funds cannot reserve.
func (a *Admission) CheckMoney(tx *command.Tx, f *Funds, cost, amount money.Amount) error {
	purchase := Purchase{Purpose: ledger.Purpose{Project: a.Project, Person: a.Person}}
	if err := purchase.CheckMemberCap(tx, tx.Time, f.Asset, cost, false); err != nil {
		return a.refuse("cap", err)
	}
	isBlocked := !amount.IsZero() && !canReceive(tx, f.Payee)
	if len(f.accounts()) > 0 && !isBlocked && f.Available(tx, tx.Time).Cmp(amount) >= 0 {
		return nil
	}
	reason := "funds"
	inAccounts, _ := f.inPayerAccounts(tx, tx.Time)
	switch {
	case len(f.accounts()) == 0:
	case isBlocked || f.hasFrozenAccount(tx):
		reason = "frozen"
	case schema.AddAmounts(inAccounts, f.availableFromAllocations(tx, tx.Time)).Cmp(amount) >= 0:
		reason = "budget"
	}
	return a.refuse(reason, f.Refusal(tx, a.Project.Path, a.Resource, amount, tx.Time))
}

func (a *Admission) refuse(reason string, err error) error {
	refusal, _ := errors.AsType[*fault.Fault](err)
	return refusal.With("reason", reason).With("project", string(a.Project.Path))
}

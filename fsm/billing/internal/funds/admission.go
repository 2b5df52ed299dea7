package funds

import (
	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/project/admission"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// This file decides whether a person may spend a project's money. A cap limits how much of that money one member can
// use. Costs are in parts, and amounts to reserve are in minor units. A part is 10^-9 of a minor unit, such as a cent.

// Admission is a request to spend a project's funds before the work is done.
type Admission struct {
	// Person is zero if the work is for the project as a whole.
	Project, Person tree.Ref
	Resource        path.Path
	// Standing has the person's roles in the project.
	Standing project.Person
}

// CheckAccess makes the checks of CheckMember and CheckProject.
func (a *Admission) CheckAccess(tx *command.Tx) error {
	if err := a.CheckMember(tx); err != nil {
		return err
	}
	return a.CheckProject(tx)
}

// CheckMember refuses a person who is disabled or not in the project. It does not reveal whether the project exists.
func (a *Admission) CheckMember(tx *command.Tx) error {
	projectPath := a.Project.Path
	if a.Project.NodeID == 0 || !a.admitsPerson(tx) {
		return admission.Membership.Refuse(tx, projectPath, fault.Denied.New("%s is not a member of %s", a.Person.Path, projectPath))
	}
	if a.Person.NodeID != 0 && acl.Barred(tx, a.Person, identity.Present) {
		return admission.Membership.Refuse(tx, projectPath, fault.Denied.New("%s is disabled", a.Person.Path))
	}
	return nil
}

// CheckProject refuses an archived project, and a resource that lacks the project's security levels.
func (a *Admission) CheckProject(tx *command.Tx) error {
	projectPath := a.Project.Path
	if err := project.CheckNotArchived(tx, projectPath); err != nil {
		return err
	}
	required := project.Required(tx, projectPath)
	certified := project.Certified(tx, a.Resource, tx.Time)
	if !certified.Reaches(required) {
		return admission.Levels.Refuse(tx, projectPath,
			fault.Denied.New("%s requires the security levels %s, but %s is only certified for %s", projectPath, required, a.Resource, certified))
	}
	return nil
}

// admitsPerson reports whether the person has access to the project, or has Admin on it, as the manager of the parent
// project does. Work without a person is always admitted.
func (a *Admission) admitsPerson(tx *command.Tx) bool {
	if a.Person.Path == "" || a.Standing.Enters() {
		return true
	}
	mayAdminister := acl.MayOne(tx, &command.Caller{Principal: a.Person.Path}, tx.Time, command.Admin)
	return mayAdminister(a.Project.Path)
}

// CheckMoney returns an error if cost exceeds what is left of the person's cap, or if the funds cannot reserve amount.
func (a *Admission) CheckMoney(tx *command.Tx, f *Funds, asset string, cost, amount money.Amount) error {
	return a.purchase().Admit(tx, f, asset, cost, amount)
}

// CheckCounted returns an error if cost, which has already been added to the person's usage, exceeds their cap.
func (a *Admission) CheckCounted(tx *command.Tx, asset string, cost money.Amount) error {
	return a.purchase().checkCap(tx, tx.Time, asset, cost, countedAsUsed)
}

func (a *Admission) purchase() *Purchase {
	return &Purchase{Purpose: ledger.Purpose{Project: a.Project, Person: a.Person, Resource: a.Resource}}
}

// Admit is like [Admission.CheckMoney], for a purchase whose caller has already checked the person's access.
func (p *Purchase) Admit(tx *command.Tx, f *Funds, asset string, cost, amount money.Amount) error {
	if err := p.checkCap(tx, tx.Time, asset, cost, notCounted); err != nil {
		return err
	}
	if !cost.IsZero() {
		if err := f.CheckParentCap(tx, p.Purpose.Project, p.Purpose.Person); err != nil {
			return err
		}
	}
	isBlocked := !amount.IsZero() && f.hasBlockedPayee(tx)
	if len(f.accounts()) > 0 && !isBlocked && f.Available(tx, tx.Time).Cmp(amount) >= 0 {
		return nil
	}
	return f.Refusal(tx, p.Purpose.Project.Path, p.Purpose.Resource, amount, tx.Time)
}

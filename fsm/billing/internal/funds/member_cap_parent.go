package funds

import (
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/notify"
	"acquired/fsm/project/admission"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// A cap counts only the usage of its own project. A subproject that spends the same funds therefore needs caps of its
// own, or it would give a capped member unlimited access to them.

// ParentCapFormat is the first format in which a member's cap is not lifted by a subproject without caps.
const ParentCapFormat = 10

// CheckParentCap refuses a person who has a cap in a project, and would spend that project's funds through a subproject
// without caps. The nearest project with caps of which the person is a member decides.
func (f *Funds) CheckParentCap(tx *command.Tx, subproject, person tree.Ref) error {
	if tx.Format < ParentCapFormat || f.Project == "" || f.Project == subproject.Path {
		return nil
	}
	member := person.Find(tx)
	if member == nil || Caps.Ref(tx, schema.NodeID(subproject.NodeID)) != nil {
		return nil
	}
	for parent := subproject.Path.Parent(); f.Project.Covers(parent); parent = parent.Parent() {
		caps := Caps.Ref(tx, schema.NodeID(tree.RefTo(tx, parent).NodeID))
		if !caps.appliesTo(f.Asset, tx.Time) || !IsMemberOf(tx, member.Path, parent) {
			continue
		}
		if !caps.standingOf(tx, member, notify.Manager(tx, parent)).limit.Limited {
			return nil
		}
		refusal := fault.Insufficient.New("%s has a cap in %s, and %s spends the same funds but has no caps: its manager must set a cap, which may be unlimited",
			member.Path, parent, subproject.Path)
		refusal = refusal.With("path", string(subproject.Path)).With("member", string(member.Path)).With("capped_project", string(parent))
		return admission.Cap.Refuse(tx, subproject.Path, refusal)
	}
	return nil
}

package acl

import (
	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/policy"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// This file offers the evaluator to those who read the past. They have authorized their caller, and
// hide what it may not see.

// ParseHolder parses the path of a principal, or of a directory of principals.
func ParseHolder(name string) (path.Path, error) { return parseSubject(name) }

// CheckAt is what Check answers about a principal or a directory of principals, unless it is disabled:
// reviews show what a disabled principal was granted.
func CheckAt(r kv.Reader, now int64, holder *tree.Node, o command.Operation, p path.Path) (allowed, visible bool) {
	who := subject{r: r, now: now, principal: holder.Path, querying: true, closure: identity.Held(r, holder, now)}
	return who.check(o, p)
}

// ExplainAt is what Explain answers an operator. There must be a node at the path.
func ExplainAt(r kv.Reader, now int64, holder *tree.Node, o command.Operation, p path.Path) *pb.ExplainResponse {
	who := subject{r: r, now: now, principal: holder.Path, querying: true, closure: identity.Held(r, holder, now)}
	who.disabled = identity.Disabled(r, holder.Path)
	return who.explanation(&subject{r: r, now: now, operator: true}, o, p)
}

// HolderAt says why the rules allow a principal an operation at a path, where there must be a node, or
// returns nil if they do not. below is as for RequirementOf.
func HolderAt(r kv.Reader, now int64, principal *tree.Node, o command.Operation, p path.Path, below bool) *pb.PermissionHolder {
	rights := rightsOf(r, tree.Find(r, p), now)
	if below {
		p, rights = anyChild(p), rights.Below
	}
	who := principalAt(r, now, principal)
	if allowed, _ := who.decide(o, p, rights); !allowed {
		return nil
	}
	return who.reasons(&subject{r: r, now: now, operator: true}, o, p, rights)
}

// Requirement is what a principal without grants and denials must hold to perform an operation somewhere.
type Requirement struct {
	// Sets are those of all clauses that apply, including those for View.
	Sets [][]path.Path
	// Deciding are the sets of the lowest clause for the operation that has any.
	Deciding [][]path.Path
	policies []*policy.Policy
}

// RequirementOf returns the requirement of an operation at a path, where there must be a node. With
// below, it is that of the node's children that have no clauses. It is nil if no clause allows it.
func RequirementOf(r kv.Reader, now int64, p path.Path, below bool, o command.Operation) *Requirement {
	d := demandOf(r, now, p, below, command.View, o)
	for _, needed := range d.policies {
		if needed == nil {
			return nil
		}
	}
	q := &Requirement{Sets: d.sets, policies: d.policies}
	for _, c := range governing(r, now, o, p) {
		if len(c.Sets) > 0 && (!below || !c.Local) {
			q.Deciding = c.Sets
		}
	}
	return q
}

// MetBy reports whether a principal with these roles meets the requirement, which may be nil.
func (q *Requirement) MetBy(held *policy.Closure) bool {
	if q == nil {
		return false
	}
	for _, needed := range q.policies {
		if !held.Meets(needed) {
			return false
		}
	}
	return true
}

// Candidates returns paths that include all principals in past that meet the requirement, unsorted. ok is
// false if they are so many that one may as well look at every principal. The holders of any set will
// do, so it chooses the set in the present, which is much cheaper to read.
func (q *Requirement) Candidates(present, past kv.Reader) (paths []path.Path, ok bool) {
	today := demand{r: present, sets: q.Sets}
	set, _, ok := today.narrowest()
	then := demand{r: past}
	for n := range then.holders(set) {
		if paths = append(paths, n.Path); len(paths) > manyHolders {
			return nil, false
		}
	}
	return paths, ok
}

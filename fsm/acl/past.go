package acl

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/fsm/tree/policy"
	pb "acquired/proto/acquired/v1"
)

// This file exports the evaluator for queries about past states. Those queries must authorize their caller
// and redact the results themselves.

// ParseHolder parses the path of a principal, or of a directory of principals.
func ParseHolder(name string) (path.Path, error) { return parseSubject(name) }

// CheckAt is like Check for a principal or a directory of principals. It treats a disabled principal as
// enabled, because access reviews also show the permissions of disabled principals.
func CheckAt(r kv.Reader, now int64, holder *tree.Node, o command.Operation, p path.Path) (allowed, visible bool) {
	who := subject{r: r, now: now, principal: holder.Path, querying: true, closure: identity.Held(r, holder, now)}
	return who.check(o, p)
}

// ExplainAt returns the response that Explain would give an operator. The path must exist.
func ExplainAt(r kv.Reader, now int64, holder *tree.Node, o command.Operation, p path.Path) *pb.ExplainResponse {
	who := subject{r: r, now: now, principal: holder.Path, querying: true, closure: identity.Held(r, holder, now)}
	who.disabled = identity.Disabled(r, holder.Path)
	return who.explanation(&subject{r: r, now: now, operator: true}, o, p)
}

// HolderAt returns the reasons why a principal may perform an operation on an existing path, or nil if it
// may not. For the "below" argument, see RequirementOf.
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

// Requirement describes the roles that a principal without grants or denials needs for an operation on a path.
type Requirement struct {
	// Sets are the role sets of all clauses that apply, including those for View.
	Sets [][]path.Path
	// Deciding are the role sets of the operation's deepest clause that has any.
	Deciding [][]path.Path
	policies []*policy.Policy
}

// RequirementOf returns the requirement for an operation on an existing path, or nil if the operation or
// View has no clause there. If below is set, it applies instead to children without clauses of their own.
func RequirementOf(r kv.Reader, now int64, p path.Path, below bool, o command.Operation) *Requirement {
	search := newPrincipalSearch(r, now, p, below, command.View, o)
	for _, needed := range search.policies {
		if needed == nil {
			return nil
		}
	}
	q := &Requirement{Sets: search.sets, policies: search.policies}
	for _, c := range applicableClauses(r, now, o, p) {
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

// Candidates returns an unsorted superset of the principals that met the requirement in a past state. ok is
// false if there are so many that the caller might as well test every principal.
//
// Such a principal held a role from every set, so the past holders of any one set are a superset. A set with
// few holders is chosen in the present state, which is much cheaper to read.
func (q *Requirement) Candidates(present, past kv.Reader) (paths []path.Path, ok bool) {
	presentSearch := principalSearch{r: present, sets: q.Sets}
	set, _, ok := presentSearch.findSmallSet()
	pastSearch := principalSearch{r: past}
	for n := range pastSearch.holders(set) {
		paths = append(paths, n.Path)
		if len(paths) > maxHolderLimit {
			return nil, false
		}
	}
	return paths, ok
}

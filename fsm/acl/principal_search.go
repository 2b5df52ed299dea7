package acl

import (
	"cmp"
	"iter"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	"acquired/fsm/tree/policy"
)

// principalSearch finds the principals that may perform a set of operations on a path. Instead of testing
// every principal, it starts from the subjects of the path's grants, and from the holders of the roles in
// one set of its clauses. Any set will do, because a principal without a grant must satisfy all of them.
type principalSearch struct {
	r   kv.Reader
	now int64
	// policies must all be satisfied. Nil stands for an operation without clauses, and matches nobody.
	policies []*policy.Policy
	// sets are the role sets of the policies, for each operation from the root down. The last ones tend to
	// have the fewest holders, so they are tried first.
	sets [][]path.Path
	// fullCheck is set if grants or denials apply, so that the policies alone do not decide.
	fullCheck *fullCheck
	// excludeDenied excludes the principals that have a denial anywhere in the tree.
	excludeDenied bool
}

// fullCheck holds the arguments for checking a candidate against clauses, grants and denials together.
type fullCheck struct {
	path       path.Path
	rights     *policy.Rights
	operations []command.Operation
}

// newPrincipalSearch returns a search for the principals that may perform all the operations on p, which
// must exist. If below is set, it applies instead to the children of p that have no rules of their own.
func newPrincipalSearch(r kv.Reader, now int64, p path.Path, below bool, operations ...command.Operation) principalSearch {
	s := principalSearch{r: r, now: now}
	rights := rightsOf(r, tree.Find(r, p), now)
	if below {
		rights = rights.Below
	}
	for _, o := range operations {
		s.policies = append(s.policies, rights.Self[o])
		for _, c := range applicableClauses(r, now, o, p) {
			if !below || !c.Local {
				s.sets = append(s.sets, c.Sets...)
			}
		}
	}
	if grants.ApplyTo(r, p) {
		s.fullCheck = &fullCheck{path: p, rights: rights, operations: operations}
		if below {
			s.fullCheck.path = anyChild(p)
		}
	}
	return s
}

// matches reports whether a node is a principal that may perform the operations. A disabled principal
// counts, because it can be enabled again. That is safe: the search serves listings and the lockout guard,
// and never authorizes a request.
func (s *principalSearch) matches(n *tree.Node) bool {
	if !identity.IsPrincipal(n) {
		return false
	}
	if s.excludeDenied && grants.Denials.Names(s.r, n.NodeID) {
		return false
	}
	if s.fullCheck != nil {
		who := principalAt(s.r, s.now, n)
		var asked operationSet
		for _, o := range s.fullCheck.operations {
			asked |= setOf(o)
		}
		return who.permittedOf(asked, s.fullCheck.path, s.fullCheck.rights) == asked
	}
	held := identity.Held(s.r, n, s.now)
	for _, p := range s.policies {
		if !held.Meets(p) {
			return false
		}
	}
	return true
}

// The number of holders of one role set that are examined before the next set is tried. The limit grows
// fourfold in each round, so that a small set is found without reading the large ones completely.
const (
	initialHolderLimit = 16
	maxHolderLimit     = 1 << 14
)

// anyMatch reports whether at least one principal matches.
func (s *principalSearch) anyMatch() bool {
	found, conclusive := s.searchHolders(maxHolderLimit)
	if found {
		return true
	}
	remaining := s.grantees()
	if !conclusive {
		remaining = s.everybody()
	}
	for n := range remaining {
		if s.matches(n) {
			return true
		}
	}
	return false
}

// everybody yields all users and workloads, and the directories among them.
func (s *principalSearch) everybody() iter.Seq[*tree.Node] {
	return func(yield func(*tree.Node) bool) {
		for _, top := range []path.Path{tree.Users, tree.Workloads} {
			for n := range tree.Descendants(s.r, top, "") {
				if !yield(n) {
					return
				}
			}
		}
	}
}

// grantees yields the principals with a grant of one of the operations. It may also yield directories and
// duplicates. It starts with the last operation, because the first is View, which many principals have.
func (s *principalSearch) grantees() iter.Seq[*tree.Node] {
	return func(yield func(*tree.Node) bool) {
		if s.fullCheck == nil {
			return
		}
		for _, o := range slices.Backward(s.fullCheck.operations) {
			for grant := range grants.Grants.Above(s.r, s.fullCheck.path) {
				if !grant.Has(s.now, o) {
					continue
				}
				for n := range s.expandSubject(grant.Subject) {
					if !yield(n) {
						return
					}
				}
			}
		}
	}
}

// expandSubject yields the principals that the subject of a grant stands for: everyone, the holders of a
// role, or one principal. It may also yield directories and duplicates.
func (s *principalSearch) expandSubject(to grants.Node) iter.Seq[*tree.Node] {
	if to == grants.Everyone {
		return s.everybody()
	}
	n := tree.Ref(to).Find(s.r)
	if n == nil { // it was removed, and its grants are being deleted
		return slices.Values([]*tree.Node{})
	}
	if to.IsGroup() {
		return s.holders([]path.Path{n.Path})
	}
	return slices.Values([]*tree.Node{n})
}

// searchHolders looks for a match among the holders of the role sets, examining up to maxLimit nodes of
// each. If it finds none, conclusive reports whether only a principal with a grant could still match.
func (s *principalSearch) searchHolders(maxLimit int) (found, conclusive bool) {
	if slices.Contains(s.policies, nil) {
		return false, true
	}
	for limit := initialHolderLimit; limit <= maxLimit; limit *= 4 {
		for _, set := range slices.Backward(s.sets) {
			examined := 0
			for n := range s.holders(set) {
				if s.matches(n) {
					return true, true
				}
				examined++
				if examined == limit {
					break
				}
			}
			if examined < limit {
				return false, true // no holder of this set matches
			}
		}
	}
	return false, false
}

// holders yields all principals that hold a role of the set. It may also yield directories, duplicates, and
// principals whose role is not in force.
func (s *principalSearch) holders(set []path.Path) iter.Seq[*tree.Node] {
	if v, ok := s.r.(*command.ReadView); ok {
		return cachedHolders(v, set)
	}
	return func(yield func(*tree.Node) bool) {
		for _, role := range set {
			for p := range identity.AppliedTo(s.r, role) {
				if canHoldRoles(p) && !s.yieldSubtree(p, yield) {
					return
				}
			}
		}
	}
}

// yieldSubtree yields the nodes at and below a path, and reports whether to continue.
func (s *principalSearch) yieldSubtree(p path.Path, yield func(*tree.Node) bool) bool {
	// A principal is a leaf, so a query skips the scan. A command must still scan, because its metered work
	// has to be the same in every release.
	if isQuery(s.r) {
		if n := tree.Find(s.r, p); identity.IsPrincipal(n) {
			return yield(n)
		}
	}
	for n := range tree.Subtree(s.r, p, "") {
		if !yield(n) {
			return false
		}
	}
	return true
}

// canHoldRoles reports whether p is at or below /user or /workload. A role applied elsewhere has no holders.
func canHoldRoles(p path.Path) bool { return tree.Users.Covers(p) || tree.Workloads.Covers(p) }

// principals yields the matching principals in the subtree at under, in order, starting after the given path.
func (s *principalSearch) principals(under, after path.Path) iter.Seq[path.Path] {
	return func(yield func(path.Path) bool) {
		for n := range s.candidates(under, after) {
			if s.matches(n) && !yield(n.Path) {
				return
			}
		}
	}
}

// candidates yields a superset of the results of s.principals, with the same bounds and order. It falls back
// to scanning all users and workloads if the roles and grants do not narrow them down.
func (s *principalSearch) candidates(under, after path.Path) iter.Seq[*tree.Node] {
	holders, ok := s.fewCandidates()
	if !ok {
		return tree.SubtreeBut(s.r, under, after, func(p path.Path) bool { return !holdsPrincipals(p) })
	}
	holders = slices.DeleteFunc(holders, func(n *tree.Node) bool { return n.Path <= after || !under.Covers(n.Path) })
	slices.SortFunc(holders, func(a, b *tree.Node) int { return cmp.Compare(a.Path, b.Path) })
	holders = slices.CompactFunc(holders, func(a, b *tree.Node) bool { return a.Path == b.Path })
	return slices.Values(holders)
}

// fewCandidates returns an unsorted superset of the matching principals: the holders of one role set, and
// the grantees. ok is false if there is no small set, or there are too many grantees.
func (s *principalSearch) fewCandidates() (nodes []*tree.Node, ok bool) {
	if !slices.Contains(s.policies, nil) {
		_, nodes, ok = s.findSmallSet()
		if !ok {
			return nil, false
		}
	}
	for n := range s.grantees() {
		nodes = append(nodes, n)
		if len(nodes) > 2*maxHolderLimit {
			return nil, false
		}
	}
	return nodes, true
}

// usualHolders is the first limit of findSmallSet. Most roles have fewer holders, so one round suffices.
const usualHolders = 64

// findSmallSet returns a role set with few holders, and those holders. ok is false if no set has fewer than
// maxHolderLimit, in which case the caller may as well test every principal.
func (s *principalSearch) findSmallSet() (set []path.Path, holders []*tree.Node, ok bool) {
	for limit := usualHolders; limit <= maxHolderLimit; limit *= 4 {
		for _, set := range slices.Backward(s.sets) {
			holders = holders[:0]
			for n := range s.holders(set) {
				holders = append(holders, n)
				if len(holders) == limit {
					break
				}
			}
			if len(holders) < limit {
				return set, holders, true
			}
		}
	}
	return nil, nil, false
}

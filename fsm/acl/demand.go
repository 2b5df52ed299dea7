package acl

import (
	"cmp"
	"iter"
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/internal/permission"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/policy"
	"acquired/fsm/tree"
)

// demand is what a principal must hold to do some operations somewhere. It finds
// those who do by the roles it names, not by asking everybody.
type demand struct {
	r   kv.Reader
	now int64
	// policies must all be met; one that is nil is met by nobody.
	policies []*policy.Policy
	// sets are the role sets that the policies are made of. The last are of clauses
	// far down, which fewer tend to meet: those are tried first.
	sets [][]path.Path
	// exact is set where grants or denials apply. Then the policies only say who needs no grant.
	exact *exactDemand
	// undenied leaves out the principals that any denial names.
	undenied bool
}

// exactDemand is operations at a path, which are checked with the whole rule.
type exactDemand struct {
	path       path.Path
	rights     *policy.Rights
	operations []command.Operation
}

// demandOf gives the demand of the operations at the path, where there is a node;
// with below, at what is below it and has no rules of its own.
func demandOf(r kv.Reader, now int64, p path.Path, below bool, operations ...command.Operation) demand {
	d := demand{r: r, now: now}
	rights := rightsOf(r, tree.Find(r, p), now)
	if below {
		rights = rights.Below
	}
	for _, o := range operations {
		d.policies = append(d.policies, rights.Self[o])
		for _, c := range governing(r, now, o, p) {
			if !below || !c.Local {
				d.sets = append(d.sets, c.Sets...)
			}
		}
	}
	if permission.ApplyTo(r, p) {
		d.exact = &exactDemand{p, rights, operations}
		if below {
			d.exact.path = anyChild(p)
		}
	}
	return d
}

// metBy says whether the node is a principal that meets the demand. A disabled one counts, because
// it can be enabled: demands serve lists and the guard against lockouts, and authorize nothing.
func (d *demand) metBy(n *tree.Node) bool {
	if !identity.IsPrincipal(n) {
		return false
	}
	if d.undenied && permission.Denials.Names(d.r, n.Born) {
		return false
	}
	if d.exact != nil {
		who := principalAt(d.r, d.now, n)
		var asked operationSet
		for _, o := range d.exact.operations {
			asked |= setOf(o)
		}
		return who.permittedOf(asked, d.exact.path, d.exact.rights) == asked
	}
	held := identity.Held(d.r, n, d.now)
	for _, p := range d.policies {
		if !held.Meets(p) {
			return false
		}
	}
	return true
}

// How many nodes at which a set is held are looked at before another set is
// tried: at first, and at most.
const (
	fewHolders  = 16
	manyHolders = 1 << 14
)

// met says whether there is a principal that meets the demand.
func (d *demand) met() bool {
	met, decided := d.search(manyHolders)
	if met {
		return true
	}
	others := d.grantees()
	if !decided {
		others = d.everybody()
	}
	for n := range others {
		if d.metBy(n) {
			return true
		}
	}
	return false
}

func (d *demand) everybody() iter.Seq[*tree.Node] {
	return func(yield func(*tree.Node) bool) {
		for _, top := range []path.Path{tree.Users, tree.Workloads} {
			for n := range tree.Descendants(d.r, top, "") {
				if !yield(n) {
					return
				}
			}
		}
	}
}

// grantees gives nodes that include all principals with a grant of one of the operations. A node may come
// again. Those of the last operation come first, because many have View.
func (d *demand) grantees() iter.Seq[*tree.Node] {
	return func(yield func(*tree.Node) bool) {
		if d.exact == nil {
			return
		}
		for _, o := range slices.Backward(d.exact.operations) {
			for grant := range permission.Grants.Above(d.r, d.exact.path) {
				if !grant.Has(d.now, o) {
					continue
				}
				for n := range d.coveredBy(grant.Subject) {
					if !yield(n) {
						return
					}
				}
			}
		}
	}
}

// coveredBy gives nodes that include the principals to whom the grants of a subject apply.
func (d *demand) coveredBy(to permission.Node) iter.Seq[*tree.Node] {
	if to == permission.Everyone {
		return d.everybody()
	}
	n := tree.Ref(to).Find(d.r)
	if n == nil { // it was removed, and its grants are being deleted
		return slices.Values([]*tree.Node{})
	}
	if to.IsGroup() {
		return d.holders([]path.Path{n.Path})
	}
	return slices.Values([]*tree.Node{n})
}

// search is met for those who need no grant, as far as it can be decided by looking at no more than most of
// the nodes at which a set is held.
func (d *demand) search(most int) (met, decided bool) {
	if slices.Contains(d.policies, nil) {
		return false, true
	}
	for some := fewHolders; some <= most; some *= 4 {
		for _, set := range slices.Backward(d.sets) {
			seen := 0
			for n := range d.holders(set) {
				if d.metBy(n) {
					return true, true
				}
				if seen++; seen == some {
					break
				}
			}
			if seen < some {
				return false, true // nobody else holds any of the set
			}
		}
	}
	return false, false
}

// holders gives the nodes that may hold a role of the set, among them all
// principals that do. A node may come again.
func (d *demand) holders(set []path.Path) iter.Seq[*tree.Node] {
	return func(yield func(*tree.Node) bool) {
		for _, role := range set {
			for p := range identity.AppliedTo(d.r, role) {
				if mayHold(p) && !d.yieldSubtree(p, yield) {
					return
				}
			}
		}
	}
}

// yieldSubtree yields the nodes at and below a path, and reports whether to continue.
func (d *demand) yieldSubtree(p path.Path, yield func(*tree.Node) bool) bool {
	// A leaf needs no scan. Commands still make one, because their work is fixed by the format.
	if isQuery(d.r) {
		if n := tree.Find(d.r, p); identity.IsPrincipal(n) {
			return yield(n)
		}
	}
	for n := range tree.Subtree(d.r, p, "") {
		if !yield(n) {
			return false
		}
	}
	return true
}

// mayHold says whether a role that is applied to the path is held by principals.
func mayHold(p path.Path) bool { return tree.Users.Covers(p) || tree.Workloads.Covers(p) }

// principals gives those who meet the demand, at and below under, in order,
// beginning after the given path.
func (d *demand) principals(under, after path.Path) iter.Seq[path.Path] {
	return func(yield func(path.Path) bool) {
		for n := range d.candidates(under, after) {
			if d.metBy(n) && !yield(n.Path) {
				return
			}
		}
	}
}

// candidates returns nodes that include those of principals, with the same bounds and order.
func (d *demand) candidates(under, after path.Path) iter.Seq[*tree.Node] {
	holders, ok := d.fewCandidates()
	if !ok {
		return tree.SubtreeBut(d.r, under, after, func(p path.Path) bool { return !holdsPrincipals(p) })
	}
	holders = slices.DeleteFunc(holders, func(n *tree.Node) bool { return n.Path <= after || !under.Covers(n.Path) })
	slices.SortFunc(holders, func(a, b *tree.Node) int { return cmp.Compare(a.Path, b.Path) })
	holders = slices.CompactFunc(holders, func(a, b *tree.Node) bool { return a.Path == b.Path })
	return slices.Values(holders)
}

// fewCandidates returns nodes that include all who meet the demand, unless they are very many.
func (d *demand) fewCandidates() (nodes []*tree.Node, ok bool) {
	if !slices.Contains(d.policies, nil) {
		if _, nodes, ok = d.narrowest(); !ok {
			return nil, false
		}
	}
	for n := range d.grantees() {
		nodes = append(nodes, n)
		if len(nodes) > 2*manyHolders {
			return nil, false
		}
	}
	return nodes, true
}

// usualHolders is more than most groups have, so that narrowest reads them only once.
const usualHolders = 64

// narrowest returns a set that few hold, and its holders; ok is false when all are
// held by so many that it is as well to ask everybody.
func (d *demand) narrowest() (set []path.Path, holders []*tree.Node, ok bool) {
	for most := usualHolders; most <= manyHolders; most *= 4 {
		for _, set := range slices.Backward(d.sets) {
			holders = holders[:0]
			for n := range d.holders(set) {
				holders = append(holders, n)
				if len(holders) == most {
					break
				}
			}
			if len(holders) < most {
				return set, holders, true
			}
		}
	}
	return nil, nil, false
}

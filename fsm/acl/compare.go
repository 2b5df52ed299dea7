package acl

import (
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/internal/budget"
	"acquired/fsm/internal/permission"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/policy"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// MaxCompared is how many paths, and how many principals, a simulation compares.
const MaxCompared = 1 << 20

// comparison is of two states. Most paths share their policies with others, and
// most principals their roles: what differs is worked out once for each pair of
// both. Only where a grant or denial names a principal is it looked at alone.
type comparison struct {
	before, after side
	touched       touched
	operations    operationSet
	principals    []place
	groups        []*group
	own           ownParts
	known         map[closures][]groupDifference
	// meter, if not nil, is also charged for comparing, which reads nothing.
	meter *budget.Meter
}

// costOfComparing is for one principal's operations in one part.
const costOfComparing = 16

// closures is what a principal holds before and after; nil when it is not there.
type closures struct{ before, after *policy.Closure }

// groupDifference is what principals with the same closures gain and lose in a group.
type groupDifference struct {
	of           *group
	gained, lost operationSet
}

// difference is what a principal gains and loses at the paths of a part.
type difference struct {
	of           *part
	gained, lost operationSet
	// isOwn is set if a grant or denial there names the principal.
	isOwn bool
}

// compare prepares for the differences between the states that the page asks for.
func compare(v *command.Reading, tx *command.Tx, t touched, page *simulationPage) (*comparison, error) {
	c := &comparison{
		before:     newSide(v, v.Time, &v.Caller),
		after:      newSide(tx, v.Time, &v.Caller),
		touched:    t,
		operations: page.operations,
		known:      make(map[closures][]groupDifference),
	}
	tops := uncovered(slices.Concat(t.roles, t.subjects))
	if len(t.clauses) > 0 {
		tops = []path.Path{tree.Users, tree.Workloads}
	}
	var ok bool
	if c.principals, ok = c.places(narrowed(tops, page.principalsUnder), identity.IsPrincipal); !ok {
		return nil, fault.Exhausted.New("more than %d principals are concerned: ask for those below some path", MaxCompared)
	}
	paths, ok := c.paths(page.pathsUnder)
	if !ok {
		return nil, fault.Exhausted.New("more than %d paths are concerned: ask for those below some path", MaxCompared)
	}
	c.group(paths)
	c.skipTo(page.principal)
	return c, nil
}

func (c *comparison) paths(under path.Path) ([]place, bool) {
	all := func(*tree.Node) bool { return true }
	if c.touched.movedTo != "" {
		return places(c.after.r, nil, []path.Path{c.touched.movedTo}, all, MaxCompared)
	}
	return c.places(narrowed(c.concerned(), under), all)
}

func (c *comparison) places(tops []path.Path, keep func(*tree.Node) bool) ([]place, bool) {
	after := c.after.r
	if !c.touched.nodes {
		after = nil
	}
	return places(c.before.r, after, tops, keep, MaxCompared)
}

// skipTo leaves out the principals before one.
func (c *comparison) skipTo(principal path.Path) {
	for len(c.principals) > 0 && c.principals[0].path < principal {
		c.principals = c.principals[1:]
	}
}

// concerned gives the paths at and below which something may differ for one of
// the principals.
func (c *comparison) concerned() []path.Path {
	paths := slices.Concat(c.touched.clauses, c.touched.permissions)
	named := make(map[path.Path]bool)
	for _, one := range c.principals {
		switch {
		case !coveredBy(c.touched.roles, one.path):
			continue
		case !one.before || !one.after:
			return []path.Path{path.Root} // all that it may do it gains or loses
		}
		paths = append(paths, c.rulesOfReplaced(one.path)...)
		for _, role := range otherRoles(c.before.r, c.after.r, one.path, c.before.caller.now) {
			if named[role] {
				continue
			}
			named[role] = true
			paths = slices.AppendSeq(paths, tree.ClausesNaming(c.before.r, role)) // others are touched
			paths = append(paths, pathsNaming(c.before.r, role)...)
		}
	}
	for _, top := range narrowed(c.touched.clauses, tree.Roles) {
		for _, r := range []kv.Reader{c.before.r, c.after.r} {
			for role := range tree.Subtree(r, top, "") {
				paths = append(paths, c.rulesOfReplaced(role.Path)...)
			}
		}
	}
	return uncovered(paths)
}

// rulesOfReplaced returns the paths with rules for the subjects at a path, unless that is the same in both states.
func (c *comparison) rulesOfReplaced(p path.Path) []path.Path {
	if !c.touched.nodes || tree.RefTo(c.before.r, p) == tree.RefTo(c.after.r, p) {
		return nil
	}
	return slices.Concat(pathsNaming(c.before.r, p), pathsNaming(c.after.r, p))
}

// pathsNaming returns the paths with grants or denials for a subject.
func pathsNaming(r kv.Reader, subject path.Path) (paths []path.Path) {
	n := tree.Find(r, subject)
	if n == nil {
		return nil
	}
	for _, t := range permission.Tables {
		for rule := range t.Naming(r, n.Born) {
			paths = append(paths, rule.At.Path)
		}
	}
	return paths
}

// judgeOf returns the state that decides what the caller may know of a principal.
func (c *comparison) judgeOf(principal place) *side {
	if tree.Find(c.before.r, principal.path) != nil { // if only a directory
		return &c.before
	}
	return &c.after
}

// mayAsk says whether the caller may ask what the principal may do.
func (c *comparison) mayAsk(principal place) bool {
	return principal.path == c.before.caller.principal || c.judgeOf(principal).may(command.Read, principal.path)
}

// extent says how many of a group's parts differences returns.
type extent bool

const (
	everyPart        extent = true
	firstOfEachGroup extent = false
)

// differences gives the parts at whose paths something differs for the principal.
func (c *comparison) differences(principal place, wanted extent) (found []difference) {
	held := c.closuresOf(principal)
	own, isOwn := c.ownPartsOf(principal)
	for _, d := range c.groupDifferences(held) {
		for _, p := range d.of.parts {
			if isOwn[p] {
				continue
			}
			c.meter.Charge(1)
			found = append(found, difference{of: p, gained: d.gained, lost: d.lost})
			if wanted == firstOfEachGroup {
				break
			}
		}
	}
	if len(own) == 0 {
		return found
	}
	before, after := c.subjectsOf(principal.path, held)
	for _, p := range own {
		if gained, lost := c.changeAt(p, before, after); gained|lost != 0 {
			found = append(found, difference{of: p, gained: gained, lost: lost, isOwn: true})
			p.hasLoss = p.hasLoss || lost != 0
		}
	}
	return found
}

func (c *comparison) ownPartsOf(principal place) ([]*part, map[*part]bool) {
	if c.own.under == nil {
		return nil, nil
	}
	return c.own.of(tree.RefTo(c.before.r, principal.path).Born, tree.RefTo(c.after.r, principal.path).Born)
}

// maxKnown is for how many pairs of closures it is remembered what differs.
const maxKnown = 4096

// groupDifferences gives what differs for a principal that has no grants or denials of its own.
func (c *comparison) groupDifferences(held closures) []groupDifference {
	found, ok := c.known[held]
	if ok {
		return found
	}
	before, after := c.subjectsOf("", held)
	for _, g := range c.groups {
		if gained, lost := c.changeAt(g.parts[0], before, after); gained|lost != 0 {
			found = append(found, groupDifference{g, gained, lost})
			g.hasLoss = g.hasLoss || lost != 0
		}
	}
	if len(c.known) == maxKnown {
		clear(c.known)
	}
	c.known[held] = found
	return found
}

// subjectsOf returns a principal in both states, or nil for one in which it is not there.
func (c *comparison) subjectsOf(principal path.Path, held closures) (before, after *subject) {
	in := func(s *side, closure *policy.Closure) *subject {
		if closure == nil {
			return nil
		}
		return &subject{r: s.r, now: s.caller.now, principal: principal, closure: closure}
	}
	return in(&c.before, held.before), in(&c.after, held.after)
}

func (c *comparison) changeAt(p *part, before, after *subject) (gained, lost operationSet) {
	c.meter.Charge(costOfComparing)
	then, now := allowedAt(before, p.before)&c.operations, allowedAt(after, p.after)&c.operations
	return now &^ then, then &^ now
}

func (c *comparison) closuresOf(principal place) (held closures) {
	now := c.before.caller.now
	if principal.before {
		held.before = identity.Held(c.before.r, tree.Find(c.before.r, principal.path), now)
		held.after = held.before
	}
	if !coveredBy(c.touched.roles, principal.path) {
		return held
	}
	held.after = nil
	if principal.after {
		var names []string
		for _, role := range identity.HeldRoles(c.after.r, principal.path, now) {
			names = append(names, string(role))
		}
		held.after = policy.NewClosure(names)
	}
	return held
}

package acl

import (
	"acquired/fsm/command"
	"acquired/fsm/internal/permission"
	"acquired/fsm/path"
	"acquired/fsm/policy"
)

// part is paths that are alike for every principal, before and after. They are all there before, or none is.
type part struct {
	// before and after are those of the first path.
	before, after spot
	paths         []path.Path
	// administered is set if the caller has Admin there.
	administered bool
	// hasLoss is set once a principal with rules of its own was found to lose something there.
	hasLoss bool
}

// group is parts that are alike for principals whom no grant or denial names there.
type group struct {
	parts []*part
	// hasLoss is set once such a principal was found to lose something there.
	hasLoss bool
}

// policies are those of a path, by operation.
type policies [command.OperationCount]*policy.Policy

// likeness is the key of a part or a group. Without grants and denials, equal policies suffice, wherever
// their clauses are.
type likeness struct {
	there         bool // before
	before, after policies
	// exact is zero if only clauses apply.
	exact        [2]governance
	administered bool
}

func likenessOf(before, after governance) likeness {
	l := likeness{there: before.rights != nil}
	if before.rights != nil {
		l.before = before.rights.Self
	}
	if after.rights != nil {
		l.after = after.rights.Self
	}
	if before.groupsAt != "" || before.principalsAt != "" || after.groupsAt != "" || after.principalsAt != "" {
		l.exact = [2]governance{before, after}
	}
	return l
}

// group sorts the paths into parts and groups, and leaves out those that the caller may not know of.
func (c *comparison) group(paths []place) {
	byGovernance := make(map[[2]governance]*part)
	byLikeness := make(map[likeness]*part)
	groups := make(map[likeness]*group)
	var last [2]governance
	var of *part
	for _, one := range paths {
		before, after := c.before.spotIf(one.before, c.touched.formerPath(one.path)), c.after.spotIf(one.after, one.path)
		if both := [2]governance{before.governance, after.governance}; both != last {
			last, of = both, byGovernance[both]
		}
		if of == nil {
			key := likenessOf(before.governance, after.governance)
			if of = byLikeness[key]; of == nil {
				of = &part{before: before, after: after}
				byLikeness[key] = of
				c.addIfVisible(of, groups)
			}
			byGovernance[last] = of
		}
		of.paths = append(of.paths, one.path)
	}
}

func (c *comparison) addIfVisible(p *part, groups map[likeness]*group) {
	judge, at := &c.before, p.before
	if at.rights == nil {
		judge, at = &c.after, p.after
	}
	if !judge.mayAt(command.View, at) {
		return
	}
	p.administered = judge.mayAt(command.Admin, at)
	before, after := p.before.governance, p.after.governance
	before.principalsAt, after.principalsAt = "", ""
	key := likenessOf(before, after)
	key.administered = p.administered
	if groups[key] == nil {
		groups[key] = new(group)
		c.groups = append(c.groups, groups[key])
	}
	groups[key].parts = append(groups[key].parts, p)
	c.own.add(&c.before, p.before, p)
	c.own.add(&c.after, p.after, p)
}

// ownParts finds the parts in which grants or denials name a principal itself.
type ownParts struct {
	// under has the parts at and below each path that has such rules.
	under map[markedPath][]*part
	// bySubject has the paths of each principal's rules, by its Born.
	bySubject map[uint64][]markedPath
}

type markedPath struct {
	side *side
	path path.Path
}

func (o *ownParts) add(s *side, at spot, p *part) {
	if at.principalsAt == "" {
		return
	}
	if o.under == nil {
		o.under, o.bySubject = make(map[markedPath][]*part), make(map[uint64][]markedPath)
	}
	for above := range at.principalsAt.Ancestors() {
		if !permission.IsMarked(s.r, above) {
			continue
		}
		marked := markedPath{s, above}
		if o.under[marked] == nil {
			o.addSubjects(marked)
		}
		o.under[marked] = append(o.under[marked], p)
	}
}

func (o *ownParts) addSubjects(marked markedPath) {
	for _, t := range permission.Tables {
		for rule := range t.At(marked.side.r, marked.path) {
			if !rule.Subject.IsGroup() {
				o.bySubject[rule.Subject.Born] = append(o.bySubject[rule.Subject.Born], marked)
			}
		}
	}
}

// of returns the parts of some principals, each once, and the same as a set.
func (o *ownParts) of(born ...uint64) (parts []*part, isOwn map[*part]bool) {
	for _, one := range born {
		for _, marked := range o.bySubject[one] {
			for _, p := range o.under[marked] {
				if isOwn[p] {
					continue
				}
				if isOwn == nil {
					isOwn = make(map[*part]bool)
				}
				isOwn[p] = true
				parts = append(parts, p)
			}
		}
	}
	return parts, isOwn
}

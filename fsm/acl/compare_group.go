package acl

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree/grants"
	"acquired/fsm/tree/policy"
)

// Comparing every principal's access on every path would be too slow, so this file combines paths with the
// same rules into parts, and parts into groups. For example, a directory's files without rules of their own
// are in one part. Two files that are each granted to a different user are two parts, but can share a group,
// because they look the same to all other users.

// part is a set of paths on which any one principal has the same access, in each of the two states. Either
// all of the paths existed before the changes, or none did.
type part struct {
	// before and after are the rules of the first path, which represents the others.
	before, after resolvedPath
	paths         []path.Path
	// administered is set if the caller has Admin on the paths.
	administered bool
	// hasLoss is set once a principal with its own grants or denials here is found to lose an operation.
	hasLoss bool
}

// group is a set of parts that are equivalent for principals without their own grants or denials there.
type group struct {
	parts []*part
	// hasLoss is set once such a principal is found to lose an operation in the group.
	hasLoss bool
}

// policies holds a path's policy for each operation.
type policies [command.OperationCount]*policy.Policy

// equivalenceKey identifies a part or a group. Paths without grants and denials are equivalent if their
// policies are equal, wherever their clauses are attached.
type equivalenceKey struct {
	existsBefore  bool
	before, after policies
	// exact holds the rules before and after the changes if grants or denials apply, and is zero otherwise.
	exact        [2]effectiveRules
	administered bool
}

func equivalenceKeyOf(before, after effectiveRules) equivalenceKey {
	key := equivalenceKey{existsBefore: before.rights != nil}
	if before.rights != nil {
		key.before = before.rights.Self
	}
	if after.rights != nil {
		key.after = after.rights.Self
	}
	if before.groupsAt != "" || before.principalsAt != "" || after.groupsAt != "" || after.principalsAt != "" {
		key.exact = [2]effectiveRules{before, after}
	}
	return key
}

// groupPaths sorts the paths into parts and groups, and leaves out those that the caller may not View.
func (c *comparison) groupPaths(paths []comparedPath) {
	byRules := make(map[[2]effectiveRules]*part)
	byKey := make(map[equivalenceKey]*part)
	groups := make(map[equivalenceKey]*group)
	// Consecutive paths usually have the same rules, so the current part is reused without a lookup.
	var currentRules [2]effectiveRules
	var current *part
	for _, p := range paths {
		before := c.before.resolve(p.existsBefore, c.scope.formerPath(p.path))
		after := c.after.resolve(p.existsAfter, p.path)
		rules := [2]effectiveRules{before.effectiveRules, after.effectiveRules}
		if rules != currentRules {
			currentRules = rules
			current = byRules[rules]
		}
		if current == nil {
			key := equivalenceKeyOf(before.effectiveRules, after.effectiveRules)
			current = byKey[key]
			if current == nil {
				current = &part{before: before, after: after}
				byKey[key] = current
				c.addIfVisible(current, groups)
			}
			byRules[rules] = current
		}
		current.paths = append(current.paths, p.path)
	}
}

// addIfVisible adds a part to its group if the caller may View it. The old state decides that, unless the
// paths are new.
func (c *comparison) addIfVisible(p *part, groups map[equivalenceKey]*group) {
	state, at := &c.before, p.before
	if at.rights == nil {
		state, at = &c.after, p.after
	}
	if !state.mayAt(command.View, at) {
		return
	}
	p.administered = state.mayAt(command.Admin, at)
	before, after := p.before.effectiveRules, p.after.effectiveRules
	before.principalsAt, after.principalsAt = "", ""
	key := equivalenceKeyOf(before, after)
	key.administered = p.administered
	if groups[key] == nil {
		groups[key] = new(group)
		c.groups = append(c.groups, groups[key])
	}
	groups[key].parts = append(groups[key].parts, p)
	c.own.add(&c.before, p.before, p)
	c.own.add(&c.after, p.after, p)
}

// ownParts is an index from a principal to the parts in which grants or denials name it directly.
type ownParts struct {
	// under maps each path with grants or denials to the parts at and below it.
	under map[markedPath][]*part
	// bySubject maps a principal's node id to the paths of its grants and denials.
	bySubject map[uint64][]markedPath
}

// markedPath is a path that has grants or denials in one of the two states.
type markedPath struct {
	side *side
	path path.Path
}

// add indexes a part under each path from which it gets grants or denials in one state. It skips parts where
// no rule names an individual principal.
func (o *ownParts) add(s *side, at resolvedPath, p *part) {
	if at.principalsAt == "" {
		return
	}
	if o.under == nil {
		o.under, o.bySubject = make(map[markedPath][]*part), make(map[uint64][]markedPath)
	}
	for above := range at.principalsAt.Ancestors() {
		if !grants.IsMarked(s.r, above) {
			continue
		}
		marked := markedPath{s, above}
		if o.under[marked] == nil {
			o.addSubjects(marked)
		}
		o.under[marked] = append(o.under[marked], p)
	}
}

// addSubjects indexes a path under each principal that its grants and denials name.
func (o *ownParts) addSubjects(marked markedPath) {
	for _, t := range grants.Tables {
		for rule := range t.At(marked.side.r, marked.path) {
			if !rule.Subject.IsGroup() {
				o.bySubject[rule.Subject.NodeID] = append(o.bySubject[rule.Subject.NodeID], marked)
			}
		}
	}
}

// lookup returns the distinct parts of the principals with these node ids, as a list and as a set.
func (o *ownParts) lookup(ids ...uint64) (parts []*part, isOwn map[*part]bool) {
	for _, id := range ids {
		for _, marked := range o.bySubject[id] {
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

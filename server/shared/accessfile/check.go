package accessfile

import (
	"time"

	"acquired/fsm/core/path"
	"acquired/fsm/core/selector"
	"acquired/fsm/tree"
	"acquired/proto/fault"
	"acquired/server/shared/usagejson"
)

// Limits on a node's annotations, the same as in package tree.
const (
	maxAnnotations = 256
	maxRoles       = 2048
	maxSets        = 32
	maxSetRoles    = 256
	maxTag         = 64
	maxText        = 8 << 10
	maxUnique      = 1<<53 - 1
)

// The tags of annotations that are not text.
const (
	tagClause = "clause"
	tagRole   = "applied-role"
)

// check rejects a node that a cluster would refuse in any state. hasChildren says whether nodes are below it.
func (n *Node) check(hasChildren bool) error {
	if err := n.checkKind(hasChildren); err != nil {
		return err
	}
	switch {
	case len(n.Roles) > maxRoles:
		return fault.Invalid.New("too many roles: the limit is %d per node", maxRoles)
	case len(n.Clauses) > maxAnnotations, len(n.Annotations)-n.countPlaceholders() > maxAnnotations:
		return fault.Invalid.New("too many clauses or annotations: the limit is %d of each per node", maxAnnotations)
	}
	if err := n.checkRoles(); err != nil {
		return err
	}
	seen := make(map[uint64]bool)
	for i := range n.Clauses {
		c := &n.Clauses[i]
		if err := c.check(); err != nil {
			return err
		}
		if seen[c.Unique] {
			return fault.Invalid.New(`two clauses have the same "unique" number, %d`, c.Unique)
		}
		seen[c.Unique] = c.Unique != 0 // any number of clauses may be unnumbered
	}
	if err := n.checkPermissions(); err != nil {
		return err
	}
	if n.Source != "" && (n.Kind != Leaf || !mayHoldRoles(n.Path)) {
		return fault.Invalid.New("only a user or a workload can have a source")
	}
	return n.checkTexts()
}

func (n *Node) checkKind(hasChildren bool) error {
	if err := checkTop(n.Path); err != nil {
		return err
	}
	switch {
	case n.Kind != Directory && isTopLevel(n.Path):
		return fault.Invalid.New("a top-level node must be a directory, not of kind %s", n.Kind)
	case n.Kind == Leaf && hasChildren:
		return fault.Invalid.New("a leaf cannot have nodes below it")
	case n.Kind == Account && !accountFolder.Covers(n.Path):
		return fault.Invalid.New("an account must be below %s", accountFolder)
	case n.Kind == Kept && defaultKind(n.Path, false) != Kept && !tree.Queues.Covers(n.Path):
		return fault.Invalid.New(`kind "kept" is reserved for nodes that acquired manages, below %s, %s, %s, %s and %s`,
			tree.Drives, tree.Projects, tree.Queues, tree.Resources, tree.ProjectRoles)
	}
	return nil
}

// checkTop rejects a path outside the known top-level folders.
func checkTop(p path.Path) error {
	if p == path.Root {
		return nil
	}
	for _, top := range tops {
		if top.Covers(p) {
			return nil
		}
	}
	return fault.Invalid.New("a top-level node must be one of %v", tops)
}

func (n *Node) checkRoles() error {
	seen := make(map[path.Path]bool)
	for _, r := range n.Roles {
		if err := checkRole(r.Role); err != nil {
			return err
		}
		if err := r.check(); err != nil {
			return err
		}
		if seen[r.Role] {
			return fault.Invalid.New("role %s is applied twice", r.Role)
		}
		seen[r.Role] = true
	}
	return nil
}

func (n *Node) checkTexts() error {
	type name struct {
		tag    string
		unique uint64
	}
	seen := make(map[name]bool)
	for i := range n.Annotations {
		a := &n.Annotations[i]
		if err := a.check(); err != nil {
			return err
		}
		if seen[name{a.Tag, a.Unique}] {
			return fault.Invalid.New(`two annotations with tag %q have the same "unique" number, %d`, a.Tag, a.Unique)
		}
		seen[name{a.Tag, a.Unique}] = a.Unique != 0
	}
	return nil
}

func checkRole(p path.Path) error {
	if p == roleFolder || !roleFolder.Covers(p) {
		return fault.Invalid.New("a role must be a path below %s, not %s", roleFolder, p)
	}
	return nil
}

func (c *Clause) check() error {
	switch {
	case c.Unique > maxUnique:
		return badUnique
	case len(c.Sets) > maxSets:
		return fault.Invalid.New("too many sets of roles in a clause: %[2]d given, and the limit is %[1]d", maxSets, len(c.Sets))
	case c.End != 0 && !c.EndWidens:
		return fault.Invalid.New("a clause with an end time requires end_widens: true, to confirm that more people may get access once it expires")
	}
	for _, set := range c.Sets {
		if len(set) > maxSetRoles {
			return fault.Invalid.New("too many roles in a set: %[2]d given, and the limit is %[1]d", maxSetRoles, len(set))
		}
		for _, role := range set {
			if err := checkRole(role); err != nil {
				return err
			}
		}
	}
	return c.Period.check()
}

var badUnique = fault.Invalid.New(`"unique" must be a number from 1 to %d`, int64(maxUnique))

func (a *Annotation) check() error {
	tagErr := selector.CheckKey(selector.PrefixFormat, a.Tag, checkPlainTag)
	switch {
	case a.Tag == tagClause, a.Tag == tagRole:
		return fault.Invalid.New(`tag %q is reserved: list clauses under "clauses" and roles under "roles"`, a.Tag)
	case tagErr != nil:
		return tagErr
	case a.Unique > maxUnique:
		return badUnique
	case len(a.Text) > maxText:
		return fault.Invalid.New("the text is too long: it has %[2]d bytes, and the limit is %[1]d", maxText, len(a.Text))
	case a.Tag == tree.DenialPlaceholder:
		if _, err := a.denial(); err != nil {
			return err
		}
	}
	return a.Period.check()
}

func checkPlainTag(tag string) error {
	ok := len(tag) >= 1 && len(tag) <= maxTag && tag[0] != '-'
	for i := range len(tag) {
		c := tag[i]
		ok = ok && (c >= 'a' && c <= 'z' || c >= '0' && c <= '9' || c == '-')
	}
	if !ok {
		return fault.Invalid.New("invalid tag %.80q: it must be 1 to %d characters of a-z, 0-9 and -, and must not start with -", tag, maxTag)
	}
	return nil
}

func (p Period) check() error {
	switch {
	case p.Start < 0 || p.End < 0:
		return fault.Invalid.New("times must not be before 1970")
	case p.End != 0 && p.End <= p.Start:
		return fault.Invalid.New("the end %s must be after the start %s", timeText(p.End), timeText(p.Start))
	}
	return nil
}

func timeText(nanos int64) string { return time.Unix(0, nanos).UTC().Format(time.RFC3339Nano) }

// parseTime parses a time in a file. It must be after the start of 1970, and before 2262.
func parseTime(s string) (int64, error) {
	t, ok := usagejson.ParseTimestamp(s)
	if !ok {
		return 0, fault.Invalid.New("invalid time %.40q: expected a time such as 2026-01-31T12:00:00Z", s)
	}
	if year := t.UTC().Year(); year < 1970 || year > 2261 || t.UnixNano() <= 0 {
		return 0, fault.Invalid.New("time %.40q is out of range: it must be after 1970 and before 2262", s)
	}
	return t.UnixNano(), nil
}

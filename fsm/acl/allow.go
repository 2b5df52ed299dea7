package acl

import (
	"iter"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file gives roles a permission by editing a path's clauses. A principal must satisfy every clause, so
// simply adding one would restrict access. Instead the existing clauses are widened: allowing Read to /role/b
// turns "Read requires /role/a" into "Read requires /role/a or /role/b".

const (
	// tagAllow marks a request to give a clause's operation to the principals that satisfy the clause. The
	// result is stored as ordinary clauses.
	tagAllow = "allow"
	// allowFormat is the first format with tagAllow, and with warnings about clauses.
	allowFormat = 5
	// maxAllowSets bounds the work of widening a clause.
	maxAllowSets = 4
)

// allow gives a permission without taking any away. It widens the path's own clauses for the operation, and
// adds a clause only if none applies. It never edits other paths, where a wider clause would give more access
// than was requested.
func (c *changer) allow(p path.Path, a *pb.Annotation) (written tree.Header, err error) {
	wanted, err := c.parseAllow(a)
	if err != nil {
		return written, err
	}
	if err := CheckGrantEnd(c.tx, command.Admin, p, 0); err != nil {
		return written, err
	}
	if err := c.checkNotByGrantAlone(p, wanted.Operation); err != nil {
		return written, err
	}
	rules := rulesAt(c.tx, p, tree.Clauses(c.tx, p))
	if err := c.checkAllowable(p, &wanted, rules); err != nil {
		return written, err
	}
	rules = rules.forOperation(wanted.Operation)
	below, isComplete := rulesBelow(c.tx, p, wanted.Operation)
	if len(rules) == 0 {
		// The new clause must not restrict existing access. So it is local (not inherited) if descendants may have
		// clauses of their own, and it is a default (which grants override) if grants apply.
		added := wanted
		added.Local = wanted.Local || len(below) > 0 || !isComplete
		added.Default = added.Default || hasGrantsAround(c.tx, p, wanted.Operation)
		written, err = c.storeClause(p, added)
		rules = append(rules, rule{p, added})
	} else {
		written, err = c.widen(p, rules, wanted.Sets)
	}
	c.warn(c.limitsOfAllow(p, &wanted, rules, below))
	return written, err
}

// hasGrantsAround reports whether a grant of an operation applies to a path or to one below it.
func hasGrantsAround(tx *command.Tx, p path.Path, o command.Operation) bool {
	for _, grants := range []iter.Seq[grants.Rule]{grants.Grants.Above(tx, p), grants.Grants.Below(tx, p, "")} {
		for grant := range grants {
			if grant.Has(tx.Time, o) {
				return true
			}
		}
	}
	return false
}

// parseAllow parses a tagAllow annotation, and checks that the caller may use its roles.
func (c *changer) parseAllow(a *pb.Annotation) (tree.Clause, error) {
	wanted, err := parseClause(c.tx, a.GetClause())
	switch {
	case err != nil:
		return wanted, err
	case a.Unique != 0 || a.StartUnixNanos != 0 || a.EndUnixNanos != 0:
		return wanted, fault.Invalid.New("a permission cannot have a unique number, a start time or an end time: to limit it in time, grant the role with an end date")
	case len(wanted.Sets) < 1 || len(wanted.Sets) > maxAllowSets || roleSets(wanted.Sets).meets(nobody):
		return wanted, fault.Invalid.New("a permission must name 1 to %d sets of roles, and no set may be empty", maxAllowSets)
	}
	return wanted, eachRole(wanted.Sets, func(role path.Path) error { return c.mayReferToRole(command.UseRole, role) })
}

// checkAllowable refuses a request that cannot be met by editing the path's own clauses for the operation,
// for example because an inherited clause would still block the roles.
func (c *changer) checkAllowable(p path.Path, wanted *tree.Clause, rules ruleList) error {
	o := wanted.Operation
	for _, r := range rules.unmetBy(wanted.Sets, o, c.tx.Time) {
		switch {
		case r.at != p || r.Operation != o:
			return fault.Conflict.New("cannot allow the operation: %s on %s also requires %s", o, p, c.describeRule(r)).With("operation", r.Operation.String()).With("at", string(r.at))
		case wanted.Local && !r.Local:
			return fault.Conflict.New("%s cannot be given on %s alone: access clause %d also applies to the paths below it", o, p, r.Unique)
		}
	}
	if o != command.View && len(rules.forOperation(command.View).inForce(c.tx.Time)) == 0 {
		return fault.Conflict.New("cannot allow %s: it also requires View, and no access clause allows View on %s", o, p).With("operation", "View").With("at", string(p))
	}
	rules = rules.forOperation(o)
	if len(rules) > 0 && len(rules.inForce(c.tx.Time)) == 0 {
		return fault.Conflict.New("cannot add an access clause for %s on %s: its existing clauses have not started yet, and a new one would restrict them", o, p)
	}
	return nil
}

// widen rewrites the path's own clauses so that they also admit the wanted roles. It returns the header of
// the last clause that it changed, if any.
func (c *changer) widen(p path.Path, rules ruleList, wanted roleSets) (written tree.Header, err error) {
	for _, r := range rules {
		if r.at != p || wanted.meets(r.Sets) {
			continue
		}
		if err := c.mayAlterClause(r.Clause); err != nil {
			return written, err
		}
		chargeComparison(c.tx, len(r.Sets)*len(wanted)*len(wanted), slices.Concat(wanted, r.Sets))
		r.Sets = roleSets(r.Sets).or(wanted)
		written, err = c.storeClause(p, r.Clause)
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

func (c *changer) storeClause(p path.Path, clause tree.Clause) (tree.Header, error) {
	written, err := tree.PutClause(c.tx, p, clause, tree.AnyVersion)
	if err == nil {
		tree.NoteAnnotation(c.tx, tree.Annotated, p, tagClause, written.Unique)
	}
	return written, err
}

// limitsOfAllow returns a warning if the new permission might not apply at all times, or to all descendants
// of the path. Otherwise it returns "".
func (c *changer) limitsOfAllow(p path.Path, wanted *tree.Clause, rules, below ruleList) string {
	switch {
	case slices.ContainsFunc(rules, func(r rule) bool { return r.End != 0 || !r.InForce(c.tx.Time) }):
		return "the permission depends on clauses that start or expire later"
	case wanted.Local || tree.Find(c.tx, p).Kind == tree.Leaf:
		return ""
	case len(rules.inherited()) == 0:
		return "the permission applies to " + string(p) + " itself, and not to the paths below it"
	}
	for _, r := range below.unmetBy(wanted.Sets, wanted.Operation, c.tx.Time) {
		if c.caller().mayView(r.at) {
			return "clauses below still restrict some paths, such as " + string(r.at)
		}
	}
	return ""
}

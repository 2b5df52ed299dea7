package acl

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree/grants"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A default clause is an access rule that does not bind principals with a grant. Older clients do not know the
// is_default field, and must not clear it by accident when they edit a clause. They either overwrite the clause,
// which putClause handles, or remove it and write a new one in the same request, as an older `acl load` does. This
// file detects the second case.

// clauseKind identifies the clauses for one operation on one path.
type clauseKind struct {
	path      path.Path
	operation command.Operation
}

// replacement counts a request's changes to one clauseKind: the default and the strict (non-default) clauses
// that it removes, and the new clauses that it writes without setting is_default.
type replacement struct{ defaults, strict, written int }

// findReplacements counts the clauses that a request replaces. It runs before any change is applied, so that
// it does not matter whether a removal comes before or after the new clause.
func findReplacements(tx *command.Tx, changes []*pb.Change) map[clauseKind]replacement {
	if tx.Format < grants.Format || len(changes) < 2 {
		return nil
	}
	found := make(map[clauseKind]replacement)
	removed := make(map[path.Path]map[uint64]bool)
	for _, change := range changes {
		removal := change.GetUnannotate()
		if removal.GetTag() != tagClause {
			continue
		}
		p, _ := path.Parse(removal.Path)
		clause, ok := findClause(tx, p, removal.Unique)
		if !ok {
			continue // the removal is refused when it is applied
		}
		kind := clauseKind{p, clause.Operation}
		r := found[kind]
		if clause.Default {
			r.defaults++
		} else {
			r.strict++
		}
		found[kind] = r
		if removed[p] == nil {
			removed[p] = make(map[uint64]bool)
		}
		removed[p][removal.Unique] = true
	}
	for _, change := range changes {
		a := change.GetAnnotate().GetAnnotation()
		if len(found) == 0 || a.GetTag() != tagClause || a.GetClause() == nil || a.GetClause().IsDefault != nil {
			continue
		}
		p, _ := path.Parse(change.GetAnnotate().Path)
		o, _ := command.ParseOperation(a.GetClause().Operation)
		r, ok := found[clauseKind{p, o}]
		if !ok {
			continue
		}
		// Only count a new clause. A clause that overwrites another takes is_default from the old clause.
		if _, exists := findClause(tx, p, a.Unique); !exists || removed[p][a.Unique] {
			r.written++
			found[clauseKind{p, o}] = r
		}
	}
	return found
}

// inferIsDefault decides whether a new clause without is_default is a default. It is if the request removes
// only defaults of its clauseKind, and at least as many as it writes. In other cases where a default is
// removed, the clause becomes strict with a warning, or is refused if that could block a grant.
func (c *changer) inferIsDefault(p path.Path, o command.Operation) (bool, error) {
	r := c.replacements[clauseKind{p, o}]
	switch {
	case r.defaults == 0:
		return false, nil
	case r.strict == 0 && r.written <= r.defaults:
		return true, nil
	case hasGrantsAround(c.tx, p, o):
		return false, fault.Conflict.New("this change replaces a default clause for %s on %s, but does not say which of the new clauses are defaults: use a newer command line, or set is_default", o, p).With("path", string(p))
	}
	c.warn("the new clauses for " + o.String() + " on " + string(p) + " are not defaults, although one that they replace was")
	return false, nil
}

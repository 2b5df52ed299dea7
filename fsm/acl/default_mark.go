package acl

import (
	"acquired/fsm/command"
	"acquired/fsm/internal/permission"
	"acquired/fsm/path"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A program that does not know default marks must not remove them when it edits a clause. It either
// overwrites the clause, or removes it and writes another in the same request, as an older `acl load` does.

// clauseKind is the clauses of one operation on one path.
type clauseKind struct {
	path      path.Path
	operation command.Operation
}

// replacement counts the clauses of a kind that a request removes, and the new ones that it writes without
// saying whether they are defaults.
type replacement struct{ defaults, strict, written int }

// findReplacements looks at a request before any of its changes is made, because their order does not matter.
func findReplacements(tx *command.Tx, changes []*pb.Change) map[clauseKind]replacement {
	if tx.Format < permission.Format || len(changes) < 2 {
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
			continue // the change itself refuses that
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
		if _, exists := findClause(tx, p, a.Unique); !exists || removed[p][a.Unique] {
			r.written++
			found[clauseKind{p, o}] = r
		}
	}
	return found
}

// inheritsMark reports whether a new clause that does not say so is a default. If it is unclear which clause
// it replaces, it is not, and the request is refused where that could take access from a grant.
func (c *changer) inheritsMark(p path.Path, o command.Operation) (bool, error) {
	r := c.replacements[clauseKind{p, o}]
	switch {
	case r.defaults == 0:
		return false, nil
	case r.strict == 0 && r.written <= r.defaults:
		return true, nil
	case hasGrantsAround(c.tx, p, o):
		return false, fault.Conflict.New("this replaces a default clause for %s on %s, and does not say which of the new clauses are defaults: "+
			"use a newer command line, or set is_default", o, p).With("path", string(p))
	}
	c.warn("the new clauses for " + o.String() + " on " + string(p) + " are not defaults, although one that they replace was")
	return false, nil
}

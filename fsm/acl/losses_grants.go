package acl

import (
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/internal/permission"
	"acquired/fsm/path"
	"acquired/fsm/tree"
)

// This file keeps the guard against lockouts from visiting every grant. A person can have a million, and
// that must not keep anybody from taking her access away.

// manyGrants is how many grants of one subject in one top-level directory are reviewed one by one. Beyond
// that it is cheaper to review the whole directory, where only clauses and denials take administrators away.
const manyGrants = 4096

// grantsOf notes that a principal is about to be removed or to lose a role, with which its own grants may
// become useless.
func (l *losses) grantsOf(tx *command.Tx, p path.Path) {
	if permission.Grants.Empty(tx) {
		return
	}
	for _, at := range l.grantedPaths(tx, tree.RefTo(tx, p).Born) {
		l.clause(at, command.Admin)
	}
}

// grantedPaths returns paths that cover those on which a subject has a grant of Admin or View.
func (l *losses) grantedPaths(tx *command.Tx, subject uint64) (paths []path.Path) {
	var from permission.Key
	for {
		few, crowded := l.grantedPathsFrom(tx, subject, from)
		paths = append(paths, few...)
		if crowded == "" {
			return paths
		}
		l.crowded = append(l.crowded, crowded)
		paths = append(paths, crowded)
		_, end := permission.RangeBelow(crowded)
		from = permission.Key(end)
	}
}

// grantedPathsFrom stops at the first top-level directory in which the subject has over manyGrants. It returns
// that directory, and the paths before it.
func (l *losses) grantedPathsFrom(tx *command.Tx, subject uint64, from permission.Key) (paths []path.Path, crowded path.Path) {
	var directory path.Path
	var grantsThere, pathsBefore int
	for grant := range permission.Grants.NamingFrom(tx, subject, from) {
		if top := stepTowards(path.Root, grant.At.Path); top != directory {
			directory, grantsThere, pathsBefore = top, 0, len(paths)
		}
		grantsThere++
		if grantsThere > manyGrants && !l.needsEveryGrant {
			return paths[:pathsBefore], directory
		}
		if grant.Has(tx.Time, command.View, command.Admin) {
			paths = append(paths, grant.At.Path)
		}
	}
	return paths, ""
}

func (l *losses) isCrowded(p path.Path) bool {
	return slices.Contains(l.crowded, stepTowards(path.Root, p))
}

// stepTowards returns the child of a directory that leads to p, or the directory if that is p.
func stepTowards(directory, p path.Path) path.Path {
	for p != directory && p.Parent() != directory {
		p = p.Parent()
	}
	return p
}

// grantedToLosers returns the paths on which those who lost a role may have had Admin or View as part of a group.
func (s *survey) grantedToLosers() (paths []path.Path) {
	if permission.Grants.Empty(s.tx) {
		return nil
	}
	paths = s.lost.grantedPaths(s.tx, permission.Everyone.Born)
	for _, role := range s.lost.roles {
		if n := tree.Find(s.tx, role); n != nil {
			paths = append(paths, s.lost.grantedPaths(s.tx, n.Born)...)
		}
	}
	return paths
}

// reviewGrantsBelow reviews the descendants of a directory that have grants. It skips those below a child
// with clauses, whose own review decides whether they need one.
func (s *survey) reviewGrantsBelow(directory path.Path) {
	from, end := permission.RangeBelow(directory)
	for {
		p := permission.Grants.FirstPath(s.tx, from, end)
		if p == "" {
			return
		}
		child := stepTowards(directory, p)
		if child != p && s.lost.origin(child) != "" && len(tree.Clauses(s.tx, child)) > 0 {
			_, from = permission.RangeBelow(child)
			continue
		}
		if !s.granted[p] {
			s.granted[p] = true
			s.review(p)
		}
		from = permission.After(p)
	}
}

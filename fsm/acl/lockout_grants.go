package acl

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
)

// This file lets the lockout guard avoid visiting every grant. A principal can have a million grants, and
// it must still be possible to remove its access.

// manyGrants is the maximum number of a subject's grants in one top-level directory that are reviewed one by
// one. A directory with more is "crowded", and is cheaper to review as a whole. That review can usually skip
// the grants, because only clauses and denials remove access.
const manyGrants = 4096

// noteGrantsOf marks the paths of a principal's own grants as changed. The principal is about to be removed
// or to lose a role, and a grant has no effect unless its holder satisfies the non-default clauses.
func (g *lockoutGuard) noteGrantsOf(tx *command.Tx, p path.Path) {
	if grants.Grants.Empty(tx) {
		return
	}
	for _, at := range g.grantedPaths(tx, tree.RefTo(tx, p).NodeID) {
		g.noteRuleChange(at, command.Admin)
	}
}

// grantedPaths returns the paths on which a subject (a principal, a role or everyone) has a grant of Admin or
// View. A crowded directory is returned instead of the paths in it, and is added to g.crowded.
func (g *lockoutGuard) grantedPaths(tx *command.Tx, subjectID uint64) (paths []path.Path) {
	var from grants.Key
	for {
		uncrowded, crowded := g.grantedPathsFrom(tx, subjectID, from)
		paths = append(paths, uncrowded...)
		if crowded == "" {
			return paths
		}
		g.crowded = append(g.crowded, crowded)
		paths = append(paths, crowded)
		_, end := grants.RangeBelow(crowded)
		from = grants.Key(end)
	}
}

// grantedPathsFrom scans a subject's grants from a key, up to the first crowded directory. It returns the
// paths before that directory, and the directory, which is "" if the scan reached the end.
func (g *lockoutGuard) grantedPathsFrom(tx *command.Tx, subjectID uint64, from grants.Key) (paths []path.Path, crowded path.Path) {
	var directory path.Path
	var grantsInDirectory, pathsBefore int
	for grant := range grants.Grants.NamingFrom(tx, subjectID, from) {
		if top := stepTowards(path.Root, grant.At.Path); top != directory {
			directory = top
			grantsInDirectory = 0
			pathsBefore = len(paths)
		}
		grantsInDirectory++
		if grantsInDirectory > manyGrants && !g.needsEveryGrant {
			return paths[:pathsBefore], directory
		}
		if grant.Has(tx.Time, command.View, command.Admin) {
			paths = append(paths, grant.At.Path)
		}
	}
	return paths, ""
}

// isCrowded reports whether p is at or below a crowded directory.
func (g *lockoutGuard) isCrowded(p path.Path) bool {
	return slices.Contains(g.crowded, stepTowards(path.Root, p))
}

// stepTowards returns the child of a directory that leads to p: for "/a" and "/a/b/c", it returns "/a/b". If
// p is the directory itself, it returns p.
func stepTowards(directory, p path.Path) path.Path {
	for p != directory && p.Parent() != directory {
		p = p.Parent()
	}
	return p
}

// grantedToAffectedGroups returns the paths on which Admin or View is granted to everyone or to an affected
// role. Crowded directories are treated as in grantedPaths.
func (s *orphanSearch) grantedToAffectedGroups() (paths []path.Path) {
	if grants.Grants.Empty(s.tx) {
		return nil
	}
	paths = s.guard.grantedPaths(s.tx, grants.Everyone.NodeID)
	for _, role := range s.guard.affectedRoles {
		if n := tree.Find(s.tx, role); n != nil {
			paths = append(paths, s.guard.grantedPaths(s.tx, n.NodeID)...)
		}
	}
	return paths
}

// reviewGrantsBelow reviews a directory's descendants that have grants. It does not descend into a child that
// has clauses and existed before the command: that child is reviewed separately, which covers the grants
// below it if necessary.
func (s *orphanSearch) reviewGrantsBelow(directory path.Path) {
	from, end := grants.RangeBelow(directory)
	for {
		p := grants.Grants.FirstPath(s.tx, from, end)
		if p == "" {
			return
		}
		child := stepTowards(directory, p)
		if child != p && s.guard.oldPath(child) != "" && len(tree.Clauses(s.tx, child)) > 0 {
			_, from = grants.RangeBelow(child)
			continue
		}
		if !s.reviewedGrants[p] {
			s.reviewedGrants[p] = true
			s.review(p)
		}
		from = grants.After(p)
	}
}

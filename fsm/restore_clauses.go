package fsm

import (
	"fmt"
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/drive"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// revertedClauses lists the paths whose clauses a restore changes. It does not judge whether a change widens access,
// which depends on the other clauses, on grants and on who holds the roles.
func revertedClauses(r *command.Restore, restored kv.Reader) (list accessList) {
	now := r.Record.Time
	nameInCluster := func(role path.Path) path.Path { return locateName(restored, r.Cluster, role) }
	sameName := func(role path.Path) path.Path { return role }
	for _, p := range pathsWithClauses(r.Cluster, restored) {
		current := locateName(restored, r.Cluster, p)
		stays := tree.Find(restored, p) != nil || drive.BecomesFolder(r.Cluster, restored, current)
		if !stays || tree.Find(r.Cluster, current) == nil { // the path itself goes or comes back
			continue
		}
		before := clauseTerms(tree.Clauses(r.Cluster, current), now, sameName)
		after := clauseTerms(tree.Clauses(restored, p), now, nameInCluster)
		if operations := differingOperations(before, after); len(operations) > 0 {
			list.add(&pb.RestoredAccess{Path: string(p), What: "the clauses for " + strings.Join(operations, ", ")}, true)
		}
	}
	return list
}

// pathsWithClauses returns the sorted paths that have their own clauses in either state, by their restored names.
func pathsWithClauses(cluster, restored kv.Reader) []path.Path {
	paths := []path.Path{path.Root}
	for p := range tree.ClausesBelow(restored, path.Root) {
		paths = append(paths, tree.HasClausesOf(p))
	}
	for p := range tree.ClausesBelow(cluster, path.Root) {
		paths = append(paths, locateName(cluster, restored, tree.HasClausesOf(p)))
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// clauseTerm is all that decides what a clause allows. A clause that was removed and added again has the same term.
type clauseTerm struct {
	operation        command.Operation
	start, end       int64
	local, isDefault bool
	// sets has the sorted sets of roles, as text.
	sets string
}

// clauseTerms returns the terms of the unexpired clauses. rename gives the name under which to compare a role.
func clauseTerms(clauses []tree.Clause, now int64, rename func(path.Path) path.Path) (terms []clauseTerm) {
	for _, c := range clauses {
		if c.Ended(now) {
			continue
		}
		var sets []string
		for _, set := range c.Sets {
			var roles []path.Path
			for _, role := range set {
				roles = append(roles, rename(role))
			}
			slices.Sort(roles)
			sets = append(sets, fmt.Sprint(roles))
		}
		slices.Sort(sets)
		terms = append(terms, clauseTerm{c.Operation, max(c.Start, now), c.End, c.Local, c.Default, strings.Join(sets, " ")})
	}
	return terms
}

// differingOperations returns the sorted operations of the terms that only one of the lists has.
func differingOperations(before, after []clauseTerm) (operations []string) {
	for _, term := range slices.Concat(before, after) {
		if !slices.Contains(before, term) || !slices.Contains(after, term) {
			operations = append(operations, term.operation.String())
		}
	}
	slices.Sort(operations)
	return slices.Compact(operations)
}

package acl

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// changeScope describes the parts of the tree in which simulated changes can affect access, so that a
// comparison can skip the rest. Each list holds the sorted roots of subtrees that do not overlap.
type changeScope struct {
	// clauses are the subtrees in which different clauses may apply.
	clauses []path.Path
	// roles are the subtrees in which principals may hold different roles.
	roles []path.Path
	// changesNodes is set if nodes were created, removed or moved. Both lists above cover those nodes.
	changesNodes bool
	// permissions are the subtrees in which different grants or denials may apply.
	permissions []path.Path
	// subjects are the subtrees of the principals to whom those grants or denials may apply.
	subjects []path.Path
	// movedFrom and movedTo are the old and new root of a moved subtree. Only scopeOfMove sets them.
	movedFrom, movedTo path.Path
}

// scopeOfChanges returns the scope of changes that have been applied successfully, given the states
// before and after them.
func scopeOfChanges(before, after kv.Reader, changes []*pb.Change) (s changeScope) {
	for _, change := range changes {
		switch change := change.Change.(type) {
		case *pb.Change_Create:
			s.addNode(firstMissing(before, mustParsePath(change.Create.Path)))
		case *pb.Change_Remove:
			s.addNode(mustParsePath(change.Remove.Path))
		case *pb.Change_Move:
			from := mustParsePath(change.Move.Path)
			to, _ := destination(from, change.Move)
			s.addNode(from)
			s.addNode(to)
		case *pb.Change_Grant:
			s.addPermission(after, change.Grant)
		case *pb.Change_Revoke:
			s.addPermission(after, change.Revoke)
		case *pb.Change_Deny:
			s.addPermission(after, change.Deny)
		case *pb.Change_Annotate:
			s.addAnnotation(mustParsePath(change.Annotate.Path), change.Annotate.Annotation.Tag)
		case *pb.Change_Unannotate:
			s.addAnnotation(mustParsePath(change.Unannotate.Path), change.Unannotate.Tag)
		}
	}
	s.clauses = subtreeRoots(s.clauses)
	s.roles = subtreeRoots(s.roles)
	s.permissions = subtreeRoots(s.permissions)
	s.subjects = subtreeRoots(s.subjects)
	return s
}

// scopeOfMove returns the scope of a single move below /data. Each moved node is compared with itself at
// its old path, whereas scopeOfChanges treats a move as a removal and a creation.
func scopeOfMove(move *pb.MoveNode) changeScope {
	from := mustParsePath(move.Path)
	to, _ := destination(from, move)
	return changeScope{clauses: []path.Path{to}, movedFrom: from, movedTo: to}
}

// scopeOfWrites derives the scope from the writes of a transaction. The transaction must have changed
// nothing in the tree except the roles of principals.
func scopeOfWrites(tx *command.Tx) (s changeScope) {
	before, after := facts.Changed(tx.Tx, 0)
	for _, object := range slices.Concat(before.Objects, after.Objects) {
		if canHoldRoles(object.Node.Path) {
			s.roles = append(s.roles, object.Node.Path)
		}
	}
	s.roles = subtreeRoots(s.roles)
	return s
}

// formerPath returns the path that a node in the moved subtree had before. Without a move, it returns p.
func (s *changeScope) formerPath(p path.Path) path.Path {
	if s.movedTo == "" {
		return p
	}
	return s.movedFrom + p[len(s.movedTo):]
}

// addNode adds a subtree that was created or removed, or either end of a move.
func (s *changeScope) addNode(p path.Path) {
	s.changesNodes = true
	s.clauses = append(s.clauses, p)
	s.roles = append(s.roles, p)
}

// addAnnotation adds the path of a changed annotation, if that is a clause or an applied role.
func (s *changeScope) addAnnotation(p path.Path, tag string) {
	switch tag {
	case tagClause, tagAllow:
		s.clauses = append(s.clauses, p)
	case tagRole:
		s.roles = append(s.roles, p)
	}
}

// addPermission adds the path of a changed grant or denial, and the principals that it may apply to.
func (s *changeScope) addPermission(r kv.Reader, req permissionRequest) {
	s.permissions = append(s.permissions, mustParsePath(req.GetPath()))
	for _, name := range req.GetTo() {
		if name == everyone || isStandIn(name) {
			s.subjects = append(s.subjects, tree.Users, tree.Workloads)
			continue
		}
		to := mustParsePath(name)
		if tree.IsProject(to) {
			to = memberRoleOf(to)
		}
		if canHoldRoles(to) {
			s.subjects = append(s.subjects, to)
		}
		for holder := range identity.AppliedTo(r, to) {
			if canHoldRoles(holder) {
				s.subjects = append(s.subjects, holder)
			}
		}
	}
}

// mustParsePath parses a path that has already been validated, and panics if it is invalid.
func mustParsePath(s string) path.Path {
	p, err := path.Parse(s)
	if err != nil {
		panic("acl: a change was made at what is no path: " + err.Error())
	}
	return p
}

// firstMissing returns the highest ancestor of p that does not exist, or p if all of them do.
func firstMissing(r kv.Reader, p path.Path) path.Path {
	for above := range p.Ancestors() {
		if tree.Find(r, above) == nil {
			return above
		}
	}
	return p
}

// subtreeRoots returns the paths in order, without duplicates and without those below another of them.
// It sorts its argument in place.
func subtreeRoots(paths []path.Path) (roots []path.Path) {
	slices.Sort(paths)
	for _, p := range paths {
		if !coveredBy(roots, p) {
			roots = append(roots, p)
		}
	}
	return roots
}

// coveredBy reports whether p is at or below one of the paths, which must be sorted.
func coveredBy(paths []path.Path, p path.Path) bool {
	for above := range p.Ancestors() {
		if _, found := slices.BinarySearch(paths, above); found {
			return true
		}
	}
	return false
}

// intersectSubtrees restricts subtrees, given by their sorted roots, to the subtree at under.
func intersectSubtrees(roots []path.Path, under path.Path) (restricted []path.Path) {
	if coveredBy(roots, under) {
		return []path.Path{under}
	}
	for _, root := range roots {
		if under.Covers(root) {
			restricted = append(restricted, root)
		}
	}
	return restricted
}

// comparedPath is a path that exists before the changes, after them, or both.
type comparedPath struct {
	path                      path.Path
	existsBefore, existsAfter bool
}

// listBothStates calls listSubtrees for two states, and merges the results in order. after may be nil if
// it has the same nodes as before. ok is false if either state exceeds the limit.
func listBothStates(before, after kv.Reader, roots []path.Path, include func(*tree.Node) bool, limit int) (merged []comparedPath, ok bool) {
	oldPaths, ok := listSubtrees(before, roots, include, limit)
	if !ok {
		return nil, false
	}
	newPaths := oldPaths
	if after != nil {
		newPaths, ok = listSubtrees(after, roots, include, limit)
		if !ok {
			return nil, false
		}
	}
	for len(oldPaths) > 0 || len(newPaths) > 0 {
		var next comparedPath
		switch {
		case len(newPaths) == 0 || (len(oldPaths) > 0 && oldPaths[0] < newPaths[0]):
			next = comparedPath{path: oldPaths[0], existsBefore: true}
		case len(oldPaths) == 0 || newPaths[0] < oldPaths[0]:
			next = comparedPath{path: newPaths[0], existsAfter: true}
		default:
			next = comparedPath{path: oldPaths[0], existsBefore: true, existsAfter: true}
		}
		if next.existsBefore {
			oldPaths = oldPaths[1:]
		}
		if next.existsAfter {
			newPaths = newPaths[1:]
		}
		merged = append(merged, next)
	}
	return merged, true
}

// listSubtrees returns the sorted paths of the nodes in the given subtrees that pass the filter. ok is false
// if there are more than limit.
func listSubtrees(r kv.Reader, roots []path.Path, include func(*tree.Node) bool, limit int) (paths []path.Path, ok bool) {
	for _, root := range roots {
		for n := range tree.Subtree(r, root, "") {
			if !include(n) {
				continue
			}
			if len(paths) == limit {
				return nil, false
			}
			paths = append(paths, n.Path)
		}
	}
	// Subtrees can interleave even if their roots are sorted: "/a-b" is between "/a" and "/a/b".
	if !slices.IsSorted(paths) {
		slices.Sort(paths)
	}
	return paths, true
}

// changedRoles returns the roles that a principal holds in only one of the two states.
func changedRoles(before, after kv.Reader, principal path.Path, now int64) (roles []path.Path) {
	oldRoles := identity.HeldRoles(before, principal, now)
	newRoles := identity.HeldRoles(after, principal, now)
	for _, role := range slices.Concat(oldRoles, newRoles) {
		if slices.Contains(oldRoles, role) != slices.Contains(newRoles, role) {
			roles = append(roles, role)
		}
	}
	return roles
}

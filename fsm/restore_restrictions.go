package fsm

import (
	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/drive"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	pb "acquired/proto/acquired/v1"
)

// undoneRestrictions lists how a restore can give access back without changing any role, grant, denial or clause.
func undoneRestrictions(r *command.Restore, restored kv.Reader) (list accessList) {
	for n := range tree.Subtree(restored, path.Root, "") {
		current := locateNode(restored, r.Cluster, tree.Ref{Path: n.Path, NodeID: n.NodeID})
		if current == "" {
			continue
		}
		node := comparedNode{cluster: r.Cluster, restored: restored, current: current, saved: n.Path, now: r.Record.Time}
		node.addLostSettings(&list)
		if node.wasMoved() && node.parent().hasOtherRules() {
			list.add(describeMove(string(n.Path), current.Parent()), true)
		}
	}
	for n := range tree.Subtree(r.Cluster, tree.Drives, "") {
		if drive.BecomesFolder(r.Cluster, restored, n.Path) {
			comparedNode{cluster: r.Cluster, restored: restored, current: n.Path, saved: n.Path, now: r.Record.Time}.addLostSettings(&list)
		}
	}
	for moved := range drive.MovedItems(r.Cluster, restored) {
		drives := comparedNode{cluster: r.Cluster, restored: restored, current: moved.CurrentDrive, saved: moved.Drive, now: r.Record.Time}
		if drives.hasOtherRules() {
			list.add(describeMove(moved.Path, moved.CurrentDrive), true)
		}
	}
	for link := range drive.RepublishedLinks(r, restored) {
		list.add(link, true)
	}
	for _, service := range project.ServicesWithRevertedActions(r.Cluster, restored) {
		list.add(&pb.RestoredAccess{Path: string(tree.Projects), What: "the actions of " + service, Note: "had been changed"}, true)
	}
	return list
}

func describeMove(at string, to path.Path) *pb.RestoredAccess {
	return &pb.RestoredAccess{Path: at, What: "the rules that it inherits", Note: "had been moved to " + string(to)}
}

// comparedNode is a place in the tree, which has the path current in the cluster and saved in the restored state.
type comparedNode struct {
	cluster, restored kv.Reader
	current, saved    path.Path
	now               int64
}

// parent returns the node's parents, which are different nodes if it was moved.
func (n comparedNode) parent() comparedNode {
	n.current, n.saved = n.current.Parent(), n.saved.Parent()
	return n
}

// wasMoved reports whether the node has another parent in the cluster. Renaming the node or an ancestor is no move.
func (n comparedNode) wasMoved() bool {
	return n.saved != path.Root && locateName(n.restored, n.cluster, n.saved.Parent()) != n.current.Parent()
}

// addLostSettings adds the node's own settings that were stricter in the cluster.
func (n comparedNode) addLostSettings(list *accessList) {
	add := func(what, note string) {
		list.add(&pb.RestoredAccess{Path: string(n.saved), What: what, Note: note}, true)
	}
	if tree.TwoPeople(n.cluster, n.current, n.now) == n.current && tree.TwoPeople(n.restored, n.saved, n.now) == "" {
		add("the two-person rule", "had been added")
	}
	hasLevels := project.HasOwnLevels(n.cluster, n.current) || project.HasOwnLevels(n.restored, n.saved)
	if hasLevels && project.LoosensLevels(n.cluster, n.restored, n.current, n.saved, n.now) {
		add("the security levels", "had been made stricter")
	}
	if n.isUnarchived() && !n.parent().isUnarchived() {
		add("the archiving", "is undone")
	}
	if tree.Data.Covers(n.saved) && bucket.WidensPlacement(n.cluster, n.restored, n.current, n.saved) {
		add("the place in its store", "had been narrowed, changed or removed")
	}
	if !identity.IsPrincipalPath(n.saved) {
		return
	}
	if name := identity.UnixName(n.restored, n.saved); name != "" && name != identity.UnixName(n.cluster, n.current) {
		add("the Unix name "+name, "had been changed or removed")
	}
}

func (n comparedNode) isUnarchived() bool {
	return project.IsArchived(n.cluster, n.current) && !project.IsArchived(n.restored, n.saved)
}

// hasOtherRules reports whether different rules apply at the two paths. Like revertedClauses, it does not judge which
// allow more.
func (n comparedNode) hasOtherRules() bool {
	before, hadMore := unsharedRules(n.cluster, n.restored, n.current, n.saved, n.now)
	after, hasMore := unsharedRules(n.restored, n.cluster, n.saved, n.current, n.now)
	if hadMore || hasMore {
		return true
	}
	// The drives of a project start with the same clauses.
	nameInCluster := func(role path.Path) path.Path { return locateName(n.restored, n.cluster, role) }
	sameName := func(role path.Path) path.Path { return role }
	return len(differingOperations(clauseTerms(before, n.now, sameName), clauseTerms(after, n.now, nameInCluster))) > 0
}

// unsharedRules returns the clauses of the nodes at or above p in a state that are not at or above otherPath in the
// other state. hasMore is set if those nodes have grants, denials, two-person rules or security levels.
func unsharedRules(state, other kv.Reader, p, otherPath path.Path, now int64) (clauses []tree.Clause, hasMore bool) {
	for above := range p.Ancestors() {
		if same := locateNode(state, other, tree.RefTo(state, above)); same != "" && same.Covers(otherPath) {
			continue
		}
		clauses = append(clauses, tree.Clauses(state, above)...)
		if grants.IsMarked(state, above) || tree.TwoPeople(state, above, now) == above || project.HasOwnLevels(state, above) {
			hasMore = true
		}
	}
	return clauses, hasMore
}

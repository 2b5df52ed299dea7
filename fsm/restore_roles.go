package fsm

import (
	"slices"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// revivedRoles lists the roles and project memberships that a restore gives back or extends.
func revivedRoles(r *command.Restore, restored kv.Reader) (list accessList) {
	for _, top := range []path.Path{tree.Users, tree.Workloads} {
		for holder := range tree.Subtree(restored, top, "") {
			addRevivedRoles(&list, r, restored, holder)
		}
	}
	return list
}

// addRevivedRoles adds those of one principal, or of a directory of principals.
func addRevivedRoles(list *accessList, r *command.Restore, restored kv.Reader, holder *tree.Node) {
	savedRoles := identity.Applied(restored, holder.Path)
	if len(savedRoles) == 0 || !r.Knew(holder.Created) {
		return
	}
	var currentRoles []identity.AppliedRole
	current := locateNode(restored, r.Cluster, tree.Ref{Path: holder.Path, NodeID: holder.NodeID})
	if current != "" {
		currentRoles = identity.Applied(r.Cluster, current)
	} else if identity.Disabled(restored, holder.Path) { // a removed principal comes back without access
		return
	}
	now := r.Record.Time
	for _, saved := range savedRoles {
		if saved.Ended(now) {
			continue
		}
		role := locateName(restored, r.Cluster, saved.Role)
		i := slices.IndexFunc(currentRoles, func(a identity.AppliedRole) bool { return a.Role == role && !a.Ended(now) })
		item := describeRole(holder.Path, saved.Role)
		if i < 0 {
			list.add(item, true)
			continue
		}
		currentEnd, savedEnd := endOfRole(r.Cluster, current, currentRoles[i]), endOfRole(restored, holder.Path, saved)
		switch {
		case currentEnd != 0 && (savedEnd == 0 || savedEnd > currentEnd):
			item.Command, item.Note = nil, "was to end at "+calendar.Format(currentEnd)
			if isMembership(saved.Role) {
				item.Command = []string{"project", "member", "change", string(tree.ProjectOf(saved.Role)), string(holder.Path), "--end", calendar.Format(currentEnd)}
			}
		case currentRoles[i].Start > max(saved.Start, now):
			item.Command, item.Note = nil, "was to start at "+calendar.Format(currentRoles[i].Start)
		default:
			continue
		}
		list.add(item, true)
	}
}

func isMembership(role path.Path) bool {
	return tree.ProjectRoles.Covers(role) && role.Base() == tree.MemberRole
}

// endOfRole returns when a holder loses a role, or 0 for never. A project keeps the end of a membership itself.
func endOfRole(r kv.Reader, holder path.Path, applied identity.AppliedRole) int64 {
	if !isMembership(applied.Role) {
		return applied.End
	}
	end := project.MembershipEnd(r, holder, tree.ProjectOf(applied.Role))
	if end == 0 || applied.End != 0 && applied.End < end {
		return applied.End
	}
	return end
}

// describeRole names a holder's role, with the command that takes it away.
func describeRole(holder, role path.Path) *pb.RestoredAccess {
	item := &pb.RestoredAccess{Path: string(holder), What: "the role " + string(role)}
	switch {
	case !tree.ProjectRoles.Covers(role):
		item.Command = []string{"role", "revoke", string(role), string(holder)}
	case role.Base() == tree.MemberRole:
		projectPath := string(tree.ProjectOf(role))
		item.What = "member of " + projectPath
		item.Command = []string{"project", "member", "rm", projectPath, string(holder)}
	default:
		item.Note = "change it with the project commands"
	}
	return item
}

// locateName returns the path that the node at p in the state from has in the state to. If that state lacks the node, it
// returns p, because roles and clauses apply to whatever has the name.
func locateName(from, to kv.Reader, p path.Path) path.Path {
	if located := locateNode(from, to, tree.RefTo(from, p)); located != "" {
		return located
	}
	return p
}

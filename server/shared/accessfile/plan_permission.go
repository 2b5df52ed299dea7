package accessfile

import (
	"maps"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file plans grants and denials. A grant gives an operation on a node to a subject, such as a user or a role, and
// a denial refuses it. Clauses are the access rules of a node, and can limit what a grant gives.

// permissionPlan has the changes of grants and denials. Their order matters to a load in several parts:
//
//   - A denial is added as soon as its node and its subject exist, before anything could let that subject in.
//   - A grant is added with its node's clauses, or after all clauses if later ones could limit it.
//   - Grants and denials are removed at the end, when everything that replaces them is there.
type permissionPlan struct {
	denyFirst []*pb.Change
	// denyAfter has the denials that wait for a node to be created.
	denyAfter map[path.Path][]*pb.Change
	// grants has the grants that have not been emitted yet, by node.
	grants map[path.Path][]*pb.Change
	// limitedLater has the nodes whose grants wait for the clauses of other nodes.
	limitedLater map[path.Path]bool
	last         []*pb.Change

	keptDenials, skippedDenials, liftedDenials, revokedGrants examples
}

// comparePermissions plans all grants and denials. nodes are in the order in which they are planned.
func (p *planner) comparePermissions(nodes []*Node, c Cluster) error {
	existing, err := permissionsByPath(c.Permissions)
	if err != nil {
		return err
	}
	plan := &p.permissions
	plan.denyAfter, plan.grants = map[path.Path][]*pb.Change{}, map[path.Path][]*pb.Change{}
	var ownDenials []*pb.Change
	for _, n := range nodes {
		missing, surplus, err := p.comparePermissionsAt(n, existing[n.Path], c.Now)
		if err != nil {
			return err
		}
		if existing[n.Path] != nil {
			existing[n.Path] = surplus
		}
		grants, denials := splitPermissions(missing)
		for _, group := range groupPermissions(grants) {
			plan.grants[n.Path] = append(plan.grants[n.Path], group.change(n.Path, false))
		}
		for _, group := range groupPermissions(denials) {
			if change := group.change(n.Path, false); group[0].to == c.Caller {
				ownDenials = append(ownDenials, change)
			} else if !p.postponeDenial(change) {
				plan.denyFirst = append(plan.denyFirst, change)
			}
		}
	}
	if p.mode == Replace {
		if err := p.removePermissions(existing); err != nil {
			return err
		}
	}
	slices.Reverse(ownDenials) // deepest first: a denial on a directory could block the caller's changes below it
	plan.last = append(plan.last, ownDenials...)
	if len(plan.grants) > 0 {
		plan.limitedLater = p.aboveNewClauses(nodes)
	}
	return nil
}

func splitPermissions(all []permission) (grants, denials []permission) {
	for _, one := range all {
		if one.denied {
			denials = append(denials, one)
		} else {
			grants = append(grants, one)
		}
	}
	return grants, denials
}

// comparePermissionsAt compares a node of the file with the permissions that it has in the cluster. missing are the
// permissions that must be written, and surplus are the cluster's permissions that the file lacks.
func (p *planner) comparePermissionsAt(n *Node, have []permission, now int64) (missing, surplus []permission, err error) {
	wanted, err := n.wantedPermissions()
	if err != nil {
		return nil, nil, err
	}
	if n.omitsGrants() {
		p.note(n.Path, "an older command line dumped it without its grants: none is restored or revoked")
	}
	if len(wanted) > 0 && p.isLeftOut(n.Path) {
		return nil, nil, nil // planNode adds a note for the node
	}
	there := make(map[permissionKey]permission, len(have))
	for _, one := range have {
		there[one.permissionKey] = one
	}
	isWanted := make(map[permissionKey]bool, len(wanted))
	for _, want := range wanted {
		was, exists := there[want.permissionKey]
		switch {
		// The permission is a duplicate, or the cluster has it already and its subject stays.
		case isWanted[want.permissionKey], exists && was == want && !p.gone[want.to]:
			isWanted[want.permissionKey] = true
			continue
		case want.end != 0 && want.end <= now:
			p.note(n.Path, "the "+want.text()+" is left out: it has expired")
			continue
		case want.to != Everyone && p.isLeftOut(want.to):
			p.note(n.Path, "the "+want.text()+" is left out: load the file again with --merge once its subject exists")
			if want.denied {
				p.permissions.skippedDenials.add(n.Path, want.text())
			}
			continue
		case exists && p.mode != Replace:
			return nil, nil, fault.Conflict.New("%s: conflicting entries: the file has the %s, but the cluster has the %s", n.Path, want.text(), was.text()).With("path", string(n.Path))
		case exists:
			p.addDifference(false, n.Path, was.text())
		}
		if err := p.checkSubject(n.Path, want); err != nil {
			return nil, nil, err
		}
		isWanted[want.permissionKey] = true
		missing = append(missing, want)
		p.addDifference(true, n.Path, want.text())
	}
	stays := func(one permission) bool { return isWanted[one.permissionKey] || !one.denied && n.omitsGrants() }
	return missing, slices.DeleteFunc(have, stays), nil
}

// isLeftOut reports whether a path is missing from the cluster, and only a domain or an identity source can create it.
func (p *planner) isLeftOut(at path.Path) bool {
	if p.have[at] != nil {
		return false
	}
	for above := range at.Ancestors() {
		n := p.want[above]
		if n != nil && p.have[above] == nil && (n.Kind == Account || n.Kind == Kept || n.Source != "") {
			return true
		}
	}
	return tree.ProjectRoles.Covers(at)
}

// checkSubject refuses a subject that will not exist, or is a directory.
func (p *planner) checkSubject(at path.Path, want permission) error {
	var kind Kind
	switch n, have := p.want[want.to], p.have[want.to]; {
	case want.to == Everyone:
		return nil
	case n != nil:
		kind = n.Kind
	case have == nil:
		return fault.NotFound.New("%s: the %s names a subject that is neither in the file nor in the cluster", at, want.text()).With("path", string(want.to))
	case p.gone[want.to]:
		return fault.Conflict.New("%s: the %s names a subject that is not in the file, and that this load would remove", at, want.text()).With("path", string(want.to))
	default:
		kind = have.kind
	}
	// A subject must be a leaf, or a project role such as +member.
	if kind != Leaf && (kind != Kept || want.to.Base()[0] != '+') {
		return fault.Invalid.New("%s: the %s names a directory, which cannot be a subject", at, want.text()).With("path", string(at))
	}
	return nil
}

// removePermissions removes what the file lacks, from the nodes that it replaces.
func (p *planner) removePermissions(surplus map[path.Path][]permission) error {
	plan := &p.permissions
	var ofAdministrators []*pb.Change
	for _, at := range slices.Backward(slices.Sorted(maps.Keys(surplus))) {
		if !p.replacesRulesOf(at) {
			continue
		}
		removed, err := p.chooseRemovals(at, surplus[at])
		if err != nil {
			return err
		}
		grants, denials := splitPermissions(removed)
		for _, group := range slices.Concat(groupPermissions(grants), groupPermissions(denials)) {
			// The caller may need these grants for the other changes.
			mayBeNeeded := slices.ContainsFunc(group, func(one permission) bool {
				return !one.denied && (one.operation == command.Admin || one.operation == command.View)
			})
			if mayBeNeeded {
				ofAdministrators = append(ofAdministrators, group.change(at, true))
			} else {
				plan.last = append(plan.last, group.change(at, true))
			}
		}
	}
	plan.last = append(plan.last, ofAdministrators...)
	return nil
}

// replacesRulesOf reports whether Replace makes the permissions of an existing node match the file. The node must
// survive the load, and be either in the file, or below a node of the file and not managed by another domain.
func (p *planner) replacesRulesOf(at path.Path) bool {
	have := p.have[at]
	if have == nil || p.gone[at] {
		return false
	}
	return p.want[at] != nil || p.isBelowFile(at) && have.kind != Account && have.kind != Kept
}

// chooseRemovals records the differences for the permissions that a file lacks, and returns the permissions that must
// be removed explicitly.
func (p *planner) chooseRemovals(at path.Path, surplus []permission) (removed []permission, err error) {
	plan := &p.permissions
	for _, one := range surplus {
		switch {
		case p.gone[one.to]: // it is removed with its subject
			p.addDifference(false, at, one.text())
			continue
		case one.denied && !p.states.denials:
			plan.keptDenials.add(at, one.text())
			continue
		case one.isHidden():
			return nil, hiddenSubjectError(at)
		case one.denied:
			plan.liftedDenials.add(at, one.text())
		default:
			plan.revokedGrants.add(at, one.text())
		}
		p.addDifference(false, at, one.text())
		removed = append(removed, one)
	}
	return removed, nil
}

// exists reports whether a subject or a node exists after the changes so far.
func (p *planner) exists(at path.Path) bool { return at == Everyone || p.have[at] != nil || p.made[at] }

// postponeDenial makes a denial wait if its node or its subject is yet to be created, and reports whether it does.
func (p *planner) postponeDenial(change *pb.Change) bool {
	for _, needed := range []path.Path{path.Path(change.GetDeny().Path), path.Path(change.GetDeny().To[0])} {
		if !p.exists(needed) {
			p.permissions.denyAfter[needed] = append(p.permissions.denyAfter[needed], change)
			return true
		}
	}
	return false
}

// denialsAfterCreating returns the postponed denials that can be added once the node at a path has been created. A
// denial that still lacks another node is postponed again.
func (p *planner) denialsAfterCreating(at path.Path) []*pb.Change {
	return slices.DeleteFunc(p.permissions.denyAfter[at], p.postponeDenial)
}

// aboveNewClauses returns the paths above the nodes that get new clauses. The root's clauses are written
// last, so if it gets any, the result includes all nodes with grants.
func (p *planner) aboveNewClauses(nodes []*Node) map[path.Path]bool {
	above := make(map[path.Path]bool)
	for _, n := range nodes {
		if !p.getsClauses(n) {
			continue
		}
		for a := range n.Path.Ancestors() {
			above[a] = above[a] || a != n.Path
		}
		if n.Path == path.Root {
			for at := range p.permissions.grants {
				above[at] = above[at] || at != path.Root
			}
		}
	}
	return above
}

// getsClauses reports whether a node of the file has a clause that the cluster lacks.
func (p *planner) getsClauses(n *Node) bool {
	have := p.have[n.Path]
	return slices.ContainsFunc(n.Clauses, func(c Clause) bool {
		c.Unique = 0
		want := clauseItem(&c)
		return have == nil || indexOfSame(have.items, &want, p.states.defaults) < 0
	})
}

// grantsWith returns the grants to make atomically with a node's clauses.
func (p *planner) grantsWith(at path.Path) []*pb.Change {
	const most = 1000 // so that the node's changes fit into one request
	plan := &p.permissions
	// The grants are left to remainingGrants if later clauses could limit them, or if the node is a role or a principal
	// (stages 0 and 1).
	if len(plan.grants[at]) == 0 || plan.limitedLater[at] || stage(at) < 2 {
		return nil
	}
	count := min(len(plan.grants[at]), most)
	grants := plan.grants[at][:count]
	plan.grants[at] = plan.grants[at][count:]
	return grants
}

// remainingGrants returns the grants that grantsWith has not returned.
func (p *planner) remainingGrants(nodes []*Node) (grants []*pb.Change) {
	for _, n := range nodes {
		grants = append(grants, p.permissions.grants[n.Path]...)
	}
	return grants
}

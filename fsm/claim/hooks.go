package claim

import (
	"fmt"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Hooks place the initial claims of a new project, keep a project from being removed while principals have
// claims in it, and delete the quotas of removed projects and principals.
var Hooks = command.Hooks{CheckRemove: checkRemove, Remove: onRemove, CreateProject: placeInitialClaims}

// placeInitialClaims places the resources that a CreateProject request lists, as a single claim. Its id
// contains "#", which callers cannot use, so the claim lasts until the project is removed.
func placeInitialClaims(tx *command.Tx, req *pb.CreateProjectRequest) error {
	if len(req.Claims) == 0 {
		return nil
	}
	spec, err := parseClaimSpec(req.Path, "", req.Claims)
	if err != nil {
		return err
	}
	if err := checkMayManage(tx, spec.project, spec.resources()); err != nil {
		return err
	}
	c, err := spec.newClaim(tx)
	if err != nil {
		return err
	}
	c.placed = tx.Time
	placed, tightest, err := c.placeCopies(tx, []string{fmt.Sprintf("project#%d", c.nodeID)})
	if err == nil && len(placed) == 0 {
		return tightest.refuseSeveral(tx, &c, 1, 0)
	}
	return err
}

// checkRemove refuses to remove a project in which a principal has claims, or that has too many claims to
// release in one command.
func checkRemove(tx *command.Tx, p path.Path) error {
	if !tree.IsProject(p) {
		return nil
	}
	projectClaims := 0
	for c := range claimsByProject.Scan(tx, idKey(tree.Find(tx, p).NodeID), nil, false) {
		switch {
		case c.isOfHolding():
			return nil // the holding's domain refuses the removal, with better advice
		case c.principal != 0:
			return fault.Conflict.New("%s still has claims, such as %s: release them first", p, c.id).With("path", string(p)).With("id", c.id)
		case projectClaims == maxReleased:
			return fault.Conflict.New("%s has more than %d claims: release them first", p, maxReleased).With("path", string(p))
		}
		projectClaims++
	}
	return nil
}

// onRemove deletes the claims and quotas of a removed project, or the quotas of a removed principal. Records refer
// to both by NodeID, the unique id of the node.
func onRemove(tx *command.Tx, p path.Path) {
	switch n := tree.Find(tx, p); {
	case tree.IsProject(p):
		releaseProjectClaims(tx, n.NodeID)
		dropProjectLimits(tx, n.NodeID)
	case identity.IsPrincipal(n):
		dropPrincipalLimits(tx, n.NodeID)
	}
}

func releaseProjectClaims(tx *command.Tx, nodeID uint64) {
	for _, listed := range slices.Collect(claimsByProject.Scan(tx, idKey(nodeID), nil, false)) {
		if c, ok := claims.Get(tx, kv.StringKey(listed.id)); ok { // a nested claim may have ended with its outer claim
			endClaim(tx, &c)
		}
	}
}

func dropProjectLimits(tx *command.Tx, nodeID uint64) {
	for _, set := range slices.Collect(limitTable.Between(tx, limitKey{project: nodeID}, limitKey{project: nodeID + 1})) {
		dropLimits(tx, &set)
	}
}

func dropPrincipalLimits(tx *command.Tx, nodeID uint64) {
	for set := range limitsByPrincipal.Scan(tx, idKey(nodeID), nil, false) {
		i, _ := set.findPrincipal(nodeID)
		set.of = slices.Delete(slices.Clone(set.of), i, i+1)
		set.store(tx)
	}
}

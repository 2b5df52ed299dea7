package sourceapi

import (
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file implements "sync --adopt". A grant is a project membership or a role. When an LDAP directory adopts a
// grant that someone else gave, the user's groups decide from then on whether the user keeps the grant.

const (
	// maxAdoptPaths is how many paths one sync may name.
	maxAdoptPaths = 1000
)

// parseAdopt returns the projects, roles and users whose grants a sync is asked to adopt.
func parseAdopt(v *command.ReadView, names []string) (map[path.Path]bool, error) {
	if len(names) > maxAdoptPaths {
		return nil, fault.Invalid.New("too many paths for --adopt: %d given, and the limit is %d", len(names), maxAdoptPaths)
	}
	chosen := make(map[path.Path]bool)
	for _, name := range names {
		p, err := path.Parse(name)
		switch {
		case err != nil:
			return nil, fault.In("--adopt", err)
		case !tree.Projects.Covers(p) && !tree.Roles.Covers(p) && !tree.Users.Covers(p):
			return nil, fault.Invalid.New("--adopt %s must be a project, a role or a user", p)
		case tree.Find(v, p) == nil:
			return nil, command.NotFound(p)
		}
		chosen[p] = true
	}
	return chosen, nil
}

// mappedGrants returns the principal's projects and roles that a directory group maps to, no matter who granted them.
// It omits a grant if an ambiguous group name makes it unclear whether the user is in the group.
func (p *syncPlan) mappedGrants(principal path.Path, id string) (targets []string) {
	if principal == "" || p.unadmitted[id] {
		return nil
	}
	for _, of := range project.ProjectsOf(p.tx, principal) {
		targets = append(targets, string(of))
	}
	for _, role := range identity.Applied(p.tx, principal) {
		if !role.Ended(p.tx.Time) {
			targets = append(targets, string(role.Role))
		}
	}
	return slices.DeleteFunc(targets, func(target string) bool {
		hasGroup := p.mapped[target] || p.pinnedTargets[target]
		return !hasGroup || slices.Contains(p.doubtful[id], target)
	})
}

// grantsToAdopt returns the grants of an account that the administrator hands over.
func (p *syncPlan) grantsToAdopt(want *statev1.SourceUser) (targets []string) {
	if len(p.adopt) == 0 || want.Gone {
		return nil
	}
	principal := p.source.Principal(p.tx, want.Id)
	for _, target := range p.mappedGrants(principal, want.Id) {
		isChosen := p.isHandedOver(principal) || p.isHandedOver(path.Path(target))
		if isChosen && !p.hold.grants[target] {
			targets = append(targets, target)
		}
	}
	return targets
}

// isHandedOver reports whether --adopt names the path or one of its ancestors.
func (p *syncPlan) isHandedOver(at path.Path) bool {
	for above := range at.Ancestors() {
		if p.adopt[above] {
			return true
		}
	}
	return false
}

// noteKept reports the grants that a user keeps without being in the mapped group.
func (p *syncPlan) noteKept(principal path.Path, want *statev1.SourceUser) {
	if want.Gone || want.Locked || strings.HasSuffix(want.Name, asideSuffix) {
		return
	}
	for _, target := range p.mappedGrants(principal, want.Id) {
		if slices.Contains(want.Grants, target) {
			continue
		}
		p.res.KeptCount++
		if len(p.res.Kept) < maxListedChanges {
			p.res.Kept = append(p.res.Kept, &pb.SourceGrant{Principal: string(principal), Target: target})
		}
	}
}

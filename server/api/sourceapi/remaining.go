package sourceapi

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/core/path"
	"acquired/fsm/project"
	"acquired/fsm/source"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	membership "acquired/server/shared/frontend/person"
)

// This file writes the line of a sync's report that describes one user. If the user has left a project, the line also
// lists the access that the user still has, as far as the report's reader may see it.

// maxNamedGrants is how many remaining grants a report lists for a user who has left a project.
const maxNamedGrants = 5

// describeOutcome lists the changes to a user, the side effects of ended memberships, and the remaining access.
func (p *syncPlan) describeOutcome(o source.Outcome) string {
	changes := slices.Clone(o.Actions)
	var knownToSource []path.Path
	for _, effects := range o.Effects {
		if effects == nil {
			continue
		}
		for _, kept := range effects.KeptSubprojects {
			knownToSource = append(knownToSource, path.Path(kept))
		}
		ended := proto.CloneOf(effects)
		ended.KeptSubprojects = nil // the same sync may have ended them since
		if text := membership.DescribeEffects(ended); text != "" {
			changes = append(changes, text)
		}
	}
	// Each part is clipped separately, so that a long list of changes cannot push out the remaining access.
	parts := []string{clipText(strings.Join(changes, "; "))}
	if p.reader != nil && slices.ContainsFunc(o.Revoked, tree.IsProject) {
		parts = append(parts, clipText(p.remainingMemberships(o, knownToSource)), clipText(p.remainingGrants(o.Principal)))
	}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), "; ")
}

// remainingMemberships names the subprojects that the user is still in after leaving their parent, or returns "". The
// report's reader may be allowed to see more subprojects than the workload that the source acts as.
func (p *syncPlan) remainingMemberships(o source.Outcome, knownToSource []path.Path) string {
	names := acl.NamesFor(p.tx, p.reader, p.tx.Time).With(knownToSource)
	var kept []string
	for _, held := range project.ProjectsOf(p.tx, o.Principal) {
		if slices.ContainsFunc(o.Revoked, held.Under) && names.Known(held) {
			kept = append(kept, string(held))
		}
	}
	slices.Sort(kept)
	return membership.DescribeEffects(&pb.MembershipEffects{KeptSubprojects: kept})
}

// remainingGrants names the paths with a grant to the user, or returns "".
func (p *syncPlan) remainingGrants(principal path.Path) string {
	paths := acl.PathsGrantedTo(p.tx, p.reader, p.tx.Time, principal, maxNamedGrants+1)
	switch {
	case len(paths) == 0:
		return ""
	case len(paths) > maxNamedGrants:
		named := strings.Join(paths[:maxNamedGrants], ", ")
		return fmt.Sprintf("grants to the user stay, on %s and more (acquired permission list --to %s)", named, principal)
	}
	return "grants to the user stay, on " + strings.Join(paths, ", ")
}

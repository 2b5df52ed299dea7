package slurm

import (
	"slices"
	"strings"

	"acquired/fsm/command"
	"acquired/fsm/path"
	"acquired/fsm/usage/internal/funds"
	pb "acquired/proto/acquired/v1"
)

// noJobsTag is the annotation that keeps members of a project off a Slurm cluster. Its text is the name of the cluster
// or its resource, and then the principals, separated by spaces. A "*" stands for all clusters, or all members.
const noJobsTag = "slurm-no-jobs"

// applyNoJobs leaves out the members that such a text names, so that the connector blocks them.
func applyNoJobs(v *command.Reading, p *pb.RosterProject, text, cluster string, resource path.Path) {
	words := strings.Fields(text)
	if len(words) == 0 || words[0] != "*" && !strings.EqualFold(words[0], cluster) && !strings.EqualFold(words[0], resource.Base()) {
		return
	}
	principals := words[1:]
	if slices.Contains(principals, "*") && !isGrantedHere(v, p.Serial, resource) {
		p.Members, p.HiddenMembers = nil, 0
		p.Barred = "it has the annotation " + noJobsTag
	}
	slices.Sort(principals)
	p.Members = slices.DeleteFunc(p.Members, func(member string) bool {
		_, isNamed := slices.BinarySearch(principals, member)
		return isNamed
	})
}

// isGrantedHere reports whether an active allocation of a project names a resource for which none was imported.
func isGrantedHere(v *command.Reading, project uint64, resource path.Path) (isGranted bool) {
	for a := range funds.AllocationsOfProject(v, project) {
		if a.Cancelled || len(a.Resources) == 0 || !a.Covers(v, resource) {
			continue
		}
		if a.IsImported() {
			return false
		}
		isGranted = isGranted || a.Start <= v.Time && v.Time < a.End
	}
	return isGranted
}

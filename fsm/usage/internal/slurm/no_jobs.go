package slurm

import (
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
)

// noJobsTag is the annotation that keeps members of a project off a Slurm cluster. Its text is the cluster
// and then the principals, separated by spaces. A "*" stands for all clusters, or all members.
const noJobsTag = "slurm-no-jobs"

// applyNoJobs leaves out the members that such a text names, so that the connector blocks them.
func applyNoJobs(p *pb.RosterProject, text, cluster string) {
	words := strings.Fields(text)
	if len(words) == 0 || words[0] != "*" && !strings.EqualFold(words[0], cluster) {
		return
	}
	principals := words[1:]
	if slices.Contains(principals, "*") {
		p.Members, p.HiddenMembers = nil, 0
		p.Barred = "it has the annotation " + noJobsTag
	}
	slices.Sort(principals)
	p.Members = slices.DeleteFunc(p.Members, func(member string) bool {
		_, isNamed := slices.BinarySearch(principals, member)
		return isNamed
	})
}

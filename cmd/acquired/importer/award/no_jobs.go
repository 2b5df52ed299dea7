package award

import (
	"path"
	"slices"
	"strings"

	"acquired/cmd/acquired/importer/imported"
	"acquired/cmd/acquired/slurm/accountmap"
	pb "acquired/proto/acquired/v1"
)

// KeptOff returns the project's members, or imported.All, whom the connector blocks from a Slurm cluster.
// noJobs may list the cluster under its own name or that of its resource.
func KeptOff(noJobs imported.Lists, allocations []*pb.ProjectAllocation, accounts *accountmap.Map, cluster string) imported.Lists {
	resource := accounts.ResourceOf(cluster)
	principals := slices.Concat(noJobs[imported.All], noJobs[cluster], noJobs[strings.ToLower(path.Base(resource))])
	if isGrantedHere(allocations, resource) {
		principals = slices.DeleteFunc(principals, func(principal string) bool { return principal == imported.All })
	}
	return imported.Lists{imported.All: principals}
}

// isGrantedHere reports whether a resource has an active allocation that was granted by hand, and no imported
// one.
func isGrantedHere(allocations []*pb.ProjectAllocation, resource string) (isGranted bool) {
	for _, a := range allocations {
		if a.State == "cancelled" || len(a.Resources) == 0 || !ShareResource(a.Resources, []string{resource}) {
			continue
		}
		if !isByHand(a) {
			return false
		}
		isGranted = isGranted || a.State == "active"
	}
	return isGranted
}

package award

import (
	"path"
	"slices"
	"strings"

	"acquired/cmd/acquired/internal/accountmap"
	"acquired/cmd/acquired/internal/imported"
	pb "acquired/proto/acquired/v1"
)

// KeptOff returns the principals, or imported.All, whom the connector's roster leaves out of a project.
// The cluster can also be given by the name of its resource.
func KeptOff(noJobs imported.Lists, allocations []*pb.ProjectAllocation, accounts *accountmap.Map, cluster string) imported.Lists {
	resource := accounts.ResourceOf(cluster)
	principals := slices.Concat(noJobs[imported.All], noJobs[cluster], noJobs[strings.ToLower(path.Base(resource))])
	if isGrantedHere(allocations, resource) {
		principals = slices.DeleteFunc(principals, func(principal string) bool { return principal == imported.All })
	}
	return imported.Lists{imported.All: principals}
}

// isGrantedHere reports whether an active allocation names a resource for which none was imported.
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

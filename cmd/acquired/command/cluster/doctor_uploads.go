package cluster

import (
	"fmt"
	"maps"
	"slices"

	pb "acquired/proto/acquired/v1"
)

const (
	uploadStep   = "upload"
	uploadAdvice = "check that the node can create, read and delete objects in the store; see docs/connect/buckets.md#test-uploads"
)

// diagnoseUploads reports the failed test uploads, except in stores that already have a finding.
func diagnoseUploads(uploaded map[string][]nodeFolder, paused []*pb.PausedPart, hasFolderProblem map[string]bool) (found []finding) {
	for _, store := range slices.Sorted(maps.Keys(uploaded)) {
		isPaused := slices.ContainsFunc(paused, func(part *pb.PausedPart) bool { return part.Kind == "store" && part.Name == store })
		if isPaused || hasFolderProblem[store] {
			continue
		}
		for _, result := range uploaded[store] {
			if result.Error != "" {
				found = append(found, finding{result.node, "store", fmt.Sprintf("its test of store %s failed: %s", store, result.Error), uploadAdvice})
			}
		}
	}
	return found
}

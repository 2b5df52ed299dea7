package cluster

import (
	"fmt"

	"acquired/fsm/system"
)

// isTooOld reports whether a node's release is known not to support the cluster's format.
func isTooOld(nodeFormat, clusterFormat uint32) bool {
	return nodeFormat != 0 && nodeFormat < clusterFormat
}

func describeTooOld(nodeFormat, clusterFormat uint32) string {
	return fmt.Sprintf("its release supports only up to format %d, but the cluster is at format %d", nodeFormat, clusterFormat)
}

// diagnoseFormats reports the nodes that are too old for the cluster, and a cluster that is too old for this release.
func diagnoseFormats(clusterFormat uint32, leader string, nodes []examinedNode) (found []finding) {
	for _, n := range nodes {
		if isTooOld(n.Supports, clusterFormat) {
			advice := "stop it at once, and start it with the newer release, because an upgrade cannot be undone; see docs/operate/upgrade.md"
			found = append(found, finding{n.ID, "version", describeTooOld(n.Supports, clusterFormat), advice})
		}
	}
	if leader != "" && clusterFormat < system.OldestServedFormat {
		problem := fmt.Sprintf("the cluster is at format %d, at which this release serves only cluster administration and backups", clusterFormat)
		found = append(found, finding{"", "version", problem, "once every node runs this release, run acquired cluster upgrade; before you restart a node, see docs/operate/upgrade.md"})
	}
	return found
}

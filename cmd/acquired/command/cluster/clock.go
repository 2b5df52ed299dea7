package cluster

import (
	"fmt"
	"io"
	"time"

	pb "acquired/proto/acquired/v1"
)

// clockStatus describes the skew of a node's clock.
type clockStatus struct {
	// ClockOffset is how many milliseconds the clock is ahead of the time on which a majority of nodes agrees. It is
	// nil if the responding node has no recent reading of that clock.
	ClockOffset *int64 `json:"clock_offset_milliseconds,omitempty"`
	// ClockWrong is set if the skew is so large that the node must not become the leader.
	ClockWrong bool `json:"clock_wrong"`
}

func clockOf(n *pb.NodeStatus) clockStatus {
	return clockStatus{n.ClockOffsetMilliseconds, n.ClockWrong}
}

// printWrongClocks prints a line for each node whose clock is wrong.
func printWrongClocks(w io.Writer, nodes []NodeStatus) {
	for _, n := range nodes {
		if !n.ClockWrong || n.ClockOffset == nil {
			continue
		}
		offset, direction := time.Duration(*n.ClockOffset)*time.Millisecond, "ahead"
		if offset < 0 {
			offset, direction = -offset, "behind"
		}
		fmt.Fprintf(w, "\nthe clock of %s is wrong, %s %s: the node must not become leader\n", n.ID, offset.Round(time.Second), direction)
	}
}

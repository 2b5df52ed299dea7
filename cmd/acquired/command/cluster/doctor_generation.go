package cluster

import (
	"fmt"
	"time"

	pb "acquired/proto/acquired/v1"
)

// This file detects two clusters that share one identity. When a cluster that was rebuilt from a backup takes over, it
// raises its generation, which is a time in Unix milliseconds. Nodes of the original that learn of the higher
// generation are superseded, and stop serving. Until then, both clusters may accept writes.

const oldSiteRunbook = "see docs/runbooks/old-site-comes-back.md"

// nodeGenerations is a node's report on its own generation, and on the nodes of other generations that it has seen.
type nodeGenerations struct {
	Generation     uint64        `json:"generation,omitempty"`
	SupersededBy   uint64        `json:"superseded_by,omitempty"`
	AwaitsTakeOver bool          `json:"awaits_take_over,omitempty"`
	ForeignNodes   []foreignNode `json:"foreign_nodes,omitempty"`
}

// foreignNode belongs to another cluster with the same name and CA.
type foreignNode struct {
	ID         string `json:"id"`
	Address    string `json:"address"`
	Generation uint64 `json:"generation"`
	Superseded bool   `json:"superseded"`
}

func generationsOf(answer *pb.DoctorResponse) nodeGenerations {
	g := nodeGenerations{Generation: answer.Generation, SupersededBy: answer.SupersededBy, AwaitsTakeOver: answer.AwaitsTakeOver}
	for _, n := range answer.ForeignNodes {
		g.ForeignNodes = append(g.ForeignNodes, foreignNode{n.Id, n.Address, n.Generation, n.Superseded})
	}
	return g
}

func describeGeneration(generation uint64) string {
	if generation == 0 {
		return "generation 0"
	}
	return fmt.Sprintf("generation %d (%s)", generation, time.UnixMilli(int64(generation)).UTC().Format(time.RFC3339))
}

// withGenerationFindings returns the findings about generations, followed by others. listedBy is the node that supplied
// the member list. If that node is superseded, doctor is examining the replaced cluster, so others is dropped: its
// advice would be to bring that cluster back.
func withGenerationFindings(others []finding, nodes []examinedNode, listedBy string) []finding {
	found := []finding{}
	reported := make(map[string]bool) // by address
	for _, n := range nodes {
		if n.SupersededBy == 0 {
			continue
		}
		found = append(found, supersededFinding(n.ID, n.Address, n.Generation, n.SupersededBy))
		reported[n.Address] = true
		if n.ID == listedBy {
			others = nil
		}
	}
	awaitsTakeOver := false
	for _, n := range nodes {
		if n.SupersededBy != 0 || n.Suffrage == "none" {
			continue
		}
		awaitsTakeOver = awaitsTakeOver || n.AwaitsTakeOver && n.Healthy
		for _, foreign := range n.ForeignNodes {
			if !reported[foreign.Address] {
				found = append(found, foreignFinding(foreign, n.Generation))
			}
			reported[foreign.Address] = true
		}
	}
	if awaitsTakeOver {
		found = append(found, finding{"", "generation", "it was rebuilt but has not taken over, so the original cluster could still serve requests too",
			"only if it is to replace the original: acquired cluster resume --take-over"})
	}
	return append(found, others...)
}

func supersededFinding(id, address string, own, newer uint64) finding {
	problem := fmt.Sprintf("the node at %s is superseded and has stopped serving: it has %s, and the rebuilt cluster has %s",
		address, describeGeneration(own), describeGeneration(newer))
	return finding{id, "generation", problem, "save its data, and then stop its agent; " + oldSiteRunbook}
}

func foreignFinding(n foreignNode, own uint64) finding {
	if n.Superseded {
		return supersededFinding(n.ID, n.Address, n.Generation, own)
	}
	problem := fmt.Sprintf("the node at %s belongs to a second cluster with this name, which may accept writes: it has %s, and the other has %s",
		n.Address, describeGeneration(n.Generation), describeGeneration(own))
	return finding{n.ID, "generation", problem, "stop the agents of the cluster that must not serve; " + oldSiteRunbook}
}

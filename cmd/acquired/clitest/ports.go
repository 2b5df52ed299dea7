package clitest

import (
	"testing"

	"acquired/cmd/acquired/command/cluster"
	agents "acquired/jepsen/cluster"
)

// FreePorts returns the base port for a number of nodes, each of which begins cluster.PortStep higher.
func FreePorts(t testing.TB, nodes int) int {
	t.Helper()
	return agents.FreePorts(t, nodes*cluster.PortStep)
}

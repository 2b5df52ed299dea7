package slurm

import (
	"acquired/fsm/internal/facts"
	"acquired/fsm/usage/internal/schema"
)

// The audit log leaves out these tables.
var (
	_ = facts.Ignore(facts.Derived, savedCounts)
	_ = facts.Ignore(schema.ConnectorReason, allAliases, boundClusters, savedAssociations)
)

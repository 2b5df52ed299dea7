package slurm

import (
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/facts"
)

// The audit log leaves out these tables.
var (
	_ = facts.Ignore(facts.Derived, savedCounts)
	_ = facts.Ignore(schema.ConnectorReason, allAliases, boundClusters, savedAssociations)
)

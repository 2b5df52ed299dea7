package system

import "acquired/fsm/core/facts"

// This file declares which table changes appear in the audit log: see package facts.

var (
	_ = facts.Ignore(facts.InLine, formats, removed, standbys, drills, restores)
	_ = facts.Ignore(facts.Derived, origins, sites, backups, fences)
)

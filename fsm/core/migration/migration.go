// Package migration brings stored data from an older format to a newer one. That happens in two ways: a
// cluster is upgraded, or it restores an older backup. Both call [Run], which reaches the domains
// through command.Hooks, because importing them would be a cycle.
//
// Some migrations are elsewhere. The system domain's raiseFormat calls SetOrigin, createSite and
// userlimit.Backfill itself. The identity domain migrates to format 6 in Hooks.Upgraded and restoreUpgrade.
package migration

import "acquired/fsm/core/command"

// InheritFormat is the first format in which records from format 3 keep their behaviour.
const InheritFormat = 5

// PaidThresholdFormat is the first format in which budgets tell reserved money from paid money.
const PaidThresholdFormat = 11

// Run applies the migrations between two formats. The caller must take the old format from the state,
// and store the new one in the same transaction. A repeated upgrade then does nothing.
//
// A hook must not depend on tx.Format: it is the old format in an upgrade, but the new one in a restore.
func Run(tx *command.Tx, domains []command.Hooks, from, to uint32) {
	if KeepsFormat3(from, to) {
		for _, hooks := range domains {
			if hooks.KeepFormat3 != nil {
				hooks.KeepFormat3(tx)
			}
		}
	}
	if from < PaidThresholdFormat && to >= PaidThresholdFormat {
		for _, hooks := range domains {
			if hooks.CountReserved != nil {
				hooks.CountReserved(tx)
			}
		}
	}
}

// KeepsFormat3 reports whether existing records keep the defaults of format 3 in a migration. That requires going
// directly from format 3 to InheritFormat or later, because a cluster that stopped at format 4 has already run with
// the new defaults.
func KeepsFormat3(from, to uint32) bool { return from == 3 && to >= InheritFormat }

// Package migration brings stored data from an older format to a newer one. That happens in two ways: a
// cluster is upgraded, or it restores an older backup. Both call [Run].
package migration

import "acquired/fsm/command"

// InheritFormat is the first format in which records from format 3 keep their behaviour.
const InheritFormat = 5

// Run applies the migrations between two formats. The caller must take the old format from the state,
// and store the new one in the same transaction. A repeated upgrade then does nothing.
func Run(tx *command.Tx, domains []command.Hooks, from, to uint32) {
	if KeepsFormat3(from, to) {
		for _, hooks := range domains {
			if hooks.KeepFormat3 != nil {
				hooks.KeepFormat3(tx)
			}
		}
	}
}

// KeepsFormat3 reports whether existing records keep the defaults of format 3. Those of a cluster that
// stopped at format 4 do not, because it has already run with the new defaults.
func KeepsFormat3(from, to uint32) bool { return from == 3 && to >= InheritFormat }

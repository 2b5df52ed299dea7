package identity

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/system"
)

// From StandingFormat on, renaming or removing a principal revokes the certificates for its old path. When a
// cluster upgrades to that format, this file applies the rule to the paths that principals had already left
// ("vacated").

// upgrade records the log time at which the state reached StandingFormat. A cluster that was created at that format
// or later has no such record.
type upgrade struct{ at int64 }

func (u *upgrade) fields(f kv.Fields) kv.Fields { return f.Int(&u.at) }

const theUpgrade = kv.Uint64Key(StandingFormat)

var upgrades = kv.NewTable(&Schema, "identity/upgrade", (*upgrade).fields, func(upgrade) kv.Uint64Key { return theUpgrade }, 0)

var _ = facts.Ignore(facts.InLine, upgrades)

func upgradedAt(r kv.Reader) int64 {
	var u upgrade
	kv.MeterOf(r).Uncounted(func() { u, _ = upgrades.Get(r, theUpgrade) }) // unmetered, because format 5 did not have this read
	return u.at
}

// onUpgraded revokes the certificates and external tokens of the principals that were removed or renamed before the
// upgrade. It spares the principal that runs the upgrade (by), and the last operator. It runs only once, although
// two concurrent upgrades can both report the old format.
func onUpgraded(tx *command.Tx, from uint32, by path.Path) {
	if from >= StandingFormat || upgradedAt(tx) != 0 {
		return
	}
	upgrades.Put(tx.Tx, upgrade{tx.Time})
	for v := range vacatedPaths.All(tx) {
		if v.path != by && keepOperator(tx, v.path) == nil {
			endCredentialsOfPath(tx, v.path, v.at)
		}
	}
}

// restoreUpgrade applies the upgrade to a backup of an older format. If the backup is an earlier state of a cluster
// that has already been upgraded, it copies the time of that upgrade instead.
func restoreUpgrade(tx *command.Tx, r *command.Restore) {
	if tx.Format < StandingFormat {
		return
	}
	if at := upgradedAt(r.Cluster); at != 0 && r.KnewAll() {
		upgrades.Put(tx.Tx, upgrade{at})
		return
	}
	onUpgraded(tx, system.CurrentFormat(r.Backup), tx.Caller.Principal)
}

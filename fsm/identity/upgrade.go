package identity

import (
	"acquired/fsm/command"
	"acquired/fsm/internal/facts"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/system"
)

// This file applies the rules of StandingFormat to older data.

// upgrade is the log time at which the state reached StandingFormat. A cluster that began there has none.
type upgrade struct{ at int64 }

func (u *upgrade) fields(f kv.Fields) kv.Fields { return f.Int(&u.at) }

const theUpgrade = kv.Uint64Key(StandingFormat)

var upgrades = kv.NewTable(&Schema, "identity/upgrade", (*upgrade).fields, func(upgrade) kv.Uint64Key { return theUpgrade }, 0)

var _ = facts.Ignore(facts.InLine, upgrades)

func upgradedAt(r kv.Reader) int64 {
	var u upgrade
	kv.MeterOf(r).Uncounted(func() { u, _ = upgrades.Get(r, theUpgrade) }) // format 5 did not ask
	return u.at
}

// onUpgraded ends the credentials of those who were removed or renamed before. It locks out neither the
// principal who upgrades nor the last operator. It runs only once, although two concurrent upgrades can
// both report the old format.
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

// restoreUpgrade upgrades an older backup, unless it is from before the cluster's own upgrade.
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

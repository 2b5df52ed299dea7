package erasure

import (
	"math"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
	"acquired/fsm/tree"
)

// A backup may contain people who were erased after it was taken, so a restore repeats their erasures. r.Cluster is
// the state that the restore replaces. A sweep is the progress record of an unfinished erasure.

// stepsInRestore is a few seconds of work. In a larger state, the sweep continues after the restore.
const stepsInRestore = 200

// OnRestore repeats every erasure of the cluster that the backup has not finished.
func OnRestore(tx *command.Tx, r *command.Restore) {
	if tx.Format < personal.Format || r.SharedIndex == 0 { // in an unrelated backup, ids mean other people
		return
	}
	var users *census
	for e := range erasures.All(r.Cluster) {
		if saved, _ := erasures.Get(tx, kv.Uint64Key(e.id)); saved.finished != 0 {
			continue
		}
		if users == nil {
			users = readCensus(&command.Tx{Tx: r.Backup.(*kv.View).Overlay(), Index: tx.Index, Time: tx.Time, Format: tx.Format})
		}
		if p := personToErase(r, users, e.id); p != nil {
			p.Alias, e.finished = e.alias, 0
			restart(tx, p)
			r.Report.StillRevoked.Add(command.AccessKind{Name: "erased users"})
		}
		erasures.Put(tx.Tx, e)
	}
	if users != nil {
		// The cluster has rewritten its history, which therefore no longer continues that of the backup.
		// history.AfterRestore copies all of it.
		tx.PruneHistory(kv.Moment{}, math.MaxInt64, math.MaxInt)
	}
}

// personToErase returns the names to erase from the restored state. It returns nil if there is nothing to do,
// because the cluster has finished the erasure and the backup is older than the person.
func personToErase(r *command.Restore, users *census, id uint64) *personal.Person {
	if running, ok := sweeps.Get(r.Backup, kv.Uint64Key(id)); ok {
		return &running.person
	}
	running, isRunning := sweeps.Get(r.Cluster, kv.Uint64Key(id))
	p, err := users.identify(id)
	switch {
	case err != nil && isRunning:
		return &running.person
	case isRunning: // the cluster's history still has names that the person got after the backup
		p.Include(&running.person)
	}
	return p
}

// restart begins an erasure again. It removes the person even where a command would be refused, for example if the
// person manages a project.
func restart(tx *command.Tx, p *personal.Person) {
	begin(tx, p)
	if n := nodeOf(tx, p); n != nil {
		tree.Delete(tx, n.Path)
	}
	sweeps.Put(tx.Tx, sweep{person: *p})
}

// AfterRestore runs the first steps of those erasures, before any node serves the restored state.
func AfterRestore(tx *command.Tx) {
	for range stepsInRestore {
		if !Step(tx) {
			return
		}
	}
}

package fsm

import (
	"slices"

	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/identity"
	"acquired/fsm/ledger"
	"acquired/fsm/system"
)

// This file finds out how much history a backup shares with the cluster that restores it. Usually the backup is
// simply an earlier state of the cluster. But every restore starts a new branch of history. For example, if a
// cluster at index 300 restores a backup from index 100, a backup from index 200 lies on a dropped branch, and
// shares only the history up to index 100.

// commonPoint is the last point of a backup's history that is also in the cluster's.
type commonPoint struct {
	index uint64
	time  int64
	// complete is set if the cluster knows every revocation made, and every index and counter value used, since the
	// backup.
	complete bool
	// revocationsLostAt is the time of the restore that dropped the backup's branch, if access may have been
	// revoked between the backup and that restore. Otherwise it is 0.
	revocationsLostAt int64
}

// sharedHistory returns the last point that both histories contain, or the zero value if they are unrelated.
func sharedHistory(cluster, backup kv.Reader, sameName bool) commonPoint {
	if !shareOrigin(cluster, backup, sameName) {
		return commonPoint{}
	}
	saved := positionOf(backup)
	at := commonPoint{index: saved.index, time: saved.time, complete: true}
	ours := system.Restores(cluster)
	// The backup may come from a cluster that branched off this cluster, for example to rehearse a recovery. Walk
	// back through the backup's restores until one is found that both states have recorded.
	for _, theirs := range slices.Backward(system.Restores(backup)) {
		if theirs.Index > at.index {
			continue
		}
		if slices.ContainsFunc(ours, func(r command.RestoreRecord) bool { return isSameRestore(r, theirs) }) {
			break
		}
		at = commonPoint{index: theirs.BackupIndex, time: theirs.BackupTime}
	}
	if at.index > positionOf(cluster).index {
		return commonPoint{}
	}
	// The backup may also lie on a branch that one of the cluster's own restores has dropped. Records that were
	// created on that branch are missing from the cluster whether or not they were revoked, so they come back. The
	// cluster can rule out a revocation only if the audit log did not grow between the backup and that restore.
	head, _ := audit.Heads.Get(backup, audit.TheHead)
	for i, earlier := range ours {
		dropped := earlier.BackupIndex < at.index && at.index < earlier.Index
		if !dropped {
			continue
		}
		if newest := newestBackup(ours[i:], earlier.Index); newest.BackupIndex < at.index {
			nothingMissed := !earlier.Rebuild && earlier.AuditHash == head.Hash
			shared := commonPoint{index: newest.BackupIndex, time: newest.BackupTime, complete: at.complete && nothingMissed}
			if droppedRevocationAfter(ours[:i+1], at.index) {
				shared.revocationsLostAt = earlier.Time
			}
			return shared
		}
	}
	return at
}

// isSameRestore compares two restores. It ignores RestoreRecord.By, because one of the states may have erased that
// person.
func isSameRestore(a, b command.RestoreRecord) bool {
	a.By = b.By
	return a == b
}

// newestBackup returns the restore with the newest backup from before a log index.
func newestBackup(restores []command.RestoreRecord, before uint64) (newest command.RestoreRecord) {
	for _, r := range restores {
		if newest.BackupIndex < r.BackupIndex && r.BackupIndex < before {
			newest = r
		}
	}
	return newest
}

// shareOrigin reports whether two states descend from the same cluster. Equal names do not prove that, because a
// lost cluster can be formed again under its old name. A common key does, because keys are random, and a cluster
// keeps the keys that sign its ledger documents forever.
func shareOrigin(cluster, backup kv.Reader, sameName bool) bool {
	ours, theirs := ledger.Verifiers(cluster), ledger.Verifiers(backup)
	if slices.ContainsFunc(ours, func(key string) bool { return slices.Contains(theirs, key) }) {
		return true
	}
	ourRoot, _ := identity.CurrentRootKey(cluster)
	theirRoot, hasRoot := identity.CurrentRootKey(backup)
	if !hasRoot { // saved before the cluster had any key
		return sameName
	}
	if ourRoot.ID == theirRoot.ID {
		return true
	}
	return slices.ContainsFunc(identity.AllKeys(backup), func(key identity.SigningKey) bool {
		_, ok := identity.Key(cluster, key.ID)
		return ok
	})
}

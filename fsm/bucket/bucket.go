// Package bucket records the stores that hold files, where in them datasets are, and who has
// temporary credentials for a dataset. It never talks to a store: the server does, before it
// proposes a command.
package bucket

import (
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
)

// Commands of the package.
var Commands command.Set

// Schema lists the tables of the package.
var Schema kv.Schema

// Hooks delete the placement of a dataset that is removed.
var Hooks = command.Hooks{Remove: removePlacement, KeepFormat3: markFormat3Placements, AfterAccessLoss: outlastingLoans}

// Resource is the directory of the resources of storage tiers.
const Resource path.Path = "/resource/storage"

// Durations in log time.
const (
	second = int64(1e9)
	minute = 60 * second
	hour   = 60 * minute
	day    = 24 * hour
)

// RequireAdmin checks that the caller of v may manage stores.
func RequireAdmin(v *command.Reading) error {
	if err := identity.Standing(v, &v.Caller, v.Time); err != nil {
		return err
	}
	return acl.Allow(v, &v.Caller, v.Time, adminNeeds(v))
}

// adminNeeds returns the permission that managing stores requires.
func adminNeeds(r kv.Reader) []command.Need {
	return []command.Need{{Operation: command.Admin, Path: tree.Nearest(r, Resource).Path}}
}

// Inherit adapts the state of a backup to the cluster that restores it. The cluster may write only to
// stores that it owned before, so a test cluster cannot delete the files of the one that made the backup.
// It keeps its own file keys beside those of the backup, which are in resealed, by id.
func Inherit(tx *command.Tx, cluster kv.Reader, rootKey string, resealed map[uint64][]byte) {
	for _, s := range slices.Collect(stores.All(tx)) {
		if own, _ := StoreNamed(cluster, s.Name); own.Owner != s.Owner {
			s.Owner = own.Owner
			stores.Put(tx.Tx, s)
		}
	}
	resealKeys(tx, rootKey, resealed)
	for k := range fileKeys.All(cluster) {
		fileKeys.Put(tx.Tx, k)
	}
}

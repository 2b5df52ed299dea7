package bucket

import (
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
)

// Commands lists the commands and queries of the package.
var Commands command.Set

// Schema lists the tables of the package.
var Schema kv.Schema

// Hooks delete a removed dataset's placement, mark the placements of format 3, and warn about loans that outlast a
// permission.
var Hooks = command.Hooks{Remove: removePlacement, KeepFormat3: markFormat3Placements, AfterAccessLoss: outlastingLoans}

// Resource is the directory that contains the quota resource of each storage tier.
const Resource path.Path = "/resource/storage"

// Durations in log time.
const (
	second = int64(1e9)
	minute = 60 * second
	hour   = 60 * minute
	day    = 24 * hour
)

// RequireAdmin checks that the caller of v may manage stores.
func RequireAdmin(v *command.ReadView) error {
	if err := identity.CheckCredential(v, &v.Caller, v.Time); err != nil {
		return err
	}
	return acl.Allow(v, &v.Caller, v.Time, adminNeeds(v))
}

// adminNeeds returns the permission that managing stores requires.
func adminNeeds(r kv.Reader) []command.Need {
	return []command.Need{{Operation: command.Admin, Path: tree.Nearest(r, Resource).Path}}
}

// Inherit adapts a restored state to the cluster that restores it. The cluster keeps write access only to stores
// that it already owned, so a test cluster cannot delete the files of the cluster that made the backup.
//
// The cluster also keeps its own file keys, in addition to the backup's. resealed holds the backup's keys by id,
// encrypted with rootKey.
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

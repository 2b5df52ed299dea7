package notify

import (
	"acquired/fsm/core/command"
	"acquired/fsm/identity"
)

var destinationKind = command.AccessKind{Name: "webhooks and mail servers", List: "notify status", Revoke: "notify rm NAME"}

// OnRestore keeps a restore from bringing back old notification settings. A destination that was changed since the
// backup gets the cluster's newer settings and secret, and a destination that was removed stays removed.
func OnRestore(tx *command.Tx, r *command.Restore) {
	if tx.Format < 4 {
		return
	}
	for _, d := range AllDestinations(tx) {
		current, err := FindDestination(r.Cluster, d.Name)
		// knew is set if the cluster once had this destination, so that its absence means that it was removed. A
		// webhook's SecretID is the log time at which its secret was created. The mail server has no such time.
		knew := r.KnewAll() || d.Name != Mail && r.KnewAt(int64(d.SecretID))
		switch {
		case err != nil && knew:
			d.remove(tx)
			r.Count(destinationKind, false)
		// The cluster has newer settings. Copy them only if both states have a common history and the same seed of
		// secrets.
		case err == nil && r.SharedIndex > 0 && current.Version > d.Version && identity.SameSeed(tx, r.Cluster):
			d.Settings, d.Version, d.SecretID = current.Settings, current.Version, max(d.SecretID, current.SecretID)
			d.Cursor, d.cursorTime = current.Cursor, current.cursorTime // the feed will refuse it, as it would the backup's
			destinations.Put(tx.Tx, d)
			r.Count(destinationKind, false)
		default:
			r.Count(destinationKind, true)
		}
	}
}

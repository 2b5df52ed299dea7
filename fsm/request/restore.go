package request

import "acquired/fsm/core/command"

var openKind = command.AccessKind{Name: "open requests", List: "request list", Revoke: "request deny ID"}

// OnRestore handles the requests that are open in a backup. A request that was denied, withdrawn or revoked since
// the backup stays closed. A request that was approved since is open again, because the restore has undone its
// command.
func OnRestore(tx *command.Tx, r *command.Restore) {
	if tx.Format < 4 {
		return
	}
	for saved := range openRequests.Scan(r.Backup, 0, nil, false) {
		current, ok := requests.Get(r.Cluster, number(saved.number))
		// known means that the cluster has this very request, and not another request with the same number.
		known := ok && r.KnewAt(saved.asked) && current.asked == saved.asked
		switch {
		case known && (current.state == denied || current.state == withdrawn || current.state == revoked):
			saved.state, saved.decider, saved.answer = current.state, current.decider, current.answer
			saved.put(tx, current.until)
			r.Count(openKind, false)
		case saved.until <= tx.Time: // it expires with the next entry
		case !ok && r.KnewAt(saved.asked): // an earlier restore dropped the request, so its outcome is unknown
			saved.state = revoked
			saved.put(tx, tx.Time+closedRetention)
			r.Count(openKind, false)
		case known && current.state == approved:
			r.Report.CameBack.Add(openKind)
		default:
			r.Count(openKind, true)
		}
	}
}

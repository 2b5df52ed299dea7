package sale

import (
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// CheckRemove refuses to remove a project or a resource while a service may still be working on its sales.
func CheckRemove(tx *command.Tx, p path.Path) error {
	if tx.Format < Format || !tree.IsProject(p) && !tree.IsResource(p) {
		return nil
	}
	advice := ""
	if tx.Format >= releaseFormat {
		advice = "; an administrator can also run acquired usage release-sale"
	}
	for s := range openSales.Backward(tx) {
		if s.project.Path == p || s.resource.Path == p {
			return fault.Conflict.New("%s has open sales: wait until they finish, or until the last one (%s) expires at %s%s",
				p, s.id, calendar.Format(s.expires), advice).With("path", string(p))
		}
	}
	return nil
}

// ListHolds calls add for each ledger hold of an open sale. It implements the Holds hook.
func ListHolds(r kv.Reader, add func(command.Hold)) {
	for s := range openSales.All(r) {
		for _, h := range s.reservation.Holds() {
			add(h)
		}
	}
}

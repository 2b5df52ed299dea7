package project

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/notify"
)

// notifyReplaced tells a manager that somebody else has named a successor.
func (p *project) notifyReplaced(tx *command.Tx, former, next path.Path) {
	if tx.Format < notify.ManagerEventsFormat || former == "" || former == tx.Caller.Principal {
		return
	}
	notify.Emit(tx, notify.Event{
		Type: notify.ManagerReplaced, About: p.path, To: []path.Path{former},
		Subject: "You are no longer the manager of " + string(p.path),
		Details: []notify.Detail{
			{Key: "project", Value: string(p.path)},
			{Key: "manager", Value: string(next)},
			{Key: "changed_by", Value: string(tx.Caller.Principal)},
		},
		Hint: "If this is a mistake, ask the new manager or an administrator.",
	})
}

package notify

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/userlimit"
	"acquired/fsm/tree"
)

// pendingLimit is for the pending messages of all destinations together.
var pendingLimit = userlimit.Define(userlimit.Limit{
	Name: "notifications", What: "queued notifications", Default: maxPending / 5,
	Remedy: "wait until they are delivered",
})

func init() {
	userlimit.Count(messages, userlimit.Meter[Message]{
		Uses: func(_ kv.Reader, m *Message) (userlimit.User, []userlimit.Use) {
			return m.cause, []userlimit.Use{{Limit: pendingLimit, Amount: 1}}
		},
		Upgrade: func(r kv.Reader, m *Message) {
			isPending := slices.ContainsFunc(AllDestinations(r), func(d Destination) bool { return d.queue == m.position.queue })
			if isPending && m.cause == (userlimit.User{}) {
				m.cause = m.findCause(r)
			}
		},
	})
}

// findCause returns the user against whose limit the message counts: the user whose request, job or action caused
// it. Warnings about a project count against nobody, so that they arrive even if its manager is at the limit.
func (m *Message) findCause(r kv.Reader) userlimit.User {
	switch m.Type {
	case RequestWaiting, RequestExpiring, RequestQuestion, RequestAnswered:
		for _, detail := range m.Details {
			if detail.Key == "asker" {
				return userlimit.User(tree.RefTo(r, path.Path(detail.Value)))
			}
		}
	case MemberAdded:
		return userlimit.User(tree.RefTo(r, path.Path(m.Detail("added_by"))))
	case ManagerReplaced:
		return userlimit.User(tree.RefTo(r, path.Path(m.Detail("changed_by"))))
	case MemberInvited:
		return userlimit.User(tree.RefTo(r, path.Path(m.Detail("invited_by"))))
	case RequestDecided, JobEnded:
		if len(m.To) > 0 {
			return userlimit.User(tree.RefTo(r, m.To[0]))
		}
		return userlimit.User(m.Recipient)
	}
	return userlimit.User{}
}

// CheckRoom refuses a command whose event could not be queued, because the caller has reached the
// per-user limit of notifications.
func CheckRoom(tx *command.Tx, t Type) error {
	if !IsWanted(tx, t) {
		return nil
	}
	return pendingLimit.CheckRoom(tx, userlimit.User(tree.RefTo(tx, tx.Caller.Principal)))
}

// failOverLimit handles a message whose user has reached pendingLimit. The message is stored as failed if there is
// room, and dropped otherwise, so that it never displaces another failed message.
func (d *Destination) failOverLimit(tx *command.Tx, m Message) {
	if d.Failed == maxFailed {
		d.Dropped++
		return
	}
	d.fail(tx, m, "per-user limit "+pendingLimit.Name+" was reached")
}

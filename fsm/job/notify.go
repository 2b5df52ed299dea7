package job

import (
	"strconv"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/notify"
)

// notifyEnded tells the submitter that the job has ended, if the submitter asked for that. An
// array gets one notification, and its tasks none.
func (j *record) notifyEnded(tx *command.Tx) {
	if !notify.Enabled(tx) {
		return
	}
	o := mustOrder(tx, j.id)
	if !o.notify || o.isTask() || o.submitter.isGone(tx) {
		return
	}
	id, outcome, submitter := j.id.String(), outcomeNames[j.outcome], o.submitter.currentPath(tx)
	details := []notify.Detail{
		{Key: "job", Value: id},
		{Key: "name", Value: o.name, Verbatim: true},
		{Key: "queue", Value: string(o.queue)},
		{Key: "outcome", Value: outcome},
		{Key: "reason", Value: j.reason},
	}
	if j.reason == reasonExit {
		details = append(details, notify.Detail{Key: "exit_status", Value: strconv.Itoa(int(j.exit))})
	}
	notify.Emit(tx, notify.Event{
		Type: notify.JobEnded, To: []path.Path{submitter}, Subject: "Job " + id + " ended: " + outcome,
		Details: details, Hint: "For details, run: acquired job show " + id,
	})
}

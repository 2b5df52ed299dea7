package request

import (
	"iter"

	"acquired/fsm/acl"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/notify"
	"acquired/fsm/system"
)

func (r *request) notifyWaiting(tx *command.Tx) {
	notify.Emit(tx, notify.Event{
		Type: notify.RequestWaiting, Request: r.id(), Subject: "Request " + r.id() + " is waiting for approval",
		Details: r.details(tx),
		Hint:    r.decisionHint(),
	})
}

func (r *request) decisionHint() string {
	return "To decide, run: acquired request approve " + r.id() + ", or: acquired request deny " + r.id()
}

// notifyDecided tells the asker that the request was approved or denied, or has expired.
func (r *request) notifyDecided(tx *command.Tx) {
	asker := r.asker.Find(tx)
	if r.state == withdrawn || r.state == revoked || !notify.Enabled(tx) {
		return
	}
	e := notify.Event{
		Type: notify.RequestDecided, Request: r.id(), Subject: "Request " + r.id() + " has expired",
		Details: append(r.details(tx), notify.Detail{Key: "state", Value: stateNames[r.state]}),
	}
	if r.state != expired {
		e.Subject = "Request " + r.id() + " was " + stateNames[r.state]
		e.Details = append(e.Details,
			notify.Detail{Key: "decider", Value: string(r.decider.Current(tx))},
			notify.Detail{Key: "answer", Value: r.answer, Verbatim: true})
	}
	if r.amendment != (amendment{}) {
		e.Subject += " with changes"
	}
	if r.amendment.amount != "" {
		e.Details = append(e.Details, notify.Detail{Key: "approved_amount", Value: r.amendment.amount})
	}
	if r.amendment.end != 0 {
		e.Details = append(e.Details, notify.Detail{Key: "approved_end", Value: calendar.Format(r.amendment.end)})
	}
	if asker != nil {
		e.To = []path.Path{asker.Path}
	}
	notify.Emit(tx, e)
}

func (r *request) details(tx *command.Tx) []notify.Detail {
	return []notify.Detail{
		{Key: "request", Value: r.id()},
		{Key: "asker", Value: string(r.asker.Current(tx))},
		{Key: "command", Value: r.command()},
		{Key: "reason", Value: r.reason, Verbatim: true},
	}
}

// Approvers yields the candidates who could decide an open request, except for those who took part in asking. It
// does a dry run of the command as each candidate, which is too slow to do while a log entry is applied.
func Approvers(v *command.ReadView, id string, candidates iter.Seq[path.Path]) iter.Seq[path.Path] {
	return func(yield func(path.Path) bool) {
		tx := v.Trial(system.CurrentFormat(v))
		r, err := find(v, id)
		if err != nil || r.current(tx) != open {
			return
		}
		d, req, err := r.decode(v.Commands)
		if err != nil {
			return
		}
		needs, ruleErr := d.Needs(v, req)
		for p := range candidates {
			// Checking the command's required permissions excludes most candidates, and is much cheaper than a dry
			// run.
			tx.Caller = command.Caller{Principal: p, Second: r.asker.Current(v)}
			if identity.Disabled(v, p) || ruleErr == nil && acl.Allow(v, &tx.Caller, v.Time, needs) != nil {
				continue
			}
			*tx.Entry = command.Entry{}
			if _, asked := r.sharedPerson(tx); !asked && r.concerns(tx) && !yield(p) {
				return
			}
		}
	}
}

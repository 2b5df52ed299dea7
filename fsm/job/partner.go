package job

import (
	"cmp"

	"acquired/fsm/core/command"
)

// A forwarder is a worker that passes its jobs to another cluster, its partner. A forwarded job may keep running at
// the partner even if the forwarder is lost. To avoid running it twice, the job is bound to that partner until a
// run is completed: only a forwarder to that partner can take it, and it does not move to another queue. The
// binding also survives a cancellation, because a cancelled job can be retried.

// unknownPartner stands for the partner of a forwarder that did not give its partner's name.
const unknownPartner = "*"

// bindTo binds a forwarded job to a partner, unless the job is already bound to a named partner.
func (j *record) bindTo(tx *command.Tx, partner string) {
	if tx.Format >= 4 && j.forwarded && (j.partner == "" || j.partner == unknownPartner) {
		j.partner = cmp.Or(partner, unknownPartner)
	}
}

// reaches reports whether the worker may take a job that is bound to the given partner. Any worker may take an
// unbound job. A bound job needs a forwarder to the same partner, and an unknown partner on either side matches.
func (w *worker) reaches(partner string) bool {
	if partner == "" {
		return true
	}
	return w.forwards && (w.partner == partner || w.partner == "" || partner == unknownPartner)
}

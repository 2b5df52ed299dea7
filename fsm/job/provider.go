package job

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/project"
)

// A provider is a queue to which the broker can send jobs: see broker.go. This file decides which queues
// are providers.

// offering controls whether a queue is offered to the broker. The numbers are stored.
type offering uint8

const (
	// offeredIfForwarded is the default. It offers a queue whose workers forward jobs to another cluster,
	// because such a queue exists only to be a provider.
	offeredIfForwarded offering = iota
	offered
	withheld
	// offeredAlways is for queues from format 3. They get jobs even without a worker or a known scaler,
	// because scalers of that format do not announce themselves: see scaler.go.
	offeredAlways
)

func offerFormat3Queues(tx *command.Tx) {
	for _, q := range slices.Collect(queues.All(tx)) {
		if !q.audit {
			q.brokered = offeredAlways
			queues.Put(tx.Tx, q)
		}
	}
}

func offeringOf(brokered bool) offering {
	if brokered {
		return offered
	}
	return withheld
}

func (o offering) describe() *bool {
	if o == offeredIfForwarded {
		return nil
	}
	return new(o != withheld)
}

// isOffered reports whether the broker is allowed to use the queue. With the default setting, that depends
// on whether the queue's first worker forwards jobs.
func (q *queue) isOffered(r kv.Reader) bool {
	if q.brokered != offeredIfForwarded {
		return q.brokered != withheld
	}
	for w := range workersByQueue.Scan(r, q.path, nil, false) {
		return w.forwards
	}
	return false
}

// maxExaminedWorkers bounds the search for a worker that suits a brokered job. A queue with more workers
// is assumed to have a suitable one. If that is wrong, the job moves on when its offer expires.
const maxExaminedWorkers = 64

// canServe reports whether the queue has a scaler, or a worker that, once idle, could run the job.
func (q *queue) canServe(r kv.Reader, now int64, o *order) bool {
	if q.hasScaler(r, now) {
		return true
	}
	required, examined := o.requiredLevels(r, q), 0
	for w := range workersByQueue.Scan(r, q.path, nil, false) {
		if examined++; examined > maxExaminedWorkers || w.couldRun(r, now, q, o, required) {
			return true
		}
	}
	return false
}

func (w *worker) couldRun(r kv.Reader, now int64, q *queue, o *order, required project.Levels) bool {
	return w.fault == "" && o.size.fits(w.size) && w.understands(o) && o.endsBy(now, w.deadlineIn(r, q)) && w.certifiedLevels(r, now).Reaches(required)
}

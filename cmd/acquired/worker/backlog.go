package worker

import (
	"errors"
	"fmt"
	"sync"

	"acquired/client/work"
)

// maxStuck is how many runs of one submitter may wait to store their results. At this number, the worker postpones the
// submitter's further jobs that have an output folder.
const maxStuck = 16

// backlog tracks the finished runs whose results could not be stored yet, with the reason for each. These runs hold no
// cores, so without a bound, one full drive would fill the worker's disk.
type backlog struct {
	mu    sync.Mutex
	stuck map[*work.Task]string
}

func (b *backlog) add(t *work.Task, waitsFor string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.stuck == nil {
		b.stuck = make(map[*work.Task]string)
	}
	b.stuck[t] = waitsFor
}

func (b *backlog) remove(t *work.Task) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.stuck, t)
}

// admit postpones a job whose results would probably have to wait too.
func (b *backlog) admit(t *work.Task) error {
	if t.Results == nil {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	ofSubmitter := 0
	for other, waitsFor := range b.stuck {
		if other.Submitter != t.Submitter {
			continue
		}
		if other.Results.Path == t.Results.Path {
			return &work.Postponed{Err: fmt.Errorf("cannot start the job, because the results of job %s are not stored yet: %s", other.Id, waitsFor)}
		}
		if ofSubmitter++; ofSubmitter == maxStuck {
			return &work.Postponed{Err: errors.New("the submitter has too many jobs whose results are waiting to be stored, such as " + other.Id)}
		}
	}
	return nil
}

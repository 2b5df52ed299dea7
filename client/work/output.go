package work

import (
	"cmp"
	"context"
	"io"
	"time"

	pb "acquired/proto/acquired/v1"
)

const (
	// maxPart is the cluster's limit for one part of the output, in bytes.
	maxPart = 64 << 10
	// maxBehind is how many bytes a follower can fall behind before older output is skipped.
	maxBehind = 1 << 20
	// sendInterval is the pause after all output so far has been sent.
	sendInterval = 500 * time.Millisecond
)

// A Source is a growing file of output. Size returns its current length.
type Source interface {
	io.ReaderAt
	Size() int64
}

// Stream sends the run's output to the cluster as it grows: while somebody follows the job, or all
// of it if the job is an audit scan. Call finish after the last write, before the task's function
// returns. Its error says why the answers of an audit scan are incomplete.
func (t *Task) Stream(ctx context.Context, from Source) (finish func() error) {
	ended, done := make(chan struct{}), make(chan error, 1)
	sending, cancel := context.WithCancel(context.WithoutCancel(ctx))
	go func() {
		var err error
		crash := t.session.isolate(t, func() { err = t.stream(sending, from, ended) })
		done <- cmp.Or(crash, err)
	}()
	return func() error {
		close(ended)
		defer cancel()
		if !t.Audit { // a follower is no reason to hold up the job
			defer time.AfterFunc(leaveFor, cancel).Stop()
		}
		defer context.AfterFunc(ctx, func() { time.AfterFunc(leaveFor, cancel) })()
		if err := <-done; t.Audit {
			return err
		}
		return nil
	}
}

func (t *Task) stream(ctx context.Context, from Source, ended <-chan struct{}) error {
	var offset int64
	followed, last, part := t.Audit || t.Followed, false, make([]byte, 0)
	for {
		if size := from.Size(); followed && offset < size {
			if !t.Audit {
				offset = max(offset, size-maxBehind)
			}
			part = append(part[:0], make([]byte, min(size-offset, maxPart))...)
			n, err := from.ReadAt(part, offset)
			if n == 0 {
				return err
			}
			if followed, err = t.send(ctx, offset, part[:n]); err != nil {
				return err
			}
			if followed {
				offset += int64(n)
			}
			if n == maxPart || last {
				continue
			}
		}
		if last {
			return nil
		}
		var tick <-chan time.Time
		if followed {
			tick = time.After(sendInterval)
		}
		select {
		case <-t.follow:
			followed = true
		case <-tick:
		case <-t.returned: // without a call of finish
			last = true
		case <-ended:
			last = true
		}
	}
}

// send appends a part to the job's output, and reports whether anybody still follows it.
func (t *Task) send(ctx context.Context, offset int64, data []byte) (followed bool, err error) {
	req := &pb.AppendOutputRequest{Id: t.Id, Token: t.Token, Offset: uint64(offset), Data: data}
	res, err := insist(ctx, func(ctx context.Context) (*pb.AppendOutputResponse, error) { return t.jobs.Append(ctx, req) })
	return res.GetFollowed(), err
}

// follow tells runs that they have a follower, and the cluster that they know.
func (s *session) follow(ctx context.Context, tokens []uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, token := range tokens {
		s.following[token] = true
		r := s.runs[token]
		if r == nil {
			continue // taken by a call whose answer was lost; its lease will expire
		}
		select {
		case r.task.follow <- struct{}{}:
		default:
		}
		s.running.Go(func() {
			if _, err := r.task.send(ctx, 0, nil); err == nil {
				s.mu.Lock()
				delete(s.following, token)
				s.mu.Unlock()
				s.wake()
			}
		})
	}
}

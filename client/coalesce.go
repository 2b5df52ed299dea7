package client

import (
	"container/list"
	"context"
	"runtime"
	"sync"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	// maxSending is how many batches are under way at a time. With two, one is on
	// its way while the cluster works on the other; with more they would be smaller.
	maxSending    = 2
	maxBatchCalls = 512
	maxBatchBytes = 1 << 20

	maxWaitingCalls = 8192
	maxWaitingBytes = 64 << 20
)

// A queue gathers calls into batches. It has no timer: a call that finds the
// way free is sent at once, and what comes while batches are under way waits for
// one of them to end and then goes together.
type queue struct {
	writes bool
	ctx    context.Context // what batches are sent under; it ends with the client
	send   func(*batch)    // returns when no call of the batch is without an answer

	senders sync.WaitGroup

	mu      sync.Mutex
	waiting *list.List // of *call, oldest first
	bytes   int        // of those waiting
	sending int        // batches
	closed  bool
}

func newQueue(ctx context.Context, writes bool, send func(*batch)) *queue {
	return &queue{ctx: ctx, writes: writes, send: send, waiting: list.New()}
}

// A call is a write or a brief read and, in the end, its answer.
type call struct {
	message  *pb.BatchCall
	size     int // in a batch, in bytes
	deadline time.Time
	forward  bool          // see WithForwarding
	done     chan struct{} // closed when body and err are set

	// mu of the queue guards what follows. After done is closed body and err do
	// not change and may be read without it.
	place *list.Element // among those waiting; nil once it is in a batch
	batch *batch        // nil while it waits
	sent  bool          // a write in an attempt that is under way
	open  bool          // a write was sent and it is not known what became of it
	over  bool
	body  []byte
	err   error // until the call is over, the Unavailable fault of the last attempt

	superseded error // the last refusal by an older generation
}

// do sends the message, in a batch, and waits for its answer until ctx ends. ctx
// has a deadline. size is that of the message in a batch, in bytes.
func (q *queue) do(ctx context.Context, message *pb.BatchCall, size int) ([]byte, error) {
	if ctx.Err() != nil {
		return nil, fault.Unserved(fault.Definite, "%s; the call was not sent", reasonOf(ctx.Err()))
	}
	deadline, _ := ctx.Deadline()
	c := &call{message: message, size: size, deadline: deadline, forward: isForwarding(ctx), done: make(chan struct{})}
	alone, err := q.add(c)
	if err != nil {
		return nil, err
	}
	if alone != nil {
		stop := context.AfterFunc(ctx, func() { q.withdraw(c, reasonOf(ctx.Err())) })
		q.send(alone)
		stop()
		q.leave()
		q.senders.Done()
	}
	select {
	case <-c.done:
	case <-ctx.Done():
		q.withdraw(c, reasonOf(ctx.Err()))
	}
	return c.body, c.err
}

// first reports whether nothing of the queue is under way. Then the caller may make its call by
// itself, which costs less, and calls end after it. Meanwhile others gather.
func (q *queue) first() (end func(), ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.sending > 0 {
		return nil, false
	}
	q.sending++
	return q.leave, true
}

// leave frees the way after a caller has made its call by itself.
func (q *queue) leave() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.sending--
	if q.waiting.Len() > 0 {
		q.start()
	}
}

// start sends those that wait. mu is held.
func (q *queue) start() {
	q.sending++
	first := q.take()
	q.senders.Go(func() { q.run(first) })
}

// add queues the call. If nothing else is under way, it gives a batch of this call alone, which
// the caller sends itself: another goroutine would first have to wake and to grow its stack.
func (q *queue) add(c *call) (alone *batch, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case q.closed:
		return nil, errClosed()
	case q.waiting.Len() >= maxWaitingCalls:
		return nil, fault.Exhausted.New("%d calls wait to be sent: that is the limit", maxWaitingCalls)
	case q.bytes+c.size > maxWaitingBytes:
		return nil, fault.Exhausted.New("calls of %d bytes wait to be sent: with this one of %d they would be over the limit of %d", q.bytes, c.size, maxWaitingBytes)
	}
	c.place = q.waiting.PushBack(c)
	q.bytes += c.size
	switch {
	case q.sending == 0:
		q.sending++
		q.senders.Add(1)
		alone = q.take()
	case q.sending < maxSending:
		q.start()
	}
	return alone, nil
}

// run sends the batch, and then what has come to wait meanwhile, until there is
// nothing.
func (q *queue) run(b *batch) {
	for b != nil {
		q.send(b)
		b.cancel()
		// Callers who got an answer often have another call at once: these go together.
		runtime.Gosched()
		b = q.next()
	}
}

// next gives the batch to send after one has ended, or nil.
func (q *queue) next() *batch {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.waiting.Len() == 0 {
		q.sending--
		return nil
	}
	return q.take()
}

// take makes a batch of the calls that have waited longest. At least one must
// wait. mu is held.
func (q *queue) take() *batch {
	b := &batch{queue: q}
	bytes, latest, ctx := 0, time.Time{}, WithForwarding(q.ctx)
	for e := q.waiting.Front(); e != nil && len(b.calls) < maxBatchCalls; e = q.waiting.Front() {
		c := e.Value.(*call)
		if len(b.calls) > 0 && bytes+c.size > maxBatchBytes {
			break
		}
		q.remove(c)
		c.batch = b
		b.calls = append(b.calls, c)
		bytes += c.size
		if c.deadline.After(latest) {
			latest = c.deadline
		}
		if !c.forward {
			ctx = q.ctx
		}
	}
	b.unanswered = len(b.calls)
	b.ctx, b.cancel = context.WithDeadline(ctx, latest)
	return b
}

// remove takes a call out of those waiting. mu is held.
func (q *queue) remove(c *call) {
	q.waiting.Remove(c.place)
	q.bytes -= c.size
	c.place = nil
}

// withdraw ends a call whose caller waits no longer, unless it is over.
func (q *queue) withdraw(c *call, reason string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case c.over:
	case c.place != nil:
		q.remove(c)
		c.settle(nil, fault.Unserved(fault.Definite, "%s; the call was waiting to be sent", reason))
	case c.err != nil:
		c.settle(nil, conclude(afterLastAttempt(reason, c.err), c.sent || c.open, 0))
	default:
		c.settle(nil, conclude(fault.Unavailable.New("%s", reason), c.sent || c.open, 0))
	}
}

// close ends the calls that wait and waits for the batches under way, which end
// because ctx has.
func (q *queue) close() {
	q.mu.Lock()
	q.closed = true
	for e := q.waiting.Front(); e != nil; e = q.waiting.Front() {
		c := e.Value.(*call)
		q.remove(c)
		c.settle(nil, errClosed())
	}
	q.mu.Unlock()
	q.senders.Wait()
}

// settle gives a call its answer. mu is held.
func (c *call) settle(body []byte, err error) {
	c.over, c.body, c.err = true, body, err
	close(c.done)
	if c.batch == nil {
		return
	}
	c.batch.unanswered--
	if c.batch.unanswered == 0 {
		c.batch.cancel()
	}
}

// note takes in how an attempt ended that the call was in. An answer ends the
// call; an Unavailable fault does not and is given back. mu is held.
func (c *call) note(body []byte, index uint64, err error) error {
	c.sent = false
	if !isRetryable(err) {
		c.settle(body, conclude(err, c.open, index))
		return nil
	}
	c.open = c.open || c.batch.queue.writes && isOpen(err)
	if isSuperseded(err) {
		c.superseded = err
	}
	c.err = mentionSuperseded(err, c.superseded)
	return err
}

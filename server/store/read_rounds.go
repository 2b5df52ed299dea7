package store

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"acquired/proto/fault"
	"acquired/server/transport/call"
)

// A latest read needs a round of confirmation that began after it arrived: see readindex.go. This file decides when
// rounds begin. It reads the clock only to pace them, so a wrong clock cannot make a read stale.
//
// If each round waited for the previous one, a read under load would wait for up to two. If each read began its own,
// the rounds would cost more CPU than the reads. So rounds overlap while they wait for the network, but not while
// they wait for a busy CPU.

const (
	// readIndexTimeout limits one round of confirmation. The caller's own deadline also applies.
	readIndexTimeout = 3 * time.Second
	// maxReadRounds is the most rounds in flight.
	maxReadRounds = 8
	// minRoundGap is the least time between the starts of overlapping rounds.
	minRoundGap = 100 * time.Microsecond
)

// readIndexer returns indexes for latest reads. All reads that arrive before a round begins share it.
type readIndexer struct {
	store *Store
	// wanted is signalled when next is due.
	wanted chan struct{}
	// quickest lists the voters that confirmed this node's term last time.
	quickest atomic.Pointer[[]string]
	// wasShared is set if the last round had several reads.
	wasShared atomic.Bool

	mu        sync.Mutex
	next      *readRound // not begun yet; nil if no read is waiting
	inFlight  int
	lastBegan time.Time
	durations roundDurations
}

type readRound struct {
	reads int
	// isDue is set once the round has been offered to the goroutines that run rounds.
	isDue bool
	done  chan struct{}
	index uint64
	err   error
}

func newReadIndexer(s *Store) *readIndexer {
	r := &readIndexer{store: s, wanted: make(chan struct{}, 1), durations: roundDurations{gap: minRoundGap}}
	for range maxReadRounds {
		s.running.Go(r.run)
	}
	return r
}

// index returns the index that the state must reach before it can serve a latest read that begins now.
func (r *readIndexer) index(ctx context.Context) (uint64, error) {
	round := r.nextRound()
	select {
	case <-round.done:
		return round.index, round.err
	case <-r.store.life.Done():
		return 0, call.ErrStopping()
	case <-ctx.Done():
		return 0, call.LeaderChange(fault.Definite, "timed out waiting for a quorum to confirm the leader")
	}
}

// nextRound returns a round that has not begun yet, and makes sure that it will.
func (r *readIndexer) nextRound() *readRound {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.next == nil {
		r.next = &readRound{done: make(chan struct{})}
	}
	r.next.reads++
	r.offerIfDue()
	return r.next
}

// offerIfDue lets the next round begin, unless another one has only just begun. It is called whenever a read arrives or
// a round ends. There is no timer, because an idle Go process cannot sleep for less than a millisecond.
func (r *readIndexer) offerIfDue() {
	if r.next == nil || r.next.isDue {
		return
	}
	if r.inFlight > 0 && time.Since(r.lastBegan) < r.durations.gap {
		return
	}
	r.next.isDue = true
	r.wanted <- struct{}{}
}

// run runs one round after another. It is long-lived, because a new goroutine for each round would have
// to grow its stack.
func (r *readIndexer) run() {
	for {
		select {
		case <-r.wanted:
		case <-r.store.life.Done():
			return
		}
		round, began := r.beginRound()
		ctx, cancel := context.WithTimeout(r.store.life, readIndexTimeout)
		round.index, round.err = r.store.readIndex(ctx)
		cancel()
		r.endRound(round, time.Since(began))
	}
}

func (r *readIndexer) beginRound() (round *readRound, began time.Time) {
	if r.wasShared.Load() {
		runtime.Gosched() // Reads that have arrived but not run yet join this round.
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	round = r.next
	r.next = nil
	r.wasShared.Store(round.reads > 1)
	r.inFlight++
	r.lastBegan = time.Now()
	return round, r.lastBegan
}

func (r *readIndexer) endRound(round *readRound, took time.Duration) {
	close(round.done)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.inFlight--
	if round.err == nil {
		r.durations.add(took)
	}
	r.offerIfDue()
}

// roundDurations derives the gap between overlapping rounds from the durations of earlier rounds.
type roundDurations struct {
	sample []time.Duration
	gap    time.Duration
}

// roundsPerSample is how many rounds pass between two changes of the gap.
const roundsPerSample = 32

// add notes how long a round took. The quickest round of a sample shows the delay of the network, which maxReadRounds
// can share. What the median round takes beyond that was spent waiting for a CPU, and more rounds would add to it.
func (d *roundDurations) add(took time.Duration) {
	d.sample = append(d.sample, took)
	if len(d.sample) < roundsPerSample {
		return
	}
	slices.Sort(d.sample)
	network := d.sample[0]
	waiting := d.sample[roundsPerSample/2] - network
	d.sample = d.sample[:0]
	if waiting > network {
		d.gap = readIndexTimeout // no round takes longer, so none overlap
		return
	}
	d.gap = max(minRoundGap, network/maxReadRounds, waiting)
}

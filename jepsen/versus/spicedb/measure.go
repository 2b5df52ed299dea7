package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"acquired/jepsen/versus/internal/harness"
)

// A row is a line of the table.
type row struct {
	name    string
	callers int
	// ask makes one call, and verifies its answer.
	ask func(context.Context, *world, side, *rand.Rand) error
	// during is nil if nothing is written.
	during *writer
}

// roleRows are measured before any grant exists.
var roleRows = []row{
	{name: "check", callers: 1, ask: checkRandom},
	{name: "check", callers: 16, ask: checkRandom},
	{name: "consistent check", callers: 1, ask: checkConsistent},
	{name: "consistent check", callers: 16, ask: checkConsistent},
	{name: "stale check", callers: 16, ask: checkStale},
	{name: "repeated check", callers: 16, ask: checkRepeated},
	{name: "a user's files", callers: 4, ask: listFiles},
	{name: "a file's readers", callers: 4, ask: listReaders},
	{name: "check", callers: 16, ask: checkRandom, during: memberships},
	{name: "consistent check", callers: 16, ask: checkConsistent, during: memberships},
	{name: "a user's files", callers: 4, ask: listFiles, during: memberships},
	{name: "a file's readers", callers: 4, ask: listReaders, during: memberships},
	{name: "a user's files", callers: 4, ask: listFiles, during: newFiles},
}

var grantRows = []row{
	{name: "check", callers: 1, ask: checkWithGrants, during: grantChanges},
	{name: "check", callers: 16, ask: checkWithGrants, during: grantChanges},
	{name: "consistent check", callers: 16, ask: checkConsistentWithGrants, during: grantChanges},
	{name: "a user's files", callers: 4, ask: listFilesWithGrants, during: grantChanges},
	{name: "a file's readers", callers: 4, ask: listReadersWithGrants, during: grantChanges},
}

func (r row) title() string {
	if r.during != nil {
		return r.name + ", while " + r.during.name
	}
	return r.name
}

// measure fills in the results. The sides take turns to go first.
func (t *table) measure(ctx context.Context, s settings, w *world) error {
	t.results = make([][]result, len(t.rows))
	for i := range t.results {
		t.results[i] = make([]result, len(t.sides))
	}
	for round := range s.rounds {
		for i, r := range t.rows {
			seed := uint64(round*len(t.rows) + i)
			for turn := range t.sides {
				which := (round + turn) % len(t.sides)
				label := fmt.Sprintf("round %d, %s, %d callers, %s", round+1, r.title(), r.callers, t.sides[which])
				calls, writes, err := r.measure(ctx, w, t.sides[which], seed, s.duration)
				if err != nil {
					return fmt.Errorf("%s: %w", label, err)
				}
				if r.during != nil {
					log.Printf("%s: %s %.1f times a second", t.sides[which], r.during.name, writes)
				}
				log.Printf("%s: %.0f", label, calls)
				result := &t.results[i][which]
				result.calls, result.writes = append(result.calls, calls), append(result.writes, writes)
			}
		}
	}
	return nil
}

// measure returns calls and writes per second after a warm-up. The seed decides the questions.
func (r row) measure(ctx context.Context, w *world, s side, seed uint64, duration time.Duration) (calls, writes float64, err error) {
	var written atomic.Int64
	if r.during != nil {
		stop, result := make(chan struct{}), make(chan error)
		go func() { result <- r.during.run(ctx, w, s, &written, stop) }()
		defer func() {
			close(stop)
			err = errors.Join(err, <-result)
		}()
	}
	randoms := make([]*rand.Rand, r.callers)
	for caller := range randoms {
		randoms[caller] = rand.New(rand.NewPCG(seed, uint64(caller)))
	}
	ask := func(ctx context.Context, caller, _ int) error { return r.ask(ctx, w, s, randoms[caller]) }
	if _, err := harness.Drive(ctx, r.callers, duration/10, ask); err != nil {
		return 0, 0, err
	}
	written.Store(0)
	start := time.Now()
	calls, err = harness.Drive(ctx, r.callers, duration, ask)
	return calls, float64(written.Load()) / time.Since(start).Seconds(), err
}

package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"time"

	"acquired/jepsen/versus/internal/harness"
)

// A row is a line of the table.
type row struct {
	name    string
	callers int
	// ask makes one call, and verifies its answer.
	ask      func(context.Context, *world, side, *rand.Rand) error
	changing bool
}

var rows = []row{
	{name: "check", callers: 1, ask: checkRandom},
	{name: "check", callers: 16, ask: checkRandom},
	{name: "consistent check", callers: 1, ask: checkConsistent},
	{name: "consistent check", callers: 16, ask: checkConsistent},
	{name: "repeated check", callers: 16, ask: checkRepeated},
	{name: "a user's files", callers: 4, ask: listFiles},
	{name: "a file's readers", callers: 4, ask: listReaders},
	{name: "check", callers: 16, ask: checkRandom, changing: true},
	{name: "consistent check", callers: 16, ask: checkConsistent, changing: true},
	{name: "a user's files", callers: 4, ask: listFiles, changing: true},
	{name: "a file's readers", callers: 4, ask: listReaders, changing: true},
}

func (r row) title() string {
	if r.changing {
		return r.name + ", while memberships change"
	}
	return r.name
}

// measureAll returns calls per second by row, side and round. The sides take turns to go first.
func measureAll(ctx context.Context, s settings, w *world, sides [2]side) ([][2][]float64, error) {
	rates := make([][2][]float64, len(rows))
	for round := range s.rounds {
		for i, r := range rows {
			seed := uint64(round*len(rows) + i)
			for turn := range sides {
				which := (round + turn) % len(sides)
				label := fmt.Sprintf("round %d, %s, %d callers, %s", round+1, r.title(), r.callers, sides[which])
				rate, err := r.measure(ctx, w, sides[which], seed, s.duration)
				if err != nil {
					return nil, fmt.Errorf("%s: %w", label, err)
				}
				log.Printf("%s: %.0f", label, rate)
				rates[i][which] = append(rates[i][which], rate)
			}
		}
	}
	return rates, nil
}

// measure returns calls per second after a warm-up. The seed decides the questions.
func (r row) measure(ctx context.Context, w *world, s side, seed uint64, duration time.Duration) (rate float64, err error) {
	if r.changing {
		stop, result := make(chan struct{}), make(chan error)
		go func() { result <- changeMemberships(ctx, w, s, stop) }()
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
		return 0, err
	}
	return harness.Drive(ctx, r.callers, duration, ask)
}

const changeInterval = 100 * time.Millisecond

// changeMemberships has the guest of one group after another join and leave, and verifies each change.
func changeMemberships(ctx context.Context, w *world, s side, stop <-chan struct{}) error {
	ticker := time.NewTicker(changeInterval)
	defer ticker.Stop()
	for group := 0; ; group = (group + 1) % w.groups() {
		for _, isMember := range []bool{true, false} {
			q := question{user: w.guestOf(group), file: group * filesPerFolder, allowed: isMember}
			if err := s.setMember(ctx, q.user, group, isMember); err != nil {
				return err
			}
			if err := q.verify(ctx, s, true); err != nil {
				return err
			}
			<-ticker.C
		}
		select {
		case <-stop:
			return nil
		default:
		}
	}
}

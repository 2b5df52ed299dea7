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
	ask func(context.Context, *world, side, *rand.Rand) error
	// during is nil if nothing is written.
	during *writer
}

// A writer changes the world during a measurement.
type writer struct {
	name  string
	write func(ctx context.Context, w *world, s side, step int) error
}

var (
	memberships = &writer{"memberships change", changeMembership}
	newFiles    = &writer{"files are created", createFile}
)

var rows = []row{
	{name: "check", callers: 1, ask: checkRandom},
	{name: "check", callers: 16, ask: checkRandom},
	{name: "consistent check", callers: 1, ask: checkConsistent},
	{name: "consistent check", callers: 16, ask: checkConsistent},
	{name: "repeated check", callers: 16, ask: checkRepeated},
	{name: "a user's files", callers: 4, ask: listFiles},
	{name: "a file's readers", callers: 4, ask: listReaders},
	{name: "check", callers: 16, ask: checkRandom, during: memberships},
	{name: "consistent check", callers: 16, ask: checkConsistent, during: memberships},
	{name: "a user's files", callers: 4, ask: listFiles, during: memberships},
	{name: "a file's readers", callers: 4, ask: listReaders, during: memberships},
	{name: "a user's files", callers: 4, ask: listFiles, during: newFiles},
}

func (r row) title() string {
	if r.during != nil {
		return r.name + ", while " + r.during.name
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
	if r.during != nil {
		stop, result := make(chan struct{}), make(chan error)
		go func() { result <- r.during.run(ctx, w, s, stop) }()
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

// run writes until it is stopped, and logs its rate. It writes in pairs, so that no guest remains in a group.
func (wr *writer) run(ctx context.Context, w *world, s side, stop <-chan struct{}) error {
	ticker := time.NewTicker(changeInterval)
	defer ticker.Stop()
	start, steps := time.Now(), 0
	for {
		for range 2 {
			if err := wr.write(ctx, w, s, steps); err != nil {
				return err
			}
			steps++
			<-ticker.C
		}
		select {
		case <-stop:
			log.Printf("%s: %s %.1f times a second", s, wr.name, float64(steps)/time.Since(start).Seconds())
			return nil
		default:
		}
	}
}

// changeMembership has the guest of one group after another join and leave, and verifies each change.
func changeMembership(ctx context.Context, w *world, s side, step int) error {
	group, isMember := step/2%w.groups(), step%2 == 0
	q := question{user: w.guestOf(group), file: group * filesPerFolder, allowed: isMember}
	if err := s.setMember(ctx, q.user, group, isMember); err != nil {
		return err
	}
	err := q.verify(ctx, s, true)
	if _, isPeer := s.(*spiceDB); !isPeer || err == nil {
		return err
	}
	// Concurrent checks in SpiceDB share one lookup of the newest revision, which can predate the change.
	log.Printf("%s: asking again after a change: %v", s, err)
	for deadline := time.Now().Add(10 * time.Second); err != nil && time.Now().Before(deadline); {
		err = q.verify(ctx, s, true)
	}
	return err
}

func createFile(ctx context.Context, w *world, s side, _ int) error {
	w.created++
	return s.createFile(ctx, w.files()+w.created)
}

package main

import (
	"context"
	"errors"
	"log"
	"sync"
	"sync/atomic"
	"time"
)

// A writer changes the world during a measurement. Each of its callers writes once in every interval.
type writer struct {
	name     string
	callers  int
	interval time.Duration
	write    func(ctx context.Context, w *world, s side, caller, step int) error
}

var (
	memberships  = &writer{"memberships change", 1, 100 * time.Millisecond, changeMembership}
	newFiles     = &writer{"files are created", 1, 100 * time.Millisecond, createFile}
	grantChanges = &writer{"grants change", grantWriters, grantWriteInterval, changeGrant}
)

// run writes until it is stopped, and counts the completed writes.
func (wr *writer) run(ctx context.Context, w *world, s side, writes *atomic.Int64, stop <-chan struct{}) error {
	var callers sync.WaitGroup
	errs := make([]error, wr.callers)
	for caller := range wr.callers {
		callers.Go(func() { errs[caller] = wr.runCaller(ctx, w, s, caller, writes, stop) })
	}
	callers.Wait()
	return errors.Join(errs...)
}

// runCaller writes in pairs, so that no guest remains in a group and no grant remains revoked.
func (wr *writer) runCaller(ctx context.Context, w *world, s side, caller int, writes *atomic.Int64, stop <-chan struct{}) error {
	time.Sleep(wr.interval * time.Duration(caller) / time.Duration(wr.callers)) // spreads the writes evenly
	ticker := time.NewTicker(wr.interval)
	defer ticker.Stop()
	for step := 0; ; {
		for range 2 {
			if err := wr.write(ctx, w, s, caller, step); err != nil {
				return err
			}
			step++
			writes.Add(1)
			<-ticker.C
		}
		select {
		case <-stop:
			return nil
		default:
		}
	}
}

// changeMembership has the guest of one group after another join and leave, and verifies each change.
func changeMembership(ctx context.Context, w *world, s side, _, step int) error {
	group, isMember := step/2%w.groups(), step%2 == 0
	q := question{user: w.guestOf(group), file: group * filesPerFolder, allowed: isMember}
	if err := s.setMember(ctx, q.user, group, isMember); err != nil {
		return err
	}
	return verifyChange(ctx, s, q)
}

// verifyChange asks a consistent question whose answer has just changed.
func verifyChange(ctx context.Context, s side, q question) error {
	err := q.verify(ctx, s, consistent)
	if _, isPeer := s.(*spiceDB); !isPeer || err == nil {
		return err
	}
	// Concurrent checks in SpiceDB share one lookup of the newest revision, which can predate the change.
	log.Printf("%s: asking again after a change: %v", s, err)
	for deadline := time.Now().Add(10 * time.Second); err != nil && time.Now().Before(deadline); {
		err = q.verify(ctx, s, consistent)
	}
	return err
}

func createFile(ctx context.Context, w *world, s side, _, _ int) error {
	w.created++
	return s.createFile(ctx, w.files()+w.created)
}

package acl_test

import (
	"fmt"
	"slices"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
)

// A process caches the roles of only one tree, so the tests of this file are not parallel.

func TestRepeatedWhoCanIsCheaper(t *testing.T) {
	f := newFileServer(folderLayouts[1], 20, 3)
	first := f.list(t, "WhoCan", 0)
	f.createFile()
	if got := f.list(t, "WhoCan", 0); got >= first {
		t.Errorf("got %d units of work, want less than the first query's %d", got, first)
	}
}

func TestRepeatedWhoCanAgreesWithTheReference(t *testing.T) {
	seed := firstSeed(t)
	for i := range uint64(12) {
		t.Run(fmt.Sprintf("ACQUIRED_SEED=%d", seed+i), func(t *testing.T) {
			s := newWorkshop(t, seed+i)
			s.furnish()
			for range 40 {
				s.mutateOnce()
				s.apply()
				s.m.View(func(v *command.ReadView) {
					for range 30 {
						s.compareWhoCanWithReference(v, pick(s, operations), pick(s, s.w.paths()))
					}
				})
			}
		})
	}
}

func (s *workshop) compareWhoCanWithReference(v *command.ReadView, operation, p string) {
	res, err := ask(v, somebody{operator: true}, acl.WhoCan, &pb.WhoCanRequest{Operation: operation, Path: p})
	want := slices.DeleteFunc(s.w.principals(), func(principal string) bool {
		return !s.w.may(somebody{path: principal}, operation, p, v.Time)
	})
	slices.Sort(want)
	if err != nil || !slices.Equal(res.Principals, want) {
		s.t.Fatalf("who can %s %s: got %q, %v, want %q", operation, p, res.GetPrincipals(), err, want)
	}
}

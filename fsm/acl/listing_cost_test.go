package acl_test

import (
	"fmt"
	"slices"
	"testing"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	pb "acquired/proto/acquired/v1"
)

// fileServer is a tree in which each group may read one folder, and each user is in three groups.
type fileServer struct {
	estate
	folderLayout
	groups, users int
}

// folderLayout is one of the usual ways to write such rules.
type folderLayout struct {
	name string
	// folder is the format of a folder's path.
	folder string
	// inherited are the operations that all users have on /data, and restricted those that a folder limits to its group.
	inherited, restricted []string
	local                 bool
}

var folderLayouts = []folderLayout{
	{name: "granted", folder: "/data/f%d", inherited: []string{"View"}, restricted: []string{"Read"}},
	{name: "narrowed", folder: "/data/f%d", inherited: []string{"View", "Read"}, restricted: []string{"Read"}},
	{name: "hidden", folder: "/data/f%d", inherited: []string{"View", "Read"}, restricted: []string{"View"}},
	{name: "nested", folder: "/data/f%d/shared", inherited: []string{"View"}, restricted: []string{"Read"}},
	{name: "local", folder: "/data/f%d", restricted: []string{"View", "Read"}, local: true},
}

var fileService = somebody{path: "/workload/files"}

func fileUser(i int) string { return fmt.Sprintf("/user/u%d", i) }

func newFileServer(layout folderLayout, groups, filesPerFolder int) *fileServer {
	f := &fileServer{estate: estate{machine: fsm.New(kv.NewMemory())}, folderLayout: layout, groups: groups, users: groups * 15 / 2}
	f.add(leafAt(fileService.path))
	f.annotate(fileService.path, note{tag: "applied-role", role: "/role/service"})
	restrict := func(p, role string, local bool, operations ...string) {
		for _, o := range operations {
			f.annotate(p, note{tag: "clause", operation: o, local: local, sets: [][]string{{role, "/role/service"}}})
		}
	}
	for user := range f.users {
		f.add(leafAt(fileUser(user)))
		for i := range 3 {
			f.annotate(fileUser(user), note{tag: "applied-role", role: benchRole((3*user + i) % groups)})
		}
	}
	for group := range groups {
		for file := range filesPerFolder {
			f.add(leafAt(fmt.Sprintf(f.folder+"/%d", group, file)))
		}
		restrict(fmt.Sprintf(f.folder, group), benchRole(group), f.local, f.restricted...)
	}
	f.annotate("/user", note{tag: "applied-role", role: "/role/member"})
	restrict("/user", "/role/admin", false, "View", "Read")
	restrict("/data", "/role/member", false, f.inherited...)
	f.apply()
	return f
}

// changeMembership rewrites a role, which invalidates the cached roles of all principals.
func (f *fileServer) changeMembership() {
	f.add(takenOff(fileUser(0), "applied-role", 1, 0))
	f.annotate(fileUser(0), note{tag: "applied-role", unique: 1, role: benchRole(0)})
	f.apply()
}

var listingNames = []string{"WhatCan", "WhoCan"}

// list runs the i-th query of a listing, and returns its units of work.
func (f *fileServer) list(t testing.TB, listing string, i int) int64 {
	v := f.machine.View(fileService.caller())
	defer v.Close()
	counted := *v
	counted.View = v.CountingWork()
	var err error
	if listing == "WhatCan" {
		_, err = acl.WhatCan.Ask(&counted, &pb.WhatCanRequest{Principal: fileUser(i % f.users), Operation: "Read"})
	} else {
		_, err = acl.WhoCan.Ask(&counted, &pb.WhoCanRequest{Path: fmt.Sprintf(f.folder, i%f.groups), Operation: "Read"})
	}
	if err != nil {
		t.Fatal(err)
	}
	return kv.MeterOf(counted.View).Used()
}

// warmUpQueries is enough for WhatCan to index the tree. A process keeps the index of only one tree, so
// the tests of this file are not parallel.
const warmUpQueries = 20

func TestListingCostFollowsTheAnswer(t *testing.T) {
	for _, layout := range folderLayouts {
		small, large := newFileServer(layout, 20, 3), newFileServer(layout, 200, 3)
		for _, listing := range listingNames {
			steadyWork := func(f *fileServer) (work int64) {
				for i := range warmUpQueries {
					f.changeMembership()
					work = f.list(t, listing, i)
				}
				return work
			}
			if got, want := steadyWork(large), steadyWork(small); got > want*5/4 {
				t.Errorf("%s, %s folders: got %d units of work at ten times the size, want about %d", listing, layout.name, got, want)
			}
		}
	}
}

// The index that repeated listings build must not outlive a change of the tree, or the start or expiry of a rule.
func TestRepeatedWhatCanAgreesWithTheReference(t *testing.T) {
	seed := firstSeed(t)
	for i := range uint64(12) {
		t.Run(fmt.Sprintf("ACQUIRED_SEED=%d", seed+i), func(t *testing.T) {
			s := newWorkshop(t, seed+i)
			s.furnish()
			asked := []string{"View", pick(s, operations)}
			for range 20 {
				if s.oneIn(3) {
					s.m.Apply()
				} else {
					s.mutateOnce()
				}
				s.apply()
				s.m.View(func(v *command.Reading) {
					for range 4 * warmUpQueries {
						s.compareWhatCanWithReference(v, pick(s, asked))
					}
				})
			}
		})
	}
}

func (s *workshop) compareWhatCanWithReference(v *command.Reading, operation string) {
	about, under := pick(s, s.w.holders()), "/"
	if s.oneIn(3) {
		under = pick(s, s.ever)
	}
	got, err := inPages(s.rand.IntN, func(cursor string, limit uint32) ([]string, string, error) {
		req := &pb.WhatCanRequest{Principal: about, Operation: operation, Under: under, Cursor: cursor, Limit: limit}
		res, err := ask(v, somebody{operator: true}, acl.WhatCan, req)
		return res.GetPaths(), res.GetCursor(), err
	})
	want := slices.DeleteFunc(s.w.paths(), func(p string) bool {
		return !within(under, p) || !s.w.may(somebody{path: about}, operation, p, v.Time)
	})
	if err != nil || !slices.Equal(got, want) {
		s.t.Fatalf("what %s can %s under %s: got %q, %v, want %q", about, operation, under, got, err, want)
	}
}

// BenchmarkListings has 3,000 users and 100,000 files, and then ten times as many. With changing
// memberships, the time includes one change for every ten queries.
func BenchmarkListings(b *testing.B) {
	for _, scale := range []int{1, 10} {
		b.Run(fmt.Sprintf("scale=%d", scale), func(b *testing.B) {
			f := newFileServer(folderLayouts[1], 400*scale, 250)
			for _, listing := range listingNames {
				b.Run(listing, func(b *testing.B) { f.benchmark(b, listing, false) })
				b.Run(listing+"Changing", func(b *testing.B) { f.benchmark(b, listing, true) })
			}
		})
	}
}

func (f *fileServer) benchmark(b *testing.B, listing string, changing bool) {
	for i := range warmUpQueries {
		f.list(b, listing, i)
	}
	b.ReportAllocs()
	var work int64
	for i := 0; b.Loop(); i++ {
		if changing && i%10 == 0 {
			f.changeMembership()
		}
		work += f.list(b, listing, i)
	}
	b.ReportMetric(float64(work)/float64(b.N), "work/op")
}

package acl_test

import (
	"fmt"
	"slices"
	"testing"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
)

// fileServer is a tree in which each group may read one folder, and each user is in three groups.
type fileServer struct {
	estate
	folderLayout
	groups, users, filesPerFolder int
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
	f.filesPerFolder = filesPerFolder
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

// workOf returns the units of work of the service's queries.
func (f *fileServer) workOf(queries func(*command.ReadView)) int64 {
	v := f.machine.View(fileService.caller())
	defer v.Close()
	counted := *v
	counted.View = v.CountingWork()
	queries(&counted)
	return kv.MeterOf(counted.View).Used()
}

// whatCan checks the number of paths in a page, and returns its units of work.
func (f *fileServer) whatCan(t testing.TB, req *pb.WhatCanRequest, want int) int64 {
	return f.workOf(func(v *command.ReadView) {
		answer, err := acl.WhatCan.Ask(v, req)
		res, _ := answer.(*pb.WhatCanResponse)
		if err != nil || len(res.Paths) != want {
			t.Fatalf("%s folders, %v: got %d paths, %v, want %d", f.name, req, len(res.GetPaths()), err, want)
		}
	})
}

// readable returns how many paths each user may read.
func (f *fileServer) readable() int {
	paths := 3
	if !f.local {
		paths += 3 * f.filesPerFolder
	}
	if f.isDataReadable() {
		paths++
	}
	return paths
}

func (l *folderLayout) isDataReadable() bool { return slices.Contains(l.inherited, "Read") }

// list runs the i-th query of a listing, and returns its units of work.
func (f *fileServer) list(t testing.TB, listing string, i int) int64 {
	if listing == "WhatCan" {
		return f.whatCan(t, &pb.WhatCanRequest{Principal: fileUser(i % f.users), Operation: "Read"}, f.readable())
	}
	return f.workOf(func(v *command.ReadView) {
		answer, err := acl.WhoCan.Ask(v, &pb.WhoCanRequest{Path: fmt.Sprintf(f.folder, i%f.groups), Operation: "Read"})
		res, _ := answer.(*pb.WhoCanResponse)
		if got := len(res.GetPrincipals()); err != nil || got != 23 && got != 24 {
			t.Fatalf("got %d readers, %v, want the service and 22 or 23 users", got, err)
		}
	})
}

// warmUpQueries is enough for WhatCan to index the tree. A process keeps the index of only one tree, so
// the tests of this file are not parallel.
const warmUpQueries = 50

// steadyWork returns the work of the last of many listings, each of which follows a change.
func (f *fileServer) steadyWork(t *testing.T, listing string, change func(*fileServer)) (work int64) {
	for range warmUpQueries {
		change(f)
		work = f.list(t, listing, 0)
	}
	return work
}

// createFile adds a file that the first user may not read.
func (f *fileServer) createFile() {
	f.add(leafAt(fmt.Sprintf(f.folder+"/new%d", 9, f.index)))
	f.apply()
}

// addDepartment adds many folders that all require one role.
func (f *fileServer) addDepartment(folder, role string) {
	for i := range f.groups {
		p := fmt.Sprintf(folder, i)
		f.add(leafAt(p + "/file"))
		for _, o := range f.restricted {
			f.annotate(p, note{tag: "clause", operation: o, sets: [][]string{{role}}})
		}
	}
	f.apply()
}

func TestListingCostFollowsTheAnswer(t *testing.T) {
	for _, layout := range folderLayouts {
		small, large := newFileServer(layout, 20, 3), newFileServer(layout, 200, 3)
		compare := func(listing, situation string, change func(*fileServer)) {
			if got, want := large.steadyWork(t, listing, change), small.steadyWork(t, listing, change); got > want*5/4 {
				t.Errorf("%s, %s folders, %s: got %d units of work at ten times the size, want about %d", listing, layout.name, situation, got, want)
			}
		}
		for _, listing := range listingNames {
			compare(listing, "changing memberships", (*fileServer).changeMembership)
		}
		// If /data is readable, a new file between any two folders would be too, so WhatCan must look there.
		if !layout.isDataReadable() {
			compare("WhatCan", "new files", (*fileServer).createFile)
		}
		small.addDepartment("/data/scan%d", "/role/radiology")
		large.addDepartment("/data/scan%d", "/role/radiology")
		compare("WhatCan", "a large group", (*fileServer).changeMembership)
	}
}

func TestIndexCostsNoMoreThanWalking(t *testing.T) {
	for _, layout := range folderLayouts {
		f := newFileServer(layout, 200, 3)
		f.addDepartment("/data/private/%d/shared", benchRole(0))
		f.annotate("/data/private", note{tag: "clause", operation: "View", sets: [][]string{{"/role/member"}}})
		f.apply()
		costs := func() []int64 {
			return []int64{
				f.whatCan(t, &pb.WhatCanRequest{Principal: fileUser(0), Operation: "Read", Under: "/data/private"}, 0),
				f.whatCan(t, &pb.WhatCanRequest{Operation: "Read", Under: "/data", Limit: 1}, 1),
				f.whatCan(t, &pb.WhatCanRequest{Operation: "Read", Under: "/data", Limit: 150}, 150),
				f.list(t, "WhatCan", 0),
			}
		}
		walking := costs()
		for range 2 * warmUpQueries {
			f.list(t, "WhatCan", 0)
		}
		indexed := costs()
		f.createFile()
		afterCreation := costs()
		for i, want := range walking {
			if got := max(indexed[i], afterCreation[i]); got > want {
				t.Errorf("%s folders, query %d: got %d units of work, want at most %d", layout.name, i, got, want)
			}
		}
	}
}

func TestIndexFindsNewFiles(t *testing.T) {
	f := newFileServer(folderLayouts[1], 200, 3)
	walking := f.list(t, "WhatCan", 0)
	for i, p := range []string{"/data/a", "/data/f7-b", "/data/f77.txt", "/data/f990", "/data/f0/new", "/data/z"} {
		req := &pb.WhatCanRequest{Principal: fileUser(0), Operation: "Read"}
		var work int64
		for range warmUpQueries {
			work = f.whatCan(t, req, f.readable()+i)
		}
		if work > walking/4 {
			t.Fatalf("before %s: got %d units of work, want far less than the %d without an index", p, work, walking)
		}
		f.add(leafAt(p))
		f.apply()
		f.whatCan(t, req, f.readable()+i+1)
	}
}

// The index that repeated listings build must not outlive a change of the tree, or the start or expiry of a rule.
func TestRepeatedWhatCanAgreesWithTheReference(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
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
				s.m.View(func(v *command.ReadView) {
					for range 2 * warmUpQueries {
						s.compareWhatCanWithReference(v, pick(s, asked))
					}
					at := moment{v: v, w: s.w, paths: s.ever}
					for range 10 {
						at.compareWhatCan(s, pick(s, asked))
					}
				})
			}
		})
	}
}

func (s *workshop) compareWhatCanWithReference(v *command.ReadView, operation string) {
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

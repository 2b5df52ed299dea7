//go:build !quick

package acl_test

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

const (
	sharingUsers       = 3_000
	sharingFolderFiles = 250
)

// sharingEstate is a tree like that of make bench-spicedb. Each folder has a role, which may read it
// through a default clause if its number is even, and through a grant if it is odd. Each user holds the
// roles of three consecutive folders, and has personal grants on files in the other folders.
type sharingEstate struct {
	estate
	engine *kv.Memory
	files  int
	// granted has the files of each user's personal grants.
	granted [sharingUsers][]int
}

func newSharingEstate(b *testing.B, files int) *sharingEstate {
	e := &sharingEstate{engine: kv.NewMemory(), files: files}
	e.rand, e.machine = rand.New(rand.NewPCG(1, 2)), fsm.New(e.engine)
	e.raiseFormat(b)
	for _, top := range []string{"/role", "/user", "/data"} {
		e.create(top, true)
	}
	e.annotate("/", note{tag: "clause", operation: "View"})
	for folder := range e.folders() {
		e.createFolder(folder)
	}
	for user := range sharingUsers {
		e.create(e.userPath(user), false)
		for _, folder := range e.foldersOf(user) {
			e.annotate(e.userPath(user), note{tag: "applied-role", role: benchRole(folder)})
		}
	}
	e.flush()
	return e
}

func (e *sharingEstate) raiseFormat(b *testing.B) {
	body, err := proto.Marshal(&statev1.RaiseFormatRequest{Format: system.Format})
	if err != nil {
		b.Fatal(err)
	}
	e.index++
	data, err := fsm.EncodeEntry(&statev1.Entry{UnixNanos: int64(e.index), Commands: []*statev1.Command{
		{Name: system.RaiseFormat.Name, Caller: &statev1.Caller{Principal: string(command.System)}, Body: body},
	}})
	if err != nil {
		b.Fatal(err)
	}
	if result := e.machine.Apply(e.index, 1, data)[0]; result.Err != nil {
		b.Fatal(result.Err)
	}
}

func (e *sharingEstate) createFolder(folder int) {
	e.create(benchRole(folder), false)
	e.create(e.folderPath(folder), true)
	for i := range sharingFolderFiles {
		e.create(e.filePath(folder*sharingFolderFiles+i), false)
	}
	if folder%2 == 1 {
		e.grantRead(e.folderPath(folder), benchRole(folder))
		return
	}
	rule := note{tag: "clause", operation: "Read", sets: [][]string{{benchRole(folder)}}}
	clause := rule.annotation()
	clause.GetClause().IsDefault = proto.Bool(true)
	e.add(&pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: e.folderPath(folder), Annotation: clause}}})
}

func (e *sharingEstate) flush() {
	if len(e.changes) > 0 {
		e.apply()
	}
}

func (e *sharingEstate) folders() int { return e.files / sharingFolderFiles }

// foldersOf returns the folders of a user's roles. The first has a clause, and the second a grant.
func (e *sharingEstate) foldersOf(user int) []int {
	first := 2 * user % e.folders()
	return []int{first, first + 1, (first + 2) % e.folders()}
}

func (*sharingEstate) userPath(user int) string     { return fmt.Sprintf("/user/person-%d", user) }
func (*sharingEstate) folderPath(folder int) string { return fmt.Sprintf("/data/set-%d", folder) }

func (e *sharingEstate) filePath(file int) string {
	return fmt.Sprintf("%s/file-%d", e.folderPath(file/sharingFolderFiles), file)
}

func (e *sharingEstate) mayRead(user, file int) bool {
	return slices.Contains(e.foldersOf(user), file/sharingFolderFiles) || slices.Contains(e.granted[user], file)
}

func (e *sharingEstate) grantRead(p, to string) {
	e.add(&pb.Change{Change: &pb.Change_Grant{Grant: &pb.GrantPermissionRequest{Path: p, Operations: []string{"Read"}, To: []string{to}}}})
}

// share grants one file after another to a random user who cannot read it yet.
func (e *sharingEstate) share(grants int) {
	for i := range grants {
		user, file := e.rand.IntN(sharingUsers), i%e.files
		for e.mayRead(user, file) {
			user = e.rand.IntN(sharingUsers)
		}
		e.granted[user] = append(e.granted[user], file)
		e.grantRead(e.filePath(file), e.userPath(user))
	}
	e.flush()
}

func (e *sharingEstate) fileByClause(user int) int {
	return e.foldersOf(user)[0]*sharingFolderFiles + e.rand.IntN(sharingFolderFiles)
}

func (e *sharingEstate) fileByRoleGrant(user int) int {
	return e.foldersOf(user)[1]*sharingFolderFiles + e.rand.IntN(sharingFolderFiles)
}

func (e *sharingEstate) fileByPersonalGrant(user int) int {
	return e.granted[user][e.rand.IntN(len(e.granted[user]))]
}

func (e *sharingEstate) refusedFile(user int) int {
	for {
		if file := e.rand.IntN(e.files); !e.mayRead(user, file) {
			return file
		}
	}
}

// BenchmarkCheckWithGrants checks random users and files among 100,000 personal grants, and then again
// with one denial on a path that it does not ask about.
//
//	go test -run '^$' -bench WithGrants ./fsm/acl
func BenchmarkCheckWithGrants(b *testing.B) {
	e := newSharingEstate(b, 100_000)
	e.share(100_000)
	b.Run("no-denial", e.benchmarkChecks)

	e.create("/data/trial", true)
	e.add(&pb.Change{Change: &pb.Change_Deny{Deny: &pb.DenyPermissionRequest{
		Path: "/data/trial", Operations: []string{"Read"}, To: []string{e.userPath(0)},
	}}})
	e.flush()
	b.Run("denial-elsewhere", e.benchmarkChecks)
}

func (e *sharingEstate) benchmarkChecks(b *testing.B) {
	b.Run("clause", func(b *testing.B) { e.benchmarkCheck(b, e.fileByClause, true) })
	b.Run("personal-grant", func(b *testing.B) { e.benchmarkCheck(b, e.fileByPersonalGrant, true) })
	b.Run("role-grant", func(b *testing.B) { e.benchmarkCheck(b, e.fileByRoleGrant, true) })
	b.Run("refused", func(b *testing.B) { e.benchmarkCheck(b, e.refusedFile, false) })
}

func (e *sharingEstate) benchmarkCheck(b *testing.B, fileFor func(user int) int, want bool) {
	v := e.machine.View(command.Caller{})
	defer v.Close()
	const count = 1 << 16
	users, files := make([]path.Path, count), make([]path.Path, count)
	check := func(i int) {
		if got, _ := acl.May(v, users[i], command.Read, files[i]); got != want {
			b.Fatalf("may %s read %s: got %t, want %t", users[i], files[i], got, want)
		}
	}
	for i := range count {
		user := e.rand.IntN(sharingUsers)
		users[i], files[i] = path.Path(e.userPath(user)), path.Path(e.filePath(fileFor(user)))
		check(i) // fills the caches
	}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		check(i % count)
	}
}

// BenchmarkWhatCanWithGrants has users list their own files among 100,000 personal grants: three folders
// with 750 files, and about 33 single files.
func BenchmarkWhatCanWithGrants(b *testing.B) {
	e := newSharingEstate(b, 100_000)
	e.share(100_000)
	list := func(user int) {
		v := e.machine.View(somebody{path: e.userPath(user)}.caller())
		defer v.Close()
		res, err := fsm.Ask(v, acl.WhatCan, &pb.WhatCanRequest{Operation: "Read", Under: "/data"})
		if err != nil {
			b.Fatal(err)
		}
		if want := len(e.foldersOf(user))*(1+sharingFolderFiles) + len(e.granted[user]); len(res.Paths) != want {
			b.Fatalf("paths of %s: got %d, want %d", e.userPath(user), len(res.Paths), want)
		}
	}
	for user := range sharingUsers {
		list(user) // fills the caches
	}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		list(i % sharingUsers)
	}
}

// BenchmarkMemoryOfGrants reports how much a million personal grants of one operation add to the live heap
// of the state machine: once it has applied them, and after a restart. That covers their records, the index
// by subject and the marks of their paths. The first figure also has what the machine caches while it
// applies them. Neither has the tree, the garbage collector's headroom, or what a node keeps on disk: the
// engine's copy, the history and the audit log.
//
//	go test -run '^$' -bench MemoryOfGrants -benchtime 1x ./fsm/acl
func BenchmarkMemoryOfGrants(b *testing.B) {
	const grants = 1_000_000
	for _, files := range []int{100_000, 1_000_000} {
		b.Run(fmt.Sprintf("files=%d", files), func(b *testing.B) {
			for b.Loop() {
				e := newSharingEstate(b, files)
				e.restart() // discards what creating the tree has cached
				withoutGrants := e.restart()
				e.share(grants)
				applied := e.restart()
				restarted := e.restart()
				b.ReportMetric(float64(applied-withoutGrants)/grants, "B/grant")
				b.ReportMetric(float64(restarted-withoutGrants)/grants, "B/grant-after-restart")
			}
		})
	}
}

// restart replaces the machine, and returns the heap that only the old one held. The engine stays alive, so
// it does not count.
func (e *sharingEstate) restart() (freedBytes int64) {
	liveHeap := func() int64 {
		runtime.GC()
		runtime.GC() // a sync.Pool survives one collection
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	before := liveHeap()
	e.machine.Close()
	e.machine = nil
	freedBytes = before - liveHeap()
	e.machine = fsm.New(e.engine)
	return freedBytes
}

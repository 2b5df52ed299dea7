//go:build !quick

package drive_test

import (
	"fmt"
	"testing"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/server/store/engine"
)

// BenchmarkFolder lists and moves a folder on disk, with a thousand files in it and with a million.
func BenchmarkFolder(b *testing.B) {
	for _, files := range []int{1000, 1_000_000} {
		b.Run(fmt.Sprint("files=", files), func(b *testing.B) {
			m, apply := machineWithFolder(b, files)
			b.Run("list-100", func(b *testing.B) { listPages(b, m, files, 100) })
			b.Run("list-1000", func(b *testing.B) { listPages(b, m, files, 1000) })
			b.Run("move-there-and-back", func(b *testing.B) {
				for b.Loop() {
					apply(mv(run7+"/d", run7+"/e"))
					apply(mv(run7+"/e", run7+"/d"))
				}
			})
			b.Run("remove-and-restore", func(b *testing.B) {
				for b.Loop() {
					apply(rm(run7 + "/d"))
					apply(restore(run7+"/d", ""))
				}
			})
		})
	}
}

func fileName(i int) string { return fmt.Sprintf("sample-%07d.csv", i) }

// listPages starts each page at another place in the folder.
func listPages(b *testing.B, m *fsm.Machine, files, limit int) {
	v := m.View(command.Caller{Principal: "/user/rosa", Method: command.ByCertificate})
	defer v.Close()
	for i := 0; b.Loop(); i++ {
		req := &pb.ListFilesRequest{Path: run7 + "/d", Cursor: fileName(i * 7919 % (files - limit + 1)), Limit: uint32(limit)}
		if page := must(fsm.Ask(v, drive.List, req)); len(page.Files) != limit {
			b.Fatalf("got %d files, want %d", len(page.Files), limit)
		}
	}
}

func machineWithFolder(b *testing.B, files int) (m *fsm.Machine, apply func(...*pb.FileStep)) {
	w := newWorld(b)
	w.put(w.rosa, run7+"/original", "x")
	disk := must(engine.Open(engine.Config{Dir: b.TempDir()}))
	m = fsm.New(disk)
	b.Cleanup(func() {
		m.Close()
		disk.Close()
	})
	for index, data := range w.Entries() {
		m.Apply(index, 1, data)
	}
	apply = func(steps ...*pb.FileStep) {
		op := fsmtest.Command(w.rosa, drive.Op, &pb.DriveOpRequest{Steps: steps})
		if result := m.Apply(m.Index()+1, 1, must(fsm.EncodeEntry(&statev1.Entry{Commands: []*statev1.Command{op}})))[0]; result.Err != nil {
			b.Fatal(result.Err)
		}
	}
	for done := 0; done < files; done += drive.MaxBatch {
		steps := make([]*pb.FileStep, drive.MaxBatch)
		for i := range steps {
			steps[i] = cp(run7+"/original", run7+"/d/"+fileName(done+i+1))
		}
		apply(steps...)
	}
	return m, apply
}

package drive_test

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func (w *world) moves() (all []drive.Upload) {
	w.View(func(v *command.ReadView) {
		for u := range drive.Moves(v) {
			all = append(all, u)
		}
	})
	return all
}

func (w *world) finishMoves() {
	var ids []string
	for _, u := range w.moves() {
		ids = append(ids, u.ID.String())
	}
	w.arrive(ids...)
}

// manyVersions gives each of two files, one of which is in the trash, more versions than fit a page.
func (w *world) manyVersions() (total uint64) {
	const each = 700
	fsmtest.Must(w.mia, drive.Change, &pb.ChangeDriveRequest{Path: run7, Settings: &pb.DriveSettings{Versions: new(uint32(each))}})
	for _, name := range []string{"/d/kept", "/d/sub/removed"} {
		req, op := &pb.BeginUploadsRequest{}, &pb.DriveOpRequest{}
		for i := range each {
			req.Uploads = append(req.Uploads, &pb.NewUpload{Path: run7 + name, Size: 1, Sha256: hashOf(fmt.Sprint(name, i))})
		}
		var ids []string
		for _, u := range fsmtest.Must(w.rosa, drive.Begin, req).Uploads {
			ids, op.Steps = append(ids, u.Id), append(op.Steps, put(&pb.PutFile{Upload: u.Id}))
		}
		w.arrive(ids...)
		fsmtest.Must(w.rosa, drive.Op, op)
	}
	w.want("remove", do(w.rosa, rm(run7+"/d/sub")), "")
	return 2 * each
}

func TestPagesCoverEveryVersionOnce(t *testing.T) {
	w := newWorld(t)
	total := w.manyVersions()
	w.put(w.rosa, run7+"/d-outside", "1")
	w.put(w.rosa, run7+"/d-outside", "2")
	var moved, pages uint64
	for req := (&pb.RetierVersionsRequest{Path: run7 + "/d", Tier: "cold"}); pages == 0 || req.Cursor != ""; pages++ {
		res := fsmtest.Must(w.rosa, drive.Retier, req)
		moved, req.Cursor = moved+res.Versions, res.Cursor
	}
	equal(t, "moved, pending and several pages", []bool{moved == total, len(w.moves()) == int(total), pages > 1}, []bool{true, true, true})

	var draining uint64
	for req := (&pb.DrainStoreRequest{Store: "local", Tier: "hot", To: "cold"}); draining == 0 || req.Cursor != ""; {
		res := fsmtest.Must(w.Operator, drive.DrainStore, req)
		draining, req.Cursor = draining+res.Versions, res.Cursor
	}
	equal(t, "drained and pending", []int{int(draining), len(w.moves())}, []int{int(total) + 2, int(total) + 2})

	var pruned uint64
	for req := (&pb.PruneVersionsRequest{Path: run7 + "/d", Keep: new(uint32(1))}); pruned == 0 || req.Cursor != ""; {
		res := fsmtest.Must(w.mia, drive.Prune, req)
		pruned, req.Cursor = pruned+res.Versions, res.Cursor
	}
	equal(t, "pruned", pruned, total-4)
	equal(t, "versions outside", len(w.versions(run7+"/d-outside")), 2)
	for _, cursor := range []string{"x", "files\nx", "files\n\n\x00", strings.Repeat("files\n\n", 1000)} {
		w.want("cursor", errOf(fsmtest.Do(w.mia, drive.Prune, &pb.PruneVersionsRequest{Path: run7, Cursor: cursor})), fault.Invalid)
	}
}

func TestPrune(t *testing.T) {
	w := newWorld(t)
	pinned := w.put(w.rosa, run7+"/f", "pinned")
	w.put(w.rosa, run7+"/f", "old")
	recent := w.put(w.rosa, run7+"/f", "recent")
	fsmtest.Must(w.mia, drive.Share, &pb.CreateShareRequest{Path: run7 + "/f", Version: pinned, Link: true})
	w.pass(2 * day)
	current := w.put(w.rosa, run7+"/f", "current")
	req := &pb.PruneVersionsRequest{Path: run7, OlderThanSeconds: 3600}
	w.want("by a member", errOf(fsmtest.Do(w.rosa, drive.Prune, req)), fault.Denied)
	res := fsmtest.Must(w.mia, drive.Prune, req)
	equal(t, "versions, bytes and shared", []uint64{res.Versions, res.Bytes, res.Shared}, []uint64{1, 3, 1})
	equal(t, "versions", w.versions(run7+"/f"), []string{pinned, recent, current})
	equal(t, "deleted within the grace period", len(w.sweep()), 0)
}

func TestDestroyErasesEveryCopy(t *testing.T) {
	w := newWorld(t)
	const file = run7 + "/cohort/list"
	w.put(w.rosa, file, "removed")
	w.want("remove", do(w.rosa, rm(file)), "")
	w.put(w.rosa, file, "pruned")
	w.put(w.rosa, file, "moved")
	fsmtest.Must(w.mia, drive.Prune, &pb.PruneVersionsRequest{Path: file})
	w.want("move", do(w.rosa, tier(file, "cold")), "")
	w.finishMoves()
	w.put(w.rosa, file, "moving")
	w.want("cancel a move, and start another", do(w.rosa, tier(file, "cold"), tier(file, "hot"), tier(file, "cold")), "")
	doomed := len(w.objects())
	w.put(w.rosa, run7+"/cohort2", "unrelated")
	w.want("remove", do(w.rosa, rm(run7+"/cohort2")), "")

	fsmtest.Must(w.mia, drive.Destroy, &pb.DestroyFileRequest{Path: run7 + "/cohort"})
	w.pass(1)
	equal(t, "deleted at once", len(w.sweep()), doomed)
	equal(t, "moves", len(w.moves()), 0)
	w.pass(day)
	w.sweep()
	equal(t, "objects", len(w.objects()), 1)
}

func TestDestroyOneVersionAndFindCopies(t *testing.T) {
	w := newWorld(t)
	first := w.put(w.rosa, run7+"/f", "first")
	second := w.put(w.rosa, run7+"/f", "second")
	w.create(run7+"/inner", nil)
	w.want("copy, and move the original", do(w.rosa, cp(run7+"/f", run7+"/inner/copy"), tier(run7+"/f", "cold")), "")
	w.finishMoves()
	copies := must(fsmtest.Ask(w.mia, drive.Copies, &pb.FileCopiesRequest{Path: run7 + "/f"})).Files
	equal(t, "copies", []any{len(copies), copies[0].Path}, []any{1, run7 + "/inner/copy"})
	equal(t, "copies of the other version", len(must(fsmtest.Ask(w.mia, drive.Copies, &pb.FileCopiesRequest{Path: run7 + "/f", Version: first})).Files), 0)

	w.want("another file", errOf(fsmtest.Do(w.mia, drive.Destroy, &pb.DestroyFileRequest{Path: run7 + "/g", Version: second})), fault.NotFound)
	fsmtest.Must(w.mia, drive.Destroy, &pb.DestroyFileRequest{Path: copies[0].Path, Version: copies[0].Version})
	fsmtest.Must(w.mia, drive.Destroy, &pb.DestroyFileRequest{Path: run7 + "/f", Version: second})
	w.pass(1)
	equal(t, "versions", w.versions(run7+"/f"), []string{first})
	equal(t, "deleted at once", len(w.sweep()), 2)
}

func TestDestroyLooksIntoRemovedFolders(t *testing.T) {
	w := newWorld(t)
	const file = run7 + "/d/raw/list"
	for _, folder := range []string{run7 + "/d", run7 + "/d/raw"} {
		w.put(w.rosa, file, folder)
		w.put(w.rosa, file+"2", "unrelated")
		w.want("remove", do(w.rosa, rm(folder)), "")
	}
	w.create(run7+"/d", nil)
	w.put(w.rosa, file, "current")
	fsmtest.Must(w.mia, drive.Destroy, &pb.DestroyFileRequest{Path: file})
	w.pass(1)
	equal(t, "deleted at once, and left", []int{len(w.sweep()), len(w.objects())}, []int{3, 2})
}

func TestCopiesAreFoundAfterADrain(t *testing.T) {
	w := newWorld(t)
	w.put(w.rosa, run7+"/a", "x")
	w.want("copy", do(w.rosa, cp(run7+"/a", run7+"/b")), "")
	w.put(w.rosa, run7+"/unrelated", "x")
	fsmtest.Must(w.Operator, drive.DrainStore, &pb.DrainStoreRequest{Store: "local", Tier: "hot", To: "cold"})
	w.finishMoves()
	w.pass(20 * day)
	w.sweep()
	for of, want := range map[string]string{"/a": "/b", "/b": "/a"} {
		equal(t, "the copy of "+of, must(fsmtest.Ask(w.mia, drive.Copies, &pb.FileCopiesRequest{Path: run7 + of})).Files[0].Path, run7+want)
	}
	equal(t, "copies of a file that only has the same content", len(must(fsmtest.Ask(w.mia, drive.Copies, &pb.FileCopiesRequest{Path: run7 + "/unrelated"})).Files), 0)
}

func TestCopiesOfAFileInARemovedFolder(t *testing.T) {
	w := newWorld(t)
	w.put(w.rosa, run7+"/raw/list", "x")
	w.want("copy", do(w.rosa, cp(run7+"/raw/list", run7+"/copy")), "")
	w.want("remove", do(w.rosa, rm(run7+"/raw")), "")
	copies := must(fsmtest.Ask(w.mia, drive.Copies, &pb.FileCopiesRequest{Path: run7 + "/raw/list"})).Files
	equal(t, "copies", len(copies), 1)
}

func TestADrainEndsMovesIntoItsStore(t *testing.T) {
	w := newWorld(t)
	w.put(w.rosa, run7+"/a", "x")
	w.want("move", do(w.rosa, tier(run7+"/a", "cold")), "")
	fsmtest.Must(w.Operator, drive.DrainStore, &pb.DrainStoreRequest{Store: "local", Tier: "cold", To: "hot"})
	equal(t, "moves", len(w.moves()), 0)
}

func TestAFolderTakesItsShareIntoItsDrive(t *testing.T) {
	w := newWorld(t)
	w.put(w.rosa, run7+"/d/f", "x")
	fsmtest.Must(w.mia, drive.Share, &pb.CreateShareRequest{Path: run7 + "/d", Link: true})
	fsmtest.Must(w.mia, drive.Create, &pb.CreateDriveRequest{Path: run7 + "/d", KeepShares: true})
	w.verify()
}

func TestAMoveNeverDisappears(t *testing.T) {
	w := newWorld(t)
	const other = "/drive/physics/other"
	w.create(other, nil)
	w.put(w.rosa, run7+"/f", "x")
	w.want("move", do(w.rosa, tier(run7+"/f", "cold")), "")
	fsmtest.Must(w.Cluster, drive.Arrived, &statev1.UploadsArrivedRequest{Stalled: []*statev1.StalledMove{{Upload: w.moves()[0].ID.String(), Problem: "full"}}})
	w.pass(20 * day)
	equal(t, "problem", must(fsmtest.Ask(w.rosa, drive.Uploads, &pb.DrivePageRequest{Path: run7})).Uploads[0].Problem, "full")
	w.want("rename", do(w.rosa, mv(run7+"/f", other+"/f")), "")
	w.finishMoves()
	equal(t, "tier", must(stat(w.rosa, other+"/f")).Tier, "cold")
}

func TestAnUploadRepairs(t *testing.T) {
	w := newWorld(t)
	damaged := w.put(w.rosa, run7+"/d/f", "x")
	w.want("move", do(w.rosa, tier(run7+"/d/f", "cold")), "")
	fsmtest.Must(w.Cluster, drive.Checked, &statev1.ObjectsCheckedRequest{Objects: []*statev1.CheckedObject{{Object: w.objects()[0].Number, Damage: "missing"}}})
	equal(t, "problem", must(fsmtest.Ask(w.rosa, drive.Uploads, &pb.DrivePageRequest{Path: run7})).Uploads[0].Problem, "the file is damaged: missing")
	w.put(w.rosa, run7+"/d/f", "x")
	w.verify()
	equal(t, "the source of the move", w.moves()[0].Source, w.objects()[2].Number)
	w.finishMoves()
	equal(t, "tier", must(stat(w.rosa, damaged)).Tier, "cold")
}

func TestDrain(t *testing.T) {
	w := newWorld(t)
	record := func(name string) {
		fsmtest.Must(w.Operator, bucket.RecordStore, &statev1.RecordStoreRequest{Store: &pb.StoreSettings{Name: name, Folder: true}})
	}
	record("bystander")
	record("vault")
	w.create("/drive/physics/fixed", &pb.DriveSettings{SizeBytes: new(uint64(100))})
	w.put(w.rosa, run7+"/f", "1")
	w.put(w.rosa, run7+"/f", "2")
	w.want("copy and remove", do(w.rosa, cp(run7+"/f", run7+"/g"), rm(run7+"/g")), "")
	w.put(w.rosa, run7+"/damaged", "3")
	fsmtest.Must(w.Cluster, drive.Checked, &statev1.ObjectsCheckedRequest{Objects: []*statev1.CheckedObject{{Object: w.objects()[2].Number, Damage: "missing"}}})

	req := &pb.DrainStoreRequest{Store: "local", To: "vault"}
	w.want("by a manager", errOf(fsmtest.Do(w.mia, drive.DrainStore, req)), fault.Denied)
	w.want("into itself", errOf(fsmtest.Do(w.Operator, drive.DrainStore, &pb.DrainStoreRequest{Store: "local", To: "cold"})), fault.Conflict)
	res := fsmtest.Must(w.Operator, drive.DrainStore, req)
	equal(t, "drives, versions and obstacles", []uint64{res.Drives, res.Versions, res.Obstacles[0].Versions}, []uint64{2, 3, 1})
	w.want("a move into it", do(w.rosa, tier(run7+"/damaged", "cold")), fault.Conflict, "drained")
	w.want("a drive in it", errOf(fsmtest.Do(w.mia, drive.Change, &pb.ChangeDriveRequest{Path: run7, Tier: "hot"})), fault.Conflict, "drained")
	w.finishMoves()
	w.put(w.rosa, run7+"/damaged", "3")
	res = fsmtest.Must(w.Operator, drive.DrainStore, req)
	equal(t, "left", []int{int(res.Drives), int(res.Versions), len(res.Obstacles)}, []int{0, 0, 0})

	remove := &pb.RemoveStoreRequest{Name: "local"}
	w.want("with garbage", errOf(fsmtest.Do(w.Operator, bucket.RemoveStore, remove)), fault.Conflict, "garbage")
	equal(t, "garbage", must(fsmtest.Ask(w.Operator, drive.ListGarbage, &pb.StoreGarbageRequest{Store: "local"})).Tiers[0].Objects, uint64(3))
	equal(t, "freed elsewhere", fsmtest.Must(w.Operator, drive.FreeGarbage, &pb.FreeGarbageRequest{Store: "vault"}).Objects, uint64(0))
	equal(t, "freed", fsmtest.Must(w.Operator, drive.FreeGarbage, &pb.FreeGarbageRequest{Store: "local"}).Objects, uint64(3))
	w.sweep()
	fsmtest.Must(w.Operator, bucket.RemoveStore, remove)
	record("vault")
	w.create("/drive/physics/new", nil)
	equal(t, "the default tier", w.info("/drive/physics/new").Tier, "vault")
}

func TestSalvageByLabels(t *testing.T) {
	w := newWorld(t)
	w.put(w.rosa, run7+"/salvaged/mine", "a member's folder")
	salvage := func(content string, req *statev1.SalvageObjectRequest) error {
		sum := sha256.Sum256([]byte(content))
		req.Tier, req.Size, req.Sha256 = "hot", uint64(len(content)), sum[:]
		return errOf(fsmtest.Do(w.Cluster, drive.Salvage, req))
	}
	w.want("newest", salvage("final", &statev1.SalvageObjectRequest{Object: 30, Path: run7 + "/r"}), "")
	w.want("older", salvage("revised", &statev1.SalvageObjectRequest{Object: 20, Path: run7 + "/r"}), "")
	w.want("moved last", salvage("draft", &statev1.SalvageObjectRequest{Object: 40, Origin: 10, Path: run7 + "/r"}), "")
	const found = run7 + "/salvaged-2/r"
	equal(t, "current", must(stat(w.mia, found)).Sha256, hashOf("final"))
	equal(t, "versions", len(w.versions(found)), 3)
	w.want("a member", errOf(stat(w.rosa, found)), fault.NotFound)

	fsmtest.Must(w.mia, drive.Share, &pb.CreateShareRequest{Path: run7 + "/salvaged-2", Link: true})
	w.want("after it was published", salvage("later", &statev1.SalvageObjectRequest{Object: 50, Path: run7 + "/r"}), "")
	equal(t, "the next drive", names(w.mia, run7+"/salvaged-3"), []string{"r"})

	homeless := &statev1.SalvageObjectRequest{Object: 60, Path: "/drive/physics/gone/x"}
	w.want("no drive", salvage("x", homeless), fault.Conflict, "specify another destination")
	homeless.Fallback = run7 + "/found/x"
	w.want("elsewhere", salvage("x", homeless), "")
	w.want("the manager", errOf(stat(w.mia, homeless.Fallback)), "")
	w.want("a member", errOf(stat(w.rosa, homeless.Fallback)), fault.NotFound)
}

package drive_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const staff = run7 + "/staff"

// trashOf lists the trash of run7, in pages of one.
func trashOf(c *fsmtest.Client) (entries []*pb.TrashEntry) {
	for req := (&pb.DrivePageRequest{Path: run7, Limit: 1}); ; {
		page := must(fsmtest.Ask(c, drive.Trash, req))
		entries = append(entries, page.Entries...)
		if req.Cursor = page.Cursor; req.Cursor == "" {
			return entries
		}
	}
}

func restoreEntry(id, to string) *pb.FileStep {
	return &pb.FileStep{Step: &pb.FileStep_Restore{Restore: &pb.RestoreFile{Path: run7, Id: id, To: to}}}
}

func (w *world) mayRosaStillRead(version string) (err error) {
	id, _ := command.ParseID(version)
	w.View(func(v *command.ReadView) {
		v.Caller = command.Caller{Principal: "/user/rosa"}
		err = drive.AccessOf(v).MayStillRead(id, command.ID{})
	})
	return err
}

func TestTrashFollowsTheDriveOfItsFormerPath(t *testing.T) {
	for _, withheld := range []command.Operation{command.Read, command.View} {
		t.Run(withheld.String(), func(t *testing.T) {
			w := newWorld(t)
			older, version := w.put(w.rosa, staff+"/pay", "1"), w.put(w.rosa, staff+"/pay", "2")
			w.put(w.rosa, staff+"2/pay", "3")
			fsmtest.Must(w.rosa, drive.Share, &pb.CreateShareRequest{Path: staff + "/pay", With: []string{"/user/guests/bo"}})
			w.want("copy", do(w.rosa, cp(staff+"/pay", run7+"/copy")), "")
			w.want("remove", do(w.rosa, rm(staff+"/pay"), rm(staff+"2/pay")), "")
			w.create(staff, nil)
			entry := trashOf(w.rosa)[0].Id
			w.want("a download before the restriction", w.mayRosaStillRead(version), "")
			w.deny(staff, withheld)

			listed := trashOf(w.rosa)
			equal(t, "the number of entries", len(listed), 1)
			equal(t, "the entry", listed[0].Path, staff+"2/pay")
			for _, id := range []string{older, version} {
				w.want("stat by id", errOf(stat(w.rosa, id)), fault.NotFound)
				w.want("versions by id", errOf(fsmtest.Ask(w.rosa, drive.Versions, &pb.DrivePageRequest{Path: id})), fault.NotFound)
				equal(t, "a running download goes on", w.mayRosaStillRead(id) == nil, false)
			}
			w.want("restore by id", do(w.rosa, restoreEntry(entry, run7+"/mine")), fault.NotFound, "not found in the trash")
			equal(t, "restore by path succeeds", do(w.rosa, restore(staff+"/pay", run7+"/mine")) == nil, false)
			share := must(fsmtest.Ask(w.rosa, drive.Shares, &pb.DriveSharesRequest{Path: run7})).Shares[0]
			equal(t, "the path and name of its share", share.Path+share.Name, "share:"+share.Id)

			fsmtest.Must(w.rosa, drive.Retier, &pb.RetierVersionsRequest{Path: run7, Tier: "cold"})
			moves := must(fsmtest.Ask(w.rosa, drive.Uploads, &pb.DrivePageRequest{Path: run7})).Uploads
			isRestricted := func(move *pb.DriveUpload) bool { return strings.HasPrefix(move.Path, staff+"/") }
			equal(t, "the number of moves", len(moves), 2)
			equal(t, "a move names the file", slices.ContainsFunc(moves, isRestricted), false)

			equal(t, "the manager's entries", len(trashOf(w.mia)), 2)
			w.want("the manager reads", errOf(stat(w.mia, version)), "")
			w.want("the manager restores", doKeepingShares(w.mia, restoreEntry(entry, "")), "")
			equal(t, "the restored file", names(w.mia, staff), []string{"pay"})
		})
	}
}

func TestCopiesDoNotNameRestrictedTrash(t *testing.T) {
	w := newWorld(t)
	w.put(w.rosa, run7+"/original", "1")
	w.want("copy and remove", do(w.rosa, cp(run7+"/original", staff+"/pay"), rm(staff+"/pay")), "")
	w.create(staff, nil)
	w.Annotate(staff, &pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: &pb.Clause{Operation: "Read", Sets: []*pb.RoleSet{{}}}}})
	copies := must(fsmtest.Ask(w.mia, drive.Copies, &pb.FileCopiesRequest{Path: run7 + "/original"})).Files
	equal(t, "the number of copies", len(copies), 1)
	equal(t, "its path", copies[0].Path, "")
}

func TestRemovedFolderThatContainsARestrictedPath(t *testing.T) {
	w := newWorld(t)
	open, secret := w.put(w.rosa, staff+"/rota", "1"), w.put(w.rosa, staff+"/pay/2026", "2")
	w.want("remove", do(w.rosa, rm(staff)), "")
	w.put(w.rosa, staff+"/other", "3")
	w.want("remove the second folder", do(w.rosa, rm(staff)), "")
	w.create(staff, nil)
	w.create(staff+"/pay", nil)
	w.deny(staff+"/pay", command.Read)

	entries := trashOf(w.rosa)
	w.want("the open file", errOf(stat(w.rosa, open)), "")
	w.want("the restricted file", errOf(stat(w.rosa, secret)), fault.NotFound)
	w.want("the folder with both", do(w.rosa, restoreEntry(entries[0].Id, run7+"/mine")), fault.Denied, "ask a manager")
	w.want("the folder without it", do(w.rosa, restoreEntry(entries[1].Id, run7+"/mine")), "")
	w.want("the manager", do(w.mia, restoreEntry(entries[0].Id, staff+"/old")), "")
}

func TestListingOfRestrictedTrashIsBounded(t *testing.T) {
	if testing.Short() {
		t.Skip("it removes 11,000 folders")
	}
	w := newWorld(t)
	for batch := range 22 {
		var steps []*pb.FileStep
		for i := range 500 {
			folder := fmt.Sprint(staff, "/", batch, "-", i)
			steps = append(steps, mkdir(folder), rm(folder))
		}
		w.want("remove", do(w.rosa, steps...), "")
	}
	w.want("remove", do(w.rosa, mkdir(run7+"/open"), rm(run7+"/open")), "")
	w.create(staff, nil)
	w.deny(staff, command.Read)
	first := must(fsmtest.Ask(w.rosa, drive.Trash, &pb.DrivePageRequest{Path: run7}))
	equal(t, "the first page is empty, and has a cursor", len(first.Entries) == 0 && first.Cursor != "", true)
	equal(t, "the entries of all pages", len(trashOf(w.rosa)), 1)
}

func TestRestoreIgnoresTheFormerPathAtFormat9(t *testing.T) {
	for format, want := range map[uint32]fault.Kind{9: "", system.Format: fault.NotFound} {
		w := newWorldOfFormat(t, format)
		w.put(w.rosa, staff+"/pay", "1")
		w.want("remove", do(w.rosa, rm(staff+"/pay")), "")
		entry := trashOf(w.rosa)[0].Id
		w.create(staff, nil)
		w.deny(staff, command.Read)
		equal(t, "the listed entries", len(trashOf(w.rosa)), 0)
		w.want("restore", do(w.rosa, restoreEntry(entry, run7+"/mine")), want)
	}
}

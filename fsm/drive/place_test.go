package drive_test

import (
	"fmt"
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// vault is a drive that only the manager may read.
const vault = "/drive/physics/vault"

func newWorldWithVault(t *testing.T, format uint32) *world {
	w := newWorldOfFormat(t, format)
	w.create(vault, nil)
	w.deny(vault, command.Read)
	return w
}

// does applies steps that must succeed.
func (w *world) does(c *fsmtest.Client, steps ...*pb.FileStep) {
	w.t.Helper()
	w.want(fmt.Sprint(steps), do(c, steps...), "")
}

func versionsSeenBy(c *fsmtest.Client, p string) (ids []string) {
	for req := (&pb.DrivePageRequest{Path: p, Limit: 1}); ; {
		page := must(fsmtest.Ask(c, drive.Versions, req))
		for _, f := range page.Files {
			ids = append(ids, f.Version)
		}
		if req.Cursor = page.Cursor; req.Cursor == "" {
			return ids
		}
	}
}

// publishCleaned writes a file in the vault, cleans it, and moves it to run7.
func (w *world) publishCleaned(name string) (raw, clean string) {
	raw, clean = w.put(w.mia, vault+name, "names"), w.put(w.mia, vault+name, "numbers")
	w.does(w.mia, mv(vault+name, run7+name))
	return raw, clean
}

func TestTrashFollowsItsFolder(t *testing.T) {
	for name, restrict := range map[string]func(*world){
		"the folder moves":       func(w *world) { w.does(w.mia, mv(staff+"/2026", vault+"/2026")) },
		"the folder above moves": func(w *world) { w.does(w.mia, mv(staff, vault+"/staff")) },
		"it moves and is removed": func(w *world) {
			w.does(w.mia, mv(staff, vault+"/staff"), rm(vault+"/staff"))
		},
		"it is removed, and the folder above moves": func(w *world) {
			w.does(w.mia, rm(staff+"/2026"), mv(staff, vault+"/staff"))
		},
		"it is renamed and becomes a drive": func(w *world) {
			w.does(w.mia, mv(staff, run7+"/hr"))
			w.create(run7+"/hr", nil)
			w.deny(run7+"/hr", command.View)
		},
		"it is renamed and removed, and a drive takes its path": func(w *world) {
			w.does(w.mia, mv(staff, run7+"/hr"), rm(run7+"/hr"))
			w.create(run7+"/hr", nil)
			w.deny(run7+"/hr", command.Read)
		},
		"it moves to a drive that is removed": func(w *world) {
			w.does(w.mia, mv(staff, vault+"/staff"))
			fsmtest.Must(w.mia, drive.Remove, &pb.RemoveDriveRequest{Path: vault, Purge: true})
			w.pass(1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			const file = staff + "/2026/pay"
			w := newWorldWithVault(t, system.Format)
			older, version := w.put(w.rosa, file, "1"), w.put(w.rosa, file, "2")
			fsmtest.Must(w.rosa, drive.Share, &pb.CreateShareRequest{Path: file, With: withBo})
			w.does(w.rosa, rm(file))
			entry := trashOf(w.rosa)[0].Id
			restrict(w)

			equal(t, "the member's entries", len(trashOf(w.rosa)), 0)
			for _, id := range []string{older, version} {
				w.want("stat by id", errOf(stat(w.rosa, id)), fault.NotFound)
				w.want("versions by id", errOf(fsmtest.Ask(w.rosa, drive.Versions, &pb.DrivePageRequest{Path: id})), fault.NotFound)
				w.want("a running download", w.mayRosaStillRead(id), fault.NotFound)
			}
			w.want("restore by id", do(w.rosa, restoreEntry(entry, run7+"/mine")), fault.NotFound)
			w.want("restore by path", do(w.rosa, restore(file, run7+"/mine")), fault.NotFound)
			share := must(fsmtest.Ask(w.rosa, drive.Shares, &pb.DriveSharesRequest{Path: run7})).Shares[0]
			equal(t, "the name of its share", share.Name, "")
			equal(t, "retiered versions", fsmtest.Must(w.rosa, drive.Retier, &pb.RetierVersionsRequest{Path: run7, Tier: "cold"}).Versions, 0)

			w.want("the manager reads", errOf(stat(w.mia, older)), "")
			w.does(w.mia, restoreEntry(entry, run7+"/back"))
		})
	}
}

func TestARestoreDoesNotGuessWhereAMovedFolderBelongs(t *testing.T) {
	const file = staff + "/2026/pay"
	for name, c := range map[string]struct {
		steps []*pb.FileStep
		want  fault.Kind
	}{
		"renamed":                          {[]*pb.FileStep{mv(staff, run7+"/hr")}, ""},
		"removed":                          {[]*pb.FileStep{rm(staff)}, ""},
		"moved away and back":              {[]*pb.FileStep{mv(staff, vault+"/staff"), mv(vault+"/staff", staff)}, ""},
		"moved":                            {[]*pb.FileStep{mv(staff, vault+"/staff")}, fault.Conflict},
		"removed, and its parent is moved": {[]*pb.FileStep{rm(staff + "/2026"), mv(staff, vault+"/staff")}, fault.Conflict},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorldWithVault(t, system.Format)
			w.put(w.mia, file, "salaries")
			w.does(w.mia, rm(file))
			w.does(w.mia, c.steps...)
			w.want("without a destination", do(w.mia, restore(file, "")), c.want)
			if c.want != "" {
				w.does(w.mia, restore(file, file))
			}
		})
	}
}

func TestARestoreDoesNotGuessWhereADeletedFolderBelonged(t *testing.T) {
	const file = staff + "/2026/pay"
	w := newWorldWithVault(t, system.Format)
	w.put(w.rosa, file, "1")
	w.does(w.mia, rm(file), mv(staff, vault+"/staff"))
	fsmtest.Must(w.mia, drive.Remove, &pb.RemoveDriveRequest{Path: vault, Purge: true})
	w.pass(1)
	w.want("to its former path", do(w.mia, restore(file, "")), fault.Conflict, "say where to restore it")
	w.does(w.mia, restore(file, run7+"/back"))
}

func TestReorganisingKeepsTrashAndHistory(t *testing.T) {
	const other = "/drive/physics/other"
	w := newWorld(t)
	w.create(other, nil)
	first, second := w.put(w.mia, staff+"/a/notes", "1"), w.put(w.mia, staff+"/a/notes", "2")
	w.put(w.mia, staff+"/a/b/draft", "3")
	w.does(w.mia, rm(staff+"/a/b/draft"), rm(staff+"/a/b"), mv(staff, other+"/team"))
	equal(t, "versions", versionsSeenBy(w.rosa, other+"/team/a/notes"), []string{first, second})
	w.does(w.rosa, revert(other+"/team/a/notes", first), restore(staff+"/a/b/draft", other+"/team/draft"))

	// A mount removes the deepest possible folder one level at a time.
	deep := run7
	for range 63 {
		deep += "/d"
	}
	version := w.put(w.mia, deep+"/f", "4")
	for p := path.Path(deep + "/f"); p != run7; p = p.Parent() {
		w.does(w.mia, rm(string(p)))
	}
	w.want("the innermost file", errOf(stat(w.rosa, version)), "")
}

func TestOlderVersionsStayRestricted(t *testing.T) {
	const file = run7 + "/survey"
	w := newWorldWithVault(t, system.Format)
	raw, clean := w.publishCleaned("/survey")
	latest := w.put(w.rosa, file, "more numbers")
	isHidden := func() {
		t.Helper()
		equal(t, "the member's versions", versionsSeenBy(w.rosa, file), []string{clean, latest})
		w.want("by id", errOf(stat(w.rosa, raw)), fault.NotFound)
		w.want("by path", errOf(fsmtest.Ask(w.rosa, drive.Stat, &pb.StatFileRequest{Path: file, Version: raw})), fault.NotFound)
		w.want("a running download", w.mayRosaStillRead(raw), fault.Denied)
		w.want("revert", do(w.rosa, revert(file, raw)), fault.NotFound)
		w.want("share", errOf(fsmtest.Do(w.rosa, drive.Share, &pb.CreateShareRequest{Path: file, Version: raw, With: withBo})), fault.NotFound)
		equal(t, "the manager's versions", versionsSeenBy(w.mia, file), []string{raw, clean, latest})
	}
	isHidden()
	w.does(w.rosa, rm(file), restore(file, ""))
	isHidden()
	w.Restore(w.Save())
	isHidden()
	fsmtest.Must(w.mia, drive.Remove, &pb.RemoveDriveRequest{Path: vault})
	w.create(vault, nil) // an open drive of the same name
	isHidden()

	w.does(w.mia, revert(file, raw))
	w.want("after the manager has restored it", errOf(stat(w.rosa, raw)), "")
}

func TestOlderVersionsStayRestrictedOnAMount(t *testing.T) {
	const file = run7 + "/survey"
	for name, publish := range map[string][]*pb.FileStep{
		"a move over the file": {moveOver(vault+"/draft", file)},
		"a save":               {rm(file), mv(vault+"/draft", file)},
		"a save with a backup": {mv(file, file+"~"), mv(vault+"/draft", file)},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorldWithVault(t, system.Format)
			public := w.put(w.mia, file, "public")
			raw := w.put(w.mia, vault+"/draft", "names")
			w.put(w.mia, vault+"/draft", "numbers")
			w.want("publish", onMount(w.mia, publish...), "")
			equal(t, "the member's first version", versionsSeenBy(w.rosa, file)[0], public)
			w.want("the member", errOf(stat(w.rosa, raw)), fault.NotFound)
			w.want("the manager", errOf(stat(w.mia, raw)), "")
		})
	}
}

func TestASharedVersionNeedsABackerWhoMayReadIt(t *testing.T) {
	const other = "/drive/physics/other"
	w := newWorld(t)
	w.create(other, nil)
	raw := w.put(w.rosa, other+"/survey", "names")
	w.put(w.rosa, other+"/survey", "numbers")
	w.does(w.rosa, mv(other+"/survey", run7+"/survey"))
	shared := w.share(w.rosa, &pb.CreateShareRequest{Path: run7 + "/survey", Version: raw, With: withBo})
	w.want("before the restriction", errOf(stat(w.bo, shared)), "")

	w.deny(other, command.Read)
	w.want("after it", errOf(stat(w.bo, shared)), fault.NotFound)
	w.want("the member adopts", errOf(fsmtest.Do(w.rosa, drive.AdoptShare, &pb.AdoptShareRequest{Id: shared})), fault.Denied, "another drive")
	fsmtest.Must(w.mia, drive.AdoptShare, &pb.AdoptShareRequest{Id: shared})
	w.want("after the manager has adopted it", errOf(stat(w.bo, shared)), "")
}

// The manager of another project may administer the file's new drive, but not read its old one.
func TestANewOwnerDoesNotGetTheHistory(t *testing.T) {
	const theirs = "/drive/biology/data"
	w := newWorldWithVault(t, system.Format)
	fsmtest.Must(w.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/biology", Manager: "/user/guests/bo", Members: []string{"/user/mia"}})
	fsmtest.Must(w.bo, drive.Create, &pb.CreateDriveRequest{Path: theirs})
	raw := w.put(w.mia, vault+"/survey", "names")
	w.does(w.mia, cp(vault+"/survey", theirs+"/copy"))
	clean := w.put(w.mia, vault+"/survey", "numbers")
	w.does(w.mia, mv(vault+"/survey", theirs+"/survey"))

	copies := must(fsmtest.Ask(w.bo, drive.Copies, &pb.FileCopiesRequest{Path: theirs + "/copy"})).Files
	equal(t, "the copy's version and path", []string{copies[0].Version, copies[0].Path}, []string{raw, ""})
	link := w.link(w.Operator, &pb.CreateShareRequest{Path: theirs + "/survey", Version: raw})
	w.want("the URL of a link to it", w.mayGetURL("/user/guests/bo", link.ID.String()), fault.Denied)

	destroyClean := &pb.DestroyFileRequest{Path: theirs + "/survey", Version: clean}
	w.want("destroy the version after it", errOf(fsmtest.Do(w.bo, drive.Destroy, destroyClean)), fault.Conflict, "replaced in another drive")
	w.put(w.bo, theirs+"/survey", "other numbers")
	fsmtest.Must(w.bo, drive.Destroy, destroyClean)
	w.want("by id", errOf(stat(w.bo, raw)), fault.NotFound)
}

func TestSalvageDoesNotPublishAnOlderVersion(t *testing.T) {
	w := newWorldWithVault(t, system.Format)
	backup := w.Save()
	raw, clean := w.publishCleaned("/survey")
	objects := w.objects()
	w.Restore(backup)
	for _, o := range objects {
		fsmtest.Must(w.Cluster, drive.Salvage, &statev1.SalvageObjectRequest{Object: o.Number, Tier: o.Tier, Size: o.Size, Sha256: o.SHA256[:]})
	}
	equal(t, "the member's versions", versionsSeenBy(w.rosa, run7+"/survey"), []string{clean})
	w.want("the member", errOf(stat(w.rosa, raw)), fault.NotFound)
	w.want("the manager", errOf(stat(w.mia, raw)), "")
}

func TestPlacesAreRecordedAfterAnUpgrade(t *testing.T) {
	w := newWorldWithVault(t, 10)
	removedBefore, removedAfter := w.put(w.mia, staff+"/before", "1"), w.put(w.mia, staff+"/after", "2")
	replacedBefore, replacedAfter := w.put(w.mia, vault+"/survey", "3"), w.put(w.mia, vault+"/survey", "4")
	w.does(w.mia, rm(staff+"/before"))
	w.Upgrade()
	w.put(w.mia, vault+"/survey", "5")
	w.does(w.mia, rm(staff+"/after"), mv(staff, vault+"/staff"), mv(vault+"/survey", run7+"/survey"))

	w.want("removed before", errOf(stat(w.rosa, removedBefore)), "")
	w.want("replaced before", errOf(stat(w.rosa, replacedBefore)), "")
	w.want("removed after", errOf(stat(w.rosa, removedAfter)), fault.NotFound)
	w.want("replaced after", errOf(stat(w.rosa, replacedAfter)), fault.NotFound)

	fsmtest.Must(w.mia, drive.Destroy, &pb.DestroyFileRequest{Path: vault + "/staff"})
	w.want("removed before, after destroy", errOf(stat(w.mia, removedBefore)), "")
	w.want("removed after, after destroy", errOf(stat(w.mia, removedAfter)), fault.NotFound)
}

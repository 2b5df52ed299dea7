package drive_test

import (
	"fmt"
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func destroy(c *fsmtest.Client, p string) error {
	return errOf(fsmtest.Do(c, drive.Destroy, &pb.DestroyFileRequest{Path: p}))
}

func TestDestroyFindsTrashAfterARename(t *testing.T) {
	const raw, list, hr = staff + "/raw", staff + "/raw/list", run7 + "/hr"
	for name, c := range map[string]struct {
		steps     []*pb.FileStep
		destroyed string
	}{
		"the file":                        {[]*pb.FileStep{rm(list), mv(staff, hr)}, hr + "/raw/list"},
		"its folder":                      {[]*pb.FileStep{rm(list), mv(staff, hr)}, hr + "/raw"},
		"the folder above":                {[]*pb.FileStep{rm(list), mv(staff, hr)}, hr},
		"in another drive":                {[]*pb.FileStep{rm(list), mv(staff, vault+"/hr")}, vault + "/hr"},
		"the file, in another drive":      {[]*pb.FileStep{rm(list), mv(raw, vault+"/raw")}, vault + "/raw/list"},
		"a folder that it has moved into": {[]*pb.FileStep{rm(list), mv(raw, hr+"/a/b")}, hr},
		"the file, in a removed folder":   {[]*pb.FileStep{rm(raw), mv(staff, hr)}, hr + "/raw/list"},
		"removed level by level":          {[]*pb.FileStep{rm(list), rm(raw), mv(staff, hr)}, hr},
		"the file, level by level":        {[]*pb.FileStep{rm(list), rm(raw), mv(staff, hr), rm(hr)}, hr + "/raw/list"},
		"renamed, and then removed":       {[]*pb.FileStep{rm(list), mv(staff, hr), rm(hr)}, hr},
		// The path finds list/ inside the entry, and the id finds the whole entry.
		"an entry and a part of it": {[]*pb.FileStep{mv(list, list+"/list"), rm(raw), mv(staff, hr), mv(hr, list)}, list},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorldWithVault(t, system.Format)
			unrelated := w.put(w.rosa, run7+"/other/raw/list", "unrelated")
			w.does(w.rosa, rm(run7+"/other/raw/list"))
			version := w.put(w.rosa, list, "names")
			w.does(w.rosa, cp(list, run7+"/copy"))
			w.does(w.mia, c.steps...)

			copies := must(fsmtest.Ask(w.mia, drive.Copies, &pb.FileCopiesRequest{Path: c.destroyed})).Files
			equal(t, "the number of copies", len(copies), 1)
			equal(t, "the copy", copies[0].Path, run7+"/copy")
			w.View(func(v *command.ReadView) {
				v.Caller = command.Caller{Principal: "/user/mia"}
				objects, _, _ := drive.AccessOf(v).ObjectsToDestroy(&pb.DestroyFileRequest{Path: c.destroyed})
				equal(t, "the objects to ask the store about", len(objects), 1)
			})
			w.want("destroy", destroy(w.mia, c.destroyed), "")
			w.want("the trashed file", errOf(stat(w.mia, version)), fault.NotFound)
			w.want("the unrelated file", errOf(stat(w.mia, unrelated)), "")
			w.pass(1)
			w.verify()
			w.pass(31 * day)
		})
	}
}

func TestDestroySparesOtherNamesAfterARename(t *testing.T) {
	w := newWorld(t)
	spared := []string{w.put(w.rosa, staff+"/list2", "1"), w.put(w.rosa, staff+"/list/inside", "2")}
	w.does(w.rosa, rm(staff+"/list2"), rm(staff+"/list/"), mv(staff, run7+"/hr"))
	w.put(w.rosa, run7+"/hr/list", "3")
	w.want("destroy", destroy(w.mia, run7+"/hr/list"), "")
	for _, version := range spared {
		w.want("the spared file", errOf(stat(w.rosa, version)), "")
	}
}

func TestDestroySparesTheTrashOfOtherAdministrators(t *testing.T) {
	const theirs = "/drive/biology/data"
	w := newWorld(t)
	fsmtest.Must(w.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/biology", Manager: "/user/rosa"})
	fsmtest.Must(w.rosa, drive.Create, &pb.CreateDriveRequest{Path: theirs})
	version := w.put(w.rosa, staff+"/list", "names")
	w.does(w.rosa, rm(staff+"/list"), mv(staff, theirs+"/staff"))
	w.want("destroy", destroy(w.rosa, theirs+"/staff"), "")
	w.want("the member", errOf(stat(w.rosa, version)), fault.NotFound)
	w.want("the manager", errOf(stat(w.mia, version)), "")
}

func TestTheSearchOfTheTrashIsBounded(t *testing.T) {
	if testing.Short() {
		t.Skip("it creates 6,000 folders")
	}
	w := newWorld(t)
	for batch := range 6 {
		var steps []*pb.FileStep
		for i := range 450 {
			folder := fmt.Sprint(staff, "/", batch, "/", i, "/removed")
			steps = append(steps, mkdir(folder), rm(folder))
		}
		w.does(w.rosa, steps...)
	}
	w.does(w.rosa, mv(staff, run7+"/hr"))
	w.want("all of it", destroy(w.mia, run7+"/hr"), fault.Exhausted, "destroy smaller parts")
	w.want("a part", destroy(w.mia, run7+"/hr/0"), "")
	fsmtest.Must(w.mia, drive.EmptyTrash, &pb.EmptyTrashRequest{Path: run7})
	w.pass(1)
	w.want("the rest", destroy(w.mia, run7+"/hr"), "")
}

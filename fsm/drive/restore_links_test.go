package drive_test

import (
	"strings"
	"testing"

	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
)

func TestWhichRestoresShowFilesAgain(t *testing.T) {
	const (
		public, private, sibling = run7 + "/public", "/drive/physics/private", "/drive/physics/run8"
		republished              = public + "/: link"
	)
	edit := func(steps ...*pb.FileStep) func(*world) {
		return func(w *world) { w.want("the edit", do(w.mia, steps...), "") }
	}
	for name, test := range map[string]struct {
		since  func(*world)
		listed string
	}{
		"a file removed from a public folder":   {edit(rm(public + "/a")), republished},
		"a file moved out of a public folder":   {edit(mv(public+"/a", run7+"/a")), republished},
		"a public folder in the trash":          {edit(rm(public)), republished},
		"a public file that was replaced":       {func(w *world) { w.put(w.mia, public+"/a", "anonymised") }, republished},
		"a folder moved to a restricted drive":  {edit(mv(run7+"/raw", private+"/raw")), run7 + "/raw/: the rules that it inherits"},
		"and then into the trash of that drive": {edit(mv(run7+"/raw", private+"/raw"), rm(private+"/raw")), run7 + "/raw/: the rules that it inherits"},

		"a file added to a public folder":       {since: func(w *world) { w.put(w.mia, public+"/b", "new") }},
		"a public file uploaded again":          {since: func(w *world) { w.put(w.mia, public+"/a", "names") }},
		"a rename in a public folder":           {since: edit(mv(public+"/a", public+"/b"))},
		"a file removed from a drop folder":     {since: edit(rm(run7 + "/drop/a"))},
		"a move to a drive with the same rules": {since: edit(mv(run7+"/raw", sibling+"/raw"))},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.create(sibling, nil)
			w.create(private, nil)
			w.Clause(private, command.Read, "/role/in/physics/+manager")
			w.want("folders", do(w.mia, mkdir(public), mkdir(run7+"/raw"), mkdir(run7+"/drop")), "")
			w.put(w.mia, public+"/a", "names")
			w.put(w.mia, run7+"/raw/a", "raw")
			w.put(w.mia, run7+"/drop/a", "handed in")
			w.link(w.mia, &pb.CreateShareRequest{Path: public})
			w.link(w.mia, &pb.CreateShareRequest{Path: run7 + "/drop", Permissions: []string{"Write"}})
			backup := w.Save()
			test.since(w)

			restored := w.Restore(backup)
			items := restored.UndoneRestrictions.GetItems()
			if test.listed == "" {
				equal(t, "listed", len(items), 0)
			} else if len(items) != 1 || !strings.HasPrefix(items[0].Path+": "+items[0].What, test.listed) {
				t.Errorf("got %v, want %s", items, test.listed)
			}
			equal(t, "revives access", restored.RevivesAccess, test.listed != "")
		})
	}
}

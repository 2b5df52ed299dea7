package drive_test

import (
	"fmt"
	"testing"

	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func TestARestoreSwitchesALinkOnOnlyOnRequest(t *testing.T) {
	const file = staff + "/2026/list"
	for name, c := range map[string]struct {
		linked, below, removed string
		permissions            []string
	}{
		"a file":             {linked: file, removed: file},
		"a folder":           {linked: staff, below: "/2026/list", removed: staff},
		"a file in a folder": {linked: file, removed: staff},
		"a link that writes": {linked: staff + "/2026", below: "/list", removed: staff, permissions: []string{"Read", "Write"}},
	} {
		// The number of other shares decides whether the entry or the drive's shares are searched.
		for _, otherShares := range []int{0, 5} {
			t.Run(fmt.Sprint(name, " beside ", otherShares), func(t *testing.T) {
				w := newWorld(t)
				w.put(w.rosa, file, "names")
				for range otherShares {
					w.share(w.rosa, &pb.CreateShareRequest{Path: run7, With: withBo})
				}
				link := w.link(w.mia, &pb.CreateShareRequest{Path: c.linked, Permissions: c.permissions})
				w.does(w.mia, rm(c.removed))
				for _, to := range []string{"", run7 + "/elsewhere"} {
					w.want("restore", do(w.rosa, restore(c.removed, to)), fault.Conflict, "public link "+link.ID.String())
				}
				w.want("the link", errOf(w.open(link, c.below)), fault.NotFound)
				w.want("on request", doKeepingShares(w.rosa, restore(c.removed, "")), "")
				w.want("the kept link", errOf(w.open(link, c.below)), "")
			})
		}
	}
}

func TestARestoreThatSwitchesNoLinkOn(t *testing.T) {
	for name, prepare := range map[string]func(*world){
		"a share with people": func(w *world) { w.share(w.rosa, &pb.CreateShareRequest{Path: staff, With: withBo}) },
		"a link that has expired": func(w *world) {
			w.link(w.mia, &pb.CreateShareRequest{Path: staff, ExpiresUnixNanos: w.Position().Time + day})
		},
		"a link that was ended": func(w *world) {
			link := w.link(w.mia, &pb.CreateShareRequest{Path: staff})
			fsmtest.Must(w.mia, drive.EndShare, &pb.EndShareRequest{Id: link.ID.String()})
		},
		"a link that never stopped": func(w *world) { w.link(w.mia, &pb.CreateShareRequest{Path: run7}) },
		"a link that stays in the trash": func(w *world) {
			w.link(w.mia, &pb.CreateShareRequest{Path: staff + "/b"})
			w.does(w.mia, rm(staff+"/b"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.put(w.rosa, staff+"/a", "1")
			w.put(w.rosa, staff+"/b", "2")
			prepare(w)
			w.does(w.mia, rm(staff))
			w.Wait(2 * day)
			w.does(w.rosa, restore(staff, ""))
		})
	}
}

func TestLinksAreGuardedAfterAnUpgrade(t *testing.T) {
	w := newWorldOfFormat(t, 10)
	w.put(w.rosa, staff+"/list", "names")
	w.link(w.mia, &pb.CreateShareRequest{Path: staff})
	w.does(w.mia, rm(staff), restore(staff, ""), rm(staff))
	w.Upgrade()
	w.want("restore", do(w.mia, restore(staff, "")), fault.Conflict, "public link")
}

package drive_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"acquired/fsm/core/calendar"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
)

func onMount(c *fsmtest.Client, steps ...*pb.FileStep) error {
	return errOf(fsmtest.Do(c, drive.Op, &pb.DriveOpRequest{Steps: steps, Mounted: true}))
}

func (w *world) putStep(p, content string) *pb.FileStep {
	return put(&pb.PutFile{Upload: w.upload(w.rosa, p, content)})
}

func TestASaveOutlastsASlowUpload(t *testing.T) {
	w := newWorld(t)
	old := w.put(w.rosa, run7+"/a", "old")
	w.want("rename", onMount(w.rosa, mv(run7+"/a", run7+"/tmp")), "")
	slow := w.upload(w.rosa, run7+"/a", "new")
	w.pass(600 * calendar.Second)
	w.want("put", onMount(w.rosa, put(&pb.PutFile{Upload: slow})), "")
	w.want("remove", onMount(w.rosa, rm(run7+"/tmp")), "")
	equal(t, "versions", w.versions(run7+"/a"), []string{old, slow})
}

func TestWithoutVersionsARemovedFileStaysInTheTrash(t *testing.T) {
	const file = "/drive/physics/flat/a"
	w := newWorld(t)
	w.create("/drive/physics/flat", &pb.DriveSettings{Versions: new(uint32(0))})
	w.put(w.rosa, file, "old")
	w.want("save", onMount(w.rosa, rm(file), w.putStep(file, "new")), "")
	w.want("restore", do(w.rosa, restore(file, file+"2")), "")
	equal(t, "content", must(stat(w.rosa, file+"2")).Sha256, hashOf("old"))
}

func TestWhatEndsASave(t *testing.T) {
	const file, aside = run7 + "/a", run7 + "/aside"
	share := func(w *world, p string) {
		fsmtest.Must(w.mia, drive.Share, &pb.CreateShareRequest{Path: p, Link: true})
	}
	for name, interrupt := range map[string]func(*world){
		"the old file is shared":    func(w *world) { share(w, aside) },
		"the new file is shared":    func(w *world) { share(w, file) },
		"the old file is rewritten": func(w *world) { w.put(w.rosa, aside, "other") },
		"a backup is restored":      func(w *world) { w.Restore(w.Save()) },
	} {
		w := newWorld(t)
		w.put(w.rosa, file, "old")
		w.want(name, onMount(w.rosa, mv(file, aside), w.putStep(file, "new")), "")
		interrupt(w)
		w.want(name, onMount(w.rosa, rm(aside)), "")
		equal(t, name+": versions", len(w.versions(file)), 1)
	}
}

func TestWhichFileGetsTheOldLink(t *testing.T) {
	w := newWorld(t)
	mounted := func(steps ...*pb.FileStep) { w.want("on the mount", onMount(w.rosa, steps...), "") }
	for i, c := range []struct {
		name string
		// vacate returns the path of the next file.
		vacate   func(file, aside string) string
		versions int
	}{
		{"a backup", func(file, _ string) string {
			mounted(mv(file, file+"~"))
			return file
		}, 2},
		{"renamed and removed", func(file, aside string) string {
			mounted(mv(file, aside), rm(aside))
			return file
		}, 2},
		{"renamed back and removed", func(file, aside string) string {
			mounted(mv(file, aside), mv(aside, file), rm(file))
			return file
		}, 2},
		{"the backup is put back", func(file, _ string) string {
			w.pass(day)
			mounted(mv(file, file+"~"), w.putStep(file, "half"), rm(file), mv(file+"~", file))
			return file
		}, 4},
		{"the temporary name is used again", func(file, aside string) string {
			mounted(mv(file, aside), rm(aside))
			return aside
		}, 1},
		{"renamed, and removed without the mount", func(file, aside string) string {
			mounted(mv(file, aside))
			w.want("remove", do(w.rosa, rm(aside)), "")
			return file
		}, 1},
		{"restored, and removed without the mount", func(file, _ string) string {
			mounted(rm(file))
			w.want("remove", do(w.rosa, restore(file, ""), rm(file)), "")
			return file
		}, 1},
	} {
		file := fmt.Sprint(run7, "/doc", i)
		w.put(w.rosa, file, "public")
		fsmtest.Must(w.mia, drive.Share, &pb.CreateShareRequest{Path: file, Link: true})
		next := c.vacate(file, file+".tmp")
		mounted(w.putStep(next, "new"))
		equal(t, c.name+": versions", len(w.versions(next)), c.versions)
	}
	w.pass(day)
}

// TestMountsShowWhatPlainStepsShow runs the same random steps in two drives, of which one is mounted.
// Saves change which file has which history, but never a name or its content.
func TestMountsShowWhatPlainStepsShow(t *testing.T) {
	w, random := newWorld(t), rand.New(rand.NewPCG(1, 1))
	paths := []string{"/a", "/a", "/a~", "/tmp", "/d", "/d/a", "/inner/a~"}
	contents := func(top string) map[string]string {
		found := make(map[string]string)
		for _, p := range paths {
			file, _ := stat(w.rosa, top+p)
			found[p] = file.GetSha256()
		}
		return found
	}
	for versions := range uint32(3) {
		plain, mounted := fmt.Sprint(run7, "-plain", versions), fmt.Sprint(run7, "-mounted", versions)
		for _, p := range []string{plain, plain + "/inner", mounted, mounted + "/inner"} {
			w.create(p, &pb.DriveSettings{Versions: &versions})
		}
		for i := range 500 {
			from, to, action := paths[random.IntN(len(paths))], paths[random.IntN(len(paths))], random.IntN(7)
			step := func(top string) *pb.FileStep {
				switch action {
				case 0, 1:
					return w.putStep(top+to, fmt.Sprint(i))
				case 2:
					return w.putStep(top+to, "")
				case 3, 4:
					return moveOver(top+from, top+to)
				case 5:
					return cp(top+from, top+to)
				}
				return rm(top + from)
			}
			equal(t, fmt.Sprint("step ", i, " succeeds"), onMount(w.rosa, step(mounted)) == nil, do(w.rosa, step(plain)) == nil)
			equal(t, fmt.Sprint("after step ", i), contents(mounted), contents(plain))
			if i%50 == 49 {
				w.verify()
				fsmtest.Must(w.mia, drive.EmptyTrash, &pb.EmptyTrashRequest{Path: mounted})
			}
		}
		w.pass(31 * day)
	}
}

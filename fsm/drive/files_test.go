package drive_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func TestUnfinishedUploadResumesOrExpires(t *testing.T) {
	w := newWorld(t)
	id := must(begin(w.rosa, run7+"/big", "x", 10e9))
	equal(t, "files", names(w.rosa, run7), nil)
	w.pass(6 * day)
	equal(t, "resumed upload", must(begin(w.rosa, run7+"/big", "x", 10e9)), id)
	if must(begin(w.mia, run7+"/big", "x", 10e9)) == id {
		t.Fatal("Mia got Rosa's upload")
	}
	w.want("finishing somebody else's", do(w.mia, put(&pb.PutFile{Upload: id})), fault.NotFound)
	w.pass(6 * day)
	equal(t, "reserved", w.info(run7).UploadBytes, 20e9)
	w.pass(day)
	equal(t, "reserved after 7 days", w.info(run7).UploadBytes, 0)
	if due := w.sweep(); len(due) != 2 || !due[0].Parts || !due[1].Parts {
		t.Fatalf("got garbage %+v, want only the parts of both uploads", due)
	}
	w.pass(14 * day)
	w.sweep()
	equal(t, "objects", w.objects(), nil)
}

func TestBatchAppearsWholeOrNotAtAll(t *testing.T) {
	w := newWorld(t)
	req := &pb.BeginUploadsRequest{}
	for i := range 1000 {
		req.Uploads = append(req.Uploads, &pb.NewUpload{Path: fmt.Sprintf("%s/d/%d", run7, i), Size: 1, Sha256: hashOf("x")})
	}
	var ids []string
	var steps []*pb.FileStep
	for _, u := range fsmtest.Must(w.rosa, drive.Begin, req).Uploads {
		ids, steps = append(ids, u.Id), append(steps, put(&pb.PutFile{Upload: u.Id}))
	}
	w.arrive(slices.Concat(ids[:500], ids[501:])...)
	w.want("one is missing", do(w.rosa, steps...), fault.Conflict, run7+"/d/500 is incomplete")
	equal(t, "files", names(w.rosa, run7), nil)
	w.arrive(ids[500])
	finish := fsmtest.Command(w.rosa, drive.Op, &pb.DriveOpRequest{Steps: steps})
	first, again := w.Apply(finish)[0], w.Apply(finish)[0]
	equal(t, "response to a retry", again.Body, first.Body)
	equal(t, "files", w.info(run7).Files, 1000)
	equal(t, "versions", w.versions(run7+"/d/0"), ids[:1])
}

func TestWriteLostDuringUpload(t *testing.T) {
	w := newWorld(t)
	id := w.upload(w.rosa, run7+"/a", "x")
	w.deny(run7, command.Write)
	w.want("finish", do(w.rosa, put(&pb.PutFile{Upload: id})), fault.Denied)
	equal(t, "files", names(w.rosa, run7), nil)
	w.pass(7 * day)
	w.pass(14 * day)
	w.sweep()
	equal(t, "objects", w.objects(), nil)
}

func TestCompetingPuts(t *testing.T) {
	w := newWorld(t)
	a, b := w.upload(w.rosa, run7+"/f", "a"), w.upload(w.mia, run7+"/f", "b")
	w.want("Mia", do(w.mia, put(&pb.PutFile{Upload: b, New: true})), "")
	w.want("Rosa, only new", do(w.rosa, put(&pb.PutFile{Upload: a, New: true})), fault.Exists)
	w.want("Rosa", do(w.rosa, put(&pb.PutFile{Upload: a})), "")
	w.want("Rosa's other process", do(w.rosa, put(&pb.PutFile{Upload: a})), "")
	equal(t, "versions", w.versions(run7+"/f"), []string{b, a})

	c := w.upload(w.rosa, run7+"/f", "c")
	w.want("stale version", do(w.rosa, put(&pb.PutFile{Upload: c, IfVersion: b})), fault.Conflict)
	w.want("another name", do(w.rosa, put(&pb.PutFile{Upload: c, Path: run7 + "/g"})), "")
	w.want("current version", do(w.rosa, put(&pb.PutFile{Upload: w.upload(w.rosa, run7+"/f", "d"), IfVersion: a})), "")
}

func TestFoldersMoveWithTheirSums(t *testing.T) {
	w := newWorld(t)
	w.create("/drive/physics/other", nil)
	w.put(w.rosa, run7+"/a/b/one", "1")
	w.put(w.rosa, run7+"/a/two", "22")
	size := func(p string) [2]uint64 { f := must(stat(w.rosa, p)); return [2]uint64{f.Files, f.Size} }
	equal(t, "a", size(run7+"/a"), [2]uint64{2, 3})
	w.want("into itself", do(w.rosa, mv(run7+"/a", run7+"/a/b/c")), fault.Conflict, "into itself")
	w.want("onto itself", do(w.rosa, mv(run7+"/a/two", run7+"/a/two")), fault.Exists)
	w.want("move", do(w.rosa, mv(run7+"/a/b", run7+"/x/y")), "")
	equal(t, "a", size(run7+"/a"), [2]uint64{1, 2})
	equal(t, "x", size(run7+"/x"), [2]uint64{1, 1})
	w.want("other drive", do(w.rosa, mv(run7+"/x", "/drive/physics/other/x")), "")
	w.want("remove", do(w.rosa, rm(run7+"/a")), "")
	equal(t, "root", size(run7), [2]uint64{0, 0})
	equal(t, "trash", w.info(run7).TrashBytes, 2)
	w.want("restore", do(w.rosa, restore(run7+"/a", "")), "")
	equal(t, "files", names(w.rosa, run7), []string{"a/", "a/two"})
	equal(t, "other files", names(w.rosa, "/drive/physics/other"), []string{"x/", "x/y/", "x/y/one"})
}

func TestListingHasTheOrderOfS3(t *testing.T) {
	w := newWorld(t)
	for _, name := range []string{"a/x", "a.txt", "a0", "a", "a-b", "aé", "a/y/z"} {
		w.put(w.rosa, run7+"/"+name, name)
	}
	equal(t, "names", names(w.rosa, run7), []string{"a", "a-b", "a.txt", "a/", "a/x", "a/y/", "a/y/z", "a0", "aé"})
	page := must(fsmtest.Ask(w.rosa, drive.List, &pb.ListFilesRequest{Path: run7, Cursor: "a/", Limit: 1}))
	equal(t, "after a folder", page.Files[0].Name, "a0")
}

func TestTrash(t *testing.T) {
	w := newWorld(t)
	old := w.put(w.rosa, run7+"/d/f", "old")
	w.want("remove", do(w.rosa, rm(run7+"/d/f")), "")
	w.put(w.rosa, run7+"/d/f", "newer")
	w.want("name taken", do(w.rosa, restore(run7+"/d/f", "")), fault.Exists)
	w.want("elsewhere", do(w.rosa, restore(run7+"/d/f", run7+"/g")), "")
	equal(t, "restored", must(stat(w.rosa, run7+"/g")).Version, old)

	w.want("remove", do(w.rosa, rm(run7+"/g")), "")
	w.pass(31 * day)
	w.want("after 31 days", do(w.rosa, restore(run7+"/g", "")), fault.NotFound)
	w.want("its version", errOf(stat(w.rosa, old)), fault.NotFound)
	equal(t, "claim", w.info(run7).Claims[0].Amount, 5)
	equal(t, "garbage within the grace period", w.sweep(), nil)

	w.want("a member destroys", errOf(fsmtest.Do(w.rosa, drive.Destroy, &pb.DestroyFileRequest{Path: run7 + "/d"})), fault.Denied)
	fsmtest.Must(w.mia, drive.Destroy, &pb.DestroyFileRequest{Path: run7 + "/d"})
	w.want("destroyed", do(w.rosa, restore(run7+"/d", "")), fault.NotFound)
	w.pass(0)
	equal(t, "garbage at once", len(w.sweep()), 1)
}

func TestLongerRetentionAppliesToWhatIsThere(t *testing.T) {
	w := newWorld(t)
	first := w.put(w.rosa, run7+"/f", "1")
	second := w.put(w.rosa, run7+"/f", "2")
	w.put(w.rosa, run7+"/g", "3")
	w.want("remove", do(w.rosa, rm(run7+"/g")), "")
	fsmtest.Must(w.mia, drive.Change, &pb.ChangeDriveRequest{Path: run7, Settings: &pb.DriveSettings{VersionDays: new(uint32(90)), TrashDays: new(uint32(90))}})
	w.pass(89 * day)
	equal(t, "versions", w.versions(run7+"/f"), []string{first, second})
	w.want("restore", do(w.rosa, restore(run7+"/g", "")), "")
	w.pass(2 * day)
	equal(t, "versions", w.versions(run7+"/f"), []string{second})
}

func TestRevertKeepsAllVersions(t *testing.T) {
	w := newWorld(t)
	var v []string
	for i := range 5 {
		v = append(v, w.put(w.rosa, run7+"/f", fmt.Sprint(i)))
	}
	before := w.objects()
	w.want("revert", do(w.rosa, revert(run7+"/f", v[2])), "")
	equal(t, "versions", w.versions(run7+"/f"), []string{v[0], v[1], v[3], v[4], v[2]})
	equal(t, "objects", w.objects(), before)
	w.want("another file's", do(w.rosa, revert(run7+"/f", w.put(w.rosa, run7+"/g", "g"))), fault.NotFound)

	fsmtest.Must(w.mia, drive.Change, &pb.ChangeDriveRequest{Path: run7, Settings: &pb.DriveSettings{Versions: new(uint32(1))}})
	last := w.put(w.rosa, run7+"/f", "last")
	equal(t, "versions within the limit", w.versions(run7+"/f"), []string{v[2], last})
}

func TestHiddenDrivesLookAbsent(t *testing.T) {
	w := newWorld(t)
	secret := w.put(w.mia, run7+"/patients/p1", "x")
	w.want("a member nests a drive", errOf(fsmtest.Do(w.rosa, drive.Create, &pb.CreateDriveRequest{Path: run7 + "/patients"})), fault.Denied)
	w.create(run7+"/patients", nil)
	equal(t, "the folder became the drive", names(w.mia, run7+"/patients"), []string{"p1"})
	w.deny(run7+"/patients", command.View)

	w.want("Bo", errOf(stat(w.bo, run7+"/a")), fault.NotFound, "nothing at "+run7+"/a")
	w.want("Bo, no drive", errOf(stat(w.bo, "/drive/physics/none/a")), fault.NotFound, "nothing at /drive/physics/none/a")
	w.want("Bo creates", errOf(fsmtest.Do(w.bo, drive.Create, &pb.CreateDriveRequest{Path: run7})), fault.NotFound, "nothing at /project/physics")
	w.want("Rosa", errOf(stat(w.rosa, run7+"/patients/p1")), fault.NotFound, "nothing at "+run7+"/patients/p1")
	w.want("Rosa, by version", errOf(stat(w.rosa, secret)), fault.NotFound)
	equal(t, "files", names(w.rosa, run7), nil)
	equal(t, "drives", len(must(fsmtest.Ask(w.rosa, drive.Drives, &pb.DrivesRequest{})).Drives), 1)
	w.want("put", errOf(begin(w.rosa, run7+"/patients", "x", 1)), fault.Exists)
	w.want("put below", errOf(begin(w.rosa, run7+"/patients/p2", "x", 1)), fault.Exists)
}

func TestBadInputChangesNothing(t *testing.T) {
	w := newWorld(t)
	deep := run7 + strings.Repeat("/d", 63)
	w.put(w.rosa, deep+"/f", "x")
	before := w.Hash()
	for p, message := range map[string]string{
		run7 + "/" + strings.Repeat("n", 256): "1 to 255 bytes",
		run7 + "/../x":                        `".."`,
		run7 + "/a//b":                        "1 to 255 bytes",
		run7 + "/a\nb":                        "control characters",
		run7 + "/a/":                          "is a folder",
		run7:                                  "is a folder",
		"/data/x":                             "neither in a drive",
		"share:x/a":                           "not a valid id",
		deep + "/d/f":                         "65 levels",
		run7 + strings.Repeat("/"+strings.Repeat("n", 250), 5): "limit is 1024",
	} {
		w.want(p, errOf(begin(w.rosa, p, "x", 1)), fault.Invalid, message)
	}
	w.want("too large", errOf(begin(w.rosa, run7+"/a", "x", 5<<40+1)), fault.Invalid, "5 TiB")
	w.want("moved too deep", do(w.rosa, mv(run7+"/d", run7+"/e/d")), fault.Invalid, "65 levels")
	w.want("empty step", do(w.rosa, mkdir(run7+"/fine"), &pb.FileStep{}), fault.Invalid)
	w.want("a later step fails", do(w.rosa, mkdir(run7+"/fine"), rm(run7+"/missing")), fault.NotFound)
	w.want("the root", do(w.rosa, rm(run7)), fault.Conflict)
	equal(t, "state", w.Hash() == before, true)
}

func TestRemovingADrive(t *testing.T) {
	w := newWorld(t)
	for i := range 1200 { // more than one entry purges
		w.want("mkdir", do(w.rosa, mkdir(fmt.Sprintf("%s/d/%d", run7, i))), "")
	}
	w.put(w.rosa, run7+"/d/f", "1")
	w.put(w.rosa, run7+"/d/f", "2")
	pending := w.upload(w.rosa, run7+"/g", "3")
	share := w.share(w.rosa, &pb.CreateShareRequest{Path: run7 + "/d", With: []string{"/user/guests/bo"}})
	removeProject := func() error {
		return errOf(fsmtest.Do(w.Operator, project.Remove, &pb.RemoveProjectRequest{Path: "/project/physics"}))
	}
	removeStore := func() error {
		return errOf(fsmtest.Do(w.Operator, bucket.RemoveStore, &pb.RemoveStoreRequest{Name: "local"}))
	}
	w.want("project", removeProject(), fault.Conflict, "has drives")
	w.want("project of its name", errOf(fsmtest.Do(w.mia, project.Create, &pb.CreateProjectRequest{Path: "/project/physics/run7", Manager: "/user/mia"})), fault.Exists)
	w.want("as a node", errOf(fsmtest.Do(w.Operator, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: run7}}}}})), fault.Conflict)
	w.want("with files", errOf(fsmtest.Do(w.mia, drive.Remove, &pb.RemoveDriveRequest{Path: run7})), fault.Conflict, "--purge")
	fsmtest.Must(w.mia, drive.Remove, &pb.RemoveDriveRequest{Path: run7, Purge: true})
	w.want("its share", errOf(stat(w.bo, share)), fault.NotFound)

	w.create(run7, nil)
	equal(t, "files of the namesake", names(w.rosa, run7), nil)
	w.want("an old upload", do(w.rosa, put(&pb.PutFile{Upload: pending})), fault.NotFound)
	fsmtest.Must(w.mia, drive.Remove, &pb.RemoveDriveRequest{Path: run7})
	w.want("project", removeProject(), "")
	w.want("store with garbage", removeStore(), fault.Conflict)
	w.pass(7 * day)
	w.pass(14 * day)
	w.sweep()
	equal(t, "objects", w.objects(), nil)
	w.want("store", removeStore(), "")
}

func TestTierMoves(t *testing.T) {
	w := newWorld(t)
	version := w.put(w.rosa, run7+"/f", "abc")
	w.want("copy", do(w.rosa, cp(run7+"/f", run7+"/copy")), "")
	w.want("no such tier", do(w.rosa, tier(run7+"/f", "tape")), fault.NotFound)
	pending := func() (ids []string) {
		w.View(func(v *command.ReadView) {
			for u := range drive.Moves(v) {
				ids = append(ids, u.ID.String())
			}
		})
		return ids
	}
	w.want("asked twice, and cancelled", do(w.rosa, tier(run7+"/f", "cold"), tier(run7+"/f", "cold"), tier(run7+"/f", "hot")), "")
	equal(t, "moves", pending(), nil)
	w.want("tier", do(w.rosa, tier(run7+"/f", "cold")), "")
	equal(t, "tier before the copy is complete", must(stat(w.rosa, run7+"/f")).Tier, "hot")
	w.arrive(pending()...)
	f := must(stat(w.rosa, run7+"/f"))
	equal(t, "moved", []string{f.Tier, f.Version, must(stat(w.rosa, run7+"/copy")).Tier}, []string{"cold", version, "hot"})

	w.want("moved, then destroyed", do(w.rosa, tier(run7+"/copy", "cold")), "")
	fsmtest.Must(w.mia, drive.Destroy, &pb.DestroyFileRequest{Path: run7 + "/copy"})
	w.arrive(pending()...)
	w.pass(15 * day)
	w.sweep()
	if left := w.objects(); len(left) != 1 || left[0].Tier != "cold" {
		t.Fatalf("got objects %+v, want one in cold", left)
	}
}

func TestScrubAndSalvageCommands(t *testing.T) {
	w := newWorld(t)
	w.put(w.rosa, run7+"/f", "x")
	object := w.objects()[0]
	if got, ok := drive.ParseObjectKey(drive.ObjectKey(object.Number)); !ok || got != object.Number {
		t.Fatalf("the key of %d parses as %d, %v", object.Number, got, ok)
	}
	fsmtest.Must(w.Cluster, drive.Checked, &statev1.ObjectsCheckedRequest{Objects: []*statev1.CheckedObject{{Object: object.Number, Damage: "missing"}}})
	w.View(func(v *command.ReadView) {
		v.Caller.Operator = true
		w.want("download", errOf(drive.AccessOf(v).Content(&pb.StatFileRequest{Path: run7 + "/f"})), fault.Conflict, run7+"/f is damaged")
	})
	again := fsmtest.Must(w.rosa, drive.Begin, &pb.BeginUploadsRequest{Uploads: []*pb.NewUpload{{Path: run7 + "/f", Size: 1, Sha256: hashOf("x"), SkipUnchanged: true}}})
	equal(t, "a damaged file is skipped as unchanged", again.Uploads[0].Id == "", false)
	fsmtest.Must(w.Cluster, drive.Checked, &statev1.ObjectsCheckedRequest{Objects: []*statev1.CheckedObject{{Object: object.Number}}})

	req := &statev1.SalvageObjectRequest{Object: object.Number, Tier: "hot", Path: run7 + "/f", Size: 1, Sha256: object.SHA256[:]}
	w.want("in use", errOf(fsmtest.Do(w.Cluster, drive.Salvage, req)), fault.Exists)
	req.Object = 7
	w.want("by an operator", errOf(fsmtest.Do(w.Operator, drive.Salvage, req)), fault.Denied)
	fsmtest.Must(w.Cluster, drive.Salvage, req)
	equal(t, "files for members", names(w.rosa, run7), []string{"f"})
	equal(t, "files for administrators", names(w.mia, run7+"/salvaged"), []string{"f"})
}

func TestNewOperationsAndTopNeedFormat3(t *testing.T) {
	w := &world{Machine: fsmtest.New(t), t: t}
	fsmtest.Must(w.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: 2})
	change := func(c *pb.Change) error {
		return errOf(fsmtest.Do(w.Operator, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{c}}))
	}
	clause := &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: "/", Annotation: &pb.Annotation{
		Tag: "clause", Content: &pb.Annotation_Clause{Clause: &pb.Clause{Operation: "Publish"}},
	}}}}
	top := &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/drive", Directory: true}}}
	if err := change(clause); err == nil || !strings.HasSuffix(err.Error(), "Work, Meter") {
		t.Fatalf("got %v, want the refusal of format 2", err)
	}
	w.want("/drive", change(top), fault.Invalid)
	w.Upgrade()
	w.want("Publish", change(clause), "")
	w.want("/drive", change(top), "")
}

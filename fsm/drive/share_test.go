package drive_test

import (
	"strings"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

var withBo = []string{"/user/guests/bo"}

// share returns the path of a new share.
func (w *world) share(c *fsmtest.Client, req *pb.CreateShareRequest) string {
	w.t.Helper()
	return "share:" + fsmtest.Must(c, drive.Share, req).Id
}

func (w *world) link(c *fsmtest.Client, req *pb.CreateShareRequest) (l drive.Link) {
	w.t.Helper()
	req.Link = true
	id, _ := command.ParseID(fsmtest.Must(c, drive.Share, req).Id)
	w.View(func(v *command.ReadView) { l, _ = drive.FindLink(v, id) })
	return l
}

// open returns the version that the holder of a link gets.
func (w *world) open(l drive.Link, below string) (version string, err error) {
	w.View(func(v *command.ReadView) {
		var access *drive.Access
		var c drive.Content
		if access, err = drive.AccessByLink(v, v.Time, l); err == nil {
			c, err = access.Content(&pb.StatFileRequest{Path: l.Root() + below})
		}
		version = c.File.GetVersion()
	})
	return version, err
}

func TestSharedFileRevealsNothingElse(t *testing.T) {
	w := newWorld(t)
	old := w.put(w.rosa, run7+"/secret/a.csv", "0")
	version := w.put(w.rosa, run7+"/secret/a.csv", "1")
	s := w.share(w.rosa, &pb.CreateShareRequest{Path: run7 + "/secret/a.csv", With: withBo})
	f := must(stat(w.bo, s))
	equal(t, "file", []string{f.Path, f.Name, f.Version}, []string{s, "a.csv", version})
	w.want("its folder", errOf(stat(w.bo, run7+"/secret")), fault.NotFound)
	w.want("by version", errOf(stat(w.bo, version)), fault.NotFound)
	w.want("an older version", errOf(fsmtest.Ask(w.bo, drive.Stat, &pb.StatFileRequest{Path: s, Version: old})), fault.NotFound)
	w.want("somebody else", errOf(stat(w.Principal("/user/eve"), s)), fault.NotFound)
	w.want("passing it on", errOf(fsmtest.Do(w.bo, drive.Share, &pb.CreateShareRequest{Path: s, With: []string{"/user/eve"}})), fault.Denied)
	w.want("writing", errOf(begin(w.bo, s, "x", 1)), fault.Denied)
	if listed := must(fsmtest.Ask(w.bo, drive.Shares, &pb.DriveSharesRequest{})); len(listed.Shares) != 1 || strings.Contains(listed.String(), "run7") {
		t.Fatalf("Bo's shares are %v, want one without its path", listed)
	}
	w.Remove("/user/guests/bo")
	w.want("a namesake", errOf(stat(w.Principal("/user/guests/bo"), s)), fault.NotFound)
}

func TestADenialBeatsAShare(t *testing.T) {
	w := newWorld(t)
	w.put(w.rosa, run7+"/d/a", "1")
	s := w.share(w.rosa, &pb.CreateShareRequest{Path: run7 + "/d", With: []string{"/user/guests"}, Permissions: []string{"Read", "Write"}})
	deny := func(o string, remove bool) {
		fsmtest.Must(w.Operator, acl.Deny, &pb.DenyPermissionRequest{Path: "/drive", Operations: []string{o}, To: withBo, Remove: remove})
	}
	listed := func() int { return len(must(fsmtest.Ask(w.bo, drive.Shares, &pb.DriveSharesRequest{})).Shares) }
	deny("Write", false)
	w.want("writing", errOf(begin(w.bo, s+"/b", "x", 1)), fault.Denied)
	equal(t, "reading", names(w.bo, s), []string{"a"})
	deny("View", false)
	w.want("without View", errOf(stat(w.bo, s+"/a")), fault.NotFound)
	equal(t, "shares without View", listed(), 0)
	deny("View", true)
	equal(t, "shares", listed(), 1)
	deny("Read", false)
	w.want("without Read", errOf(fsmtest.Ask(w.bo, drive.List, &pb.ListFilesRequest{Path: s})), fault.Denied)
	equal(t, "another guest", names(w.Principal("/user/guests/cy"), s), []string{"a"})
}

func TestAPreviewNamesTheSharesThatEnd(t *testing.T) {
	w := newWorld(t)
	w.put(w.rosa, run7+"/a", "1")
	w.share(w.rosa, &pb.CreateShareRequest{Path: run7 + "/a", With: withBo})
	w.share(w.mia, &pb.CreateShareRequest{Path: run7 + "/a", With: withBo})
	rosa := must(fsmtest.Ask(w.rosa, acl.Whoami, &pb.WhoamiRequest{})).Principal
	deny := &pb.Change{Change: &pb.Change_Deny{Deny: &pb.DenyPermissionRequest{Path: run7, Operations: []string{"Read"}, To: []string{rosa}}}}
	req := &pb.PreviewPermissionsRequest{Proposal: &pb.PreviewPermissionsRequest_Change{Change: &pb.ChangeRequest{Changes: []*pb.Change{deny}}}}
	got := must(fsmtest.Ask(w.mia, acl.Preview, req)).Consequences
	if len(got) != 1 || !strings.Contains(got[0], "stops giving Read") {
		t.Errorf("the consequences are %q, want the end of Rosa's share alone", got)
	}
}

func TestSharesWithGroups(t *testing.T) {
	w := newWorld(t)
	w.put(w.rosa, run7+"/d/a", "1")
	reviewer := w.Principal("/user/ann", "/role/reviewer")
	s := w.share(w.rosa, &pb.CreateShareRequest{Path: run7 + "/d", With: []string{"/user/guests", "/role/reviewer"}, ExpiresUnixNanos: w.Position().Time + day})
	equal(t, "a directory's member", names(w.bo, s), []string{"a"})
	equal(t, "a role's holder", names(reviewer, s), []string{"a"})
	w.pass(day)
	w.want("expired", errOf(stat(w.bo, s)), fault.NotFound)
	equal(t, "shares", len(must(fsmtest.Ask(w.mia, drive.Shares, &pb.DriveSharesRequest{Path: run7})).Shares), 0)
}

func TestShareIsBoundedByItsBacker(t *testing.T) {
	w := newWorld(t)
	w.put(w.rosa, run7+"/d/a", "1")
	s := w.share(w.rosa, &pb.CreateShareRequest{Path: run7 + "/d", With: withBo, Permissions: []string{"Read", "Write"}})
	for _, o := range []command.Operation{command.Read, command.Share, command.View} {
		undo := w.deny(run7, o)
		if _, err := stat(w.bo, s+"/a"); err == nil {
			t.Fatalf("Bo reads while Rosa has no %s", o)
		}
		undo()
		w.want("again", errOf(stat(w.bo, s+"/a")), "")
	}
	w.put(w.bo, s+"/b", "2")
	w.want("removing what is shared", do(w.bo, rm(s)), fault.Conflict)
	w.want("Bo's own", do(w.bo, mv(s+"/b", s+"/c/b"), rm(s+"/c")), "")
	w.deny(run7, command.Write)
	w.want("Rosa has Read only", errOf(begin(w.bo, s+"/b", "x", 1)), fault.Denied)
	w.want("reading", errOf(stat(w.bo, s+"/a")), "")
}

func TestLinkOutlivesItsCreator(t *testing.T) {
	w := newWorld(t)
	w.put(w.mia, run7+"/a", "1")
	alone, backed := w.link(w.mia, &pb.CreateShareRequest{Path: run7 + "/a"}), w.link(w.mia, &pb.CreateShareRequest{Path: run7 + "/a"})
	w.want("a member adopts", errOf(fsmtest.Do(w.rosa, drive.AdoptShare, &pb.AdoptShareRequest{Id: backed.Root()})), fault.Denied)
	w.want("a member ends", errOf(fsmtest.Do(w.rosa, drive.EndShare, &pb.EndShareRequest{Id: backed.Root()})), fault.Denied)
	fsmtest.Must(w.Principal("/workload/library", "/role/cloudadmin"), drive.AdoptShare, &pb.AdoptShareRequest{Id: backed.Root()})
	fsmtest.Must(w.Operator, project.Change, &pb.ChangeProjectRequest{Path: "/project/physics", Manager: "/user/rosa"})
	w.Remove("/user/mia")
	w.want("backed by the library", errOf(w.open(backed, "")), "")
	w.want("without a backer", errOf(w.open(alone, "")), fault.NotFound)
	inactive := must(fsmtest.Ask(w.rosa, drive.Shares, &pb.DriveSharesRequest{Path: run7, OnlyInactive: true})).Shares
	equal(t, "inactive", len(inactive), 1)
	fsmtest.Must(w.rosa, drive.AdoptShare, &pb.AdoptShareRequest{Id: inactive[0].Id})
	w.want("adopted", errOf(w.open(alone, "")), "")
}

func TestLinksFollowTheirFile(t *testing.T) {
	w := newWorld(t)
	w.create("/drive/physics/other", nil)
	old := w.put(w.mia, run7+"/a", "1")
	toVersion, toFile := w.link(w.mia, &pb.CreateShareRequest{Path: run7 + "/a", Version: old}), w.link(w.mia, &pb.CreateShareRequest{Path: run7 + "/a"})
	current := w.put(w.mia, run7+"/a", "2")
	w.want("move", doKeepingShares(w.mia, mv(run7+"/a", "/drive/physics/other/b")), "")
	w.pass(100 * day)
	equal(t, "versions", []string{must(w.open(toVersion, "")), must(w.open(toFile, ""))}, []string{old, current})
	equal(t, "shares of the new drive", len(must(fsmtest.Ask(w.mia, drive.Shares, &pb.DriveSharesRequest{Path: "/drive/physics/other"})).Shares), 2)
	w.want("remove", do(w.mia, rm("/drive/physics/other/b")), "")
	w.want("in the trash", errOf(w.open(toFile, "")), fault.NotFound)
	w.want("restore", doKeepingShares(w.mia, restore("/drive/physics/other/b", "")), "")
	w.want("restored", errOf(w.open(toFile, "")), "")

	fsmtest.Must(w.mia, drive.RenewShare, &pb.RenewShareRequest{Id: toFile.Root()})
	w.want("renewed", errOf(w.open(toFile, "")), fault.NotFound)
	fsmtest.Must(w.mia, drive.EndShare, &pb.EndShareRequest{Id: toVersion.Root()})
	w.pass(2 * day)
	equal(t, "versions once it is not shared", w.versions("/drive/physics/other/b"), []string{current})
}

func TestPublishIsAPermission(t *testing.T) {
	w := newWorld(t)
	w.want("Rosa", errOf(fsmtest.Do(w.rosa, drive.Share, &pb.CreateShareRequest{Path: run7, Link: true})), fault.Denied, "Publish")
	equal(t, "who can", must(fsmtest.Ask(w.Operator, acl.WhoCan, &pb.WhoCanRequest{Operation: "Publish", Path: run7})).Principals, []string{"/user/mia"})
	l := w.link(w.mia, &pb.CreateShareRequest{Path: run7})
	w.View(func(v *command.ReadView) {
		v.Caller.Principal = "/user/rosa"
		w.want("Rosa asks for the URL", errOf(drive.AccessOf(v).Link(l.Root())), fault.Denied)
	})
}

func TestRevocationSuspendsLinks(t *testing.T) {
	w := newWorld(t)
	w.put(w.mia, run7+"/a", "1")
	l := w.link(w.mia, &pb.CreateShareRequest{Path: run7 + "/a"})
	fsmtest.Must(w.Operator, identity.Revoke, &pb.RevokeRequest{Principal: "/user/mia"})
	w.want("revoked", errOf(w.open(l, "")), fault.NotFound)
	w.pass(day)
	fsmtest.Must(w.Principal("/user/mia"), drive.AdoptShare, &pb.AdoptShareRequest{Id: l.Root()})
	w.want("confirmed", errOf(w.open(l, "")), "")
}

func TestWriteWithoutReadReplacesNothing(t *testing.T) {
	w := newWorld(t)
	w.want("mkdir", do(w.rosa, mkdir(run7+"/in")), "")
	s := w.share(w.rosa, &pb.CreateShareRequest{Path: run7 + "/in", With: withBo, Permissions: []string{"Write"}})
	w.put(w.bo, s+"/a.pdf", "1")
	second := w.put(w.bo, s+"/a.pdf", "2")
	equal(t, "files", names(w.rosa, run7+"/in"), []string{"a (" + second + ").pdf", "a.pdf"})
	w.want("list", errOf(fsmtest.Ask(w.bo, drive.List, &pb.ListFilesRequest{Path: s})), fault.Denied)
	w.want("remove", do(w.bo, rm(s+"/a.pdf")), fault.Denied)
	probe := fsmtest.Must(w.bo, drive.Begin, &pb.BeginUploadsRequest{Uploads: []*pb.NewUpload{{Path: s + "/a.pdf", Size: 1, Sha256: hashOf("1"), SkipUnchanged: true}}})
	equal(t, "Bo learns the content", probe.Uploads[0].Id == "", false)
}

func TestConfidentiality(t *testing.T) {
	w := newWorld(t)
	w.create("/drive/physics/open", nil)
	w.put(w.mia, run7+"/a", "1")
	early := w.link(w.mia, &pb.CreateShareRequest{Path: run7 + "/a"})
	levels := func(p, to string) {
		fsmtest.Must(w.Operator, project.SetLevels, &pb.SetLevelsRequest{Path: p, Levels: to})
	}
	link := func(expires int64) error {
		return errOf(fsmtest.Do(w.mia, drive.Share, &pb.CreateShareRequest{Path: run7, Link: true, ExpiresUnixNanos: expires}))
	}
	levels("/resource/storage/hot", "moderate/none/none")
	levels(run7, "moderate/none/none")
	w.put(w.mia, run7+"/b", "2")
	w.want("permanent link", link(0), fault.Denied, "30 days")
	w.want("short link", link(w.Position().Time+29*day), "")
	w.want("to a lower drive", do(w.mia, cp(run7+"/a", "/drive/physics/open/a")), fault.Denied)
	w.want("to an uncertified tier", do(w.mia, tier(run7+"/a", "cold")), fault.Insufficient)

	levels(run7, "high/none/none")
	w.want("put", errOf(begin(w.mia, run7+"/c", "3", 1)), fault.Insufficient, "certified for the security levels moderate")
	w.want("link", link(w.Position().Time+day), fault.Denied)
	w.want("an earlier link", errOf(w.open(early, "")), fault.NotFound)
	w.want("removing still works", do(w.mia, rm(run7+"/b")), "")
}

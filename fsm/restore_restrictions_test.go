package fsm_test

import (
	"strings"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/bucket"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

func (c *centre) moveInto(p, parent string) {
	c.Change(&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: p, Name: p[strings.LastIndex(p, "/")+1:], Parent: parent}}})
}

func (c *centre) setLevels(req *pb.SetLevelsRequest) {
	req.Replace = true
	fsmtest.Must(c.Operator, project.SetLevels, req)
}

func (c *centre) endMembershipIn(days int64) {
	end := c.Position().Time + days*calendar.Day
	fsmtest.Must(c.Operator, project.ChangeMember, &pb.ChangeMemberRequest{Project: centreProject, Principal: "/user/eve", EndUnixNanos: &end})
}

func (c *centre) guardAction(name, role string) {
	action := &pb.Action{Name: name, Guards: []*pb.ActionGuard{{Names: []string{role}}}}
	fsmtest.Must(c.Operator, project.PutActions, &pb.PutActionsRequest{Service: name, Actions: []*pb.Action{action}})
}

func (c *centre) placeTrial(prefix string) {
	fsmtest.Must(c.Operator, bucket.Place, &pb.PlaceDatasetRequest{Path: "/data/trial", Store: "lab", Bucket: "datasets", Prefix: prefix, Replace: true})
}

func TestWhichRestrictionsARestoreUndoes(t *testing.T) {
	t.Parallel()
	const inherited = "/data/trial: the rules that it inherits"
	for name, test := range map[string]struct {
		since  func(*centre)
		listed string
	}{
		"a move into a restricted folder": {func(c *centre) { c.moveInto("/data/trial", "/data/locked") }, inherited},
		"a move into a newer restricted folder": {func(c *centre) {
			c.Directory("/data/newer")
			c.Clause("/data/newer", command.Read, "/role/staff")
			c.moveInto("/data/trial", "/data/newer")
		}, inherited},
		"a move under security levels": {func(c *centre) { c.moveInto("/data/trial", "/data/sensitive") }, inherited},
		"a shortened membership":       {func(c *centre) { c.endMembershipIn(10) }, "/user/eve: member of " + centreProject},
		"a two-person rule": {func(c *centre) {
			c.Annotate("/data/trial", &pb.Annotation{Tag: tree.TagTwoPeople, Content: &pb.Annotation_Text{Text: "on"}})
		}, "/data/trial: the two-person rule"},
		"raised levels": {func(c *centre) {
			c.setLevels(&pb.SetLevelsRequest{Path: centreProject, Levels: "high/low/low"})
		}, centreProject + ": the security levels"},
		"a withdrawn certification": {func(c *centre) {
			c.setLevels(&pb.SetLevelsRequest{Path: "/resource/cores"})
		}, "/resource/cores: the security levels"},
		"a shortened certification": {func(c *centre) {
			c.setLevels(&pb.SetLevelsRequest{Path: "/resource/cores", Levels: "high/high/high", ExpiresUnixNanos: c.Position().Time + calendar.Day})
		}, "/resource/cores: the security levels"},
		"levels on a folder that became a drive": {func(c *centre) {
			fsmtest.Must(c.Operator, drive.Create, &pb.CreateDriveRequest{Path: centreDrive + "/hr"})
			c.setLevels(&pb.SetLevelsRequest{Path: centreDrive + "/hr", Levels: "high/low/low"})
		}, centreDrive + "/hr: the security levels"},
		"archiving": {func(c *centre) {
			fsmtest.Must(c.Operator, project.Change, &pb.ChangeProjectRequest{Path: centreProject, Archived: new(true)})
		}, centreProject + ": the archiving"},
		"a move that ends at the same path": {func(c *centre) {
			c.rename("/data/plain", "old")
			c.Directory("/data/plain")
			c.Clause("/data/plain", command.Read, "/role/staff")
			c.moveInto("/data/old/inner", "/data/plain")
		}, "/data/plain/inner: the rules that it inherits"},
		"a removed Unix name": {func(c *centre) {
			fsmtest.Must(c.Operator, acl.SetUnixName, &pb.SetUnixNameRequest{Principal: "/user/eve", Clear: true})
		}, "/user/eve: the Unix name eve"},
		"a narrowed dataset": {func(c *centre) { c.placeTrial("trial/public/") }, "/data/trial: the place in its store"},
		"a changed action":   {func(c *centre) { c.guardAction("ec2", "manager") }, "/project: the actions of ec2"},

		"a move into a folder without rules": {since: func(c *centre) { c.moveInto("/data/trial", "/data/plain") }},
		"a renamed restricted folder":        {since: func(c *centre) { c.rename("/data/locked", "closed") }},
		"an extended membership":             {since: func(c *centre) { c.endMembershipIn(200) }},
		"lowered levels":                     {since: func(c *centre) { c.setLevels(&pb.SetLevelsRequest{Path: "/data/sensitive"}) }},
		"a new service's actions":            {since: func(c *centre) { c.guardAction("s3", "all") }},
		"a widened dataset":                  {since: func(c *centre) { c.placeTrial("") }},
		"a new title": {since: func(c *centre) {
			fsmtest.Must(c.Operator, project.Change, &pb.ChangeProjectRequest{Path: centreProject, Title: new("Corals")})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c := centreWithAccess(t)
			c.Directory("/data/plain")
			c.Directory("/data/sensitive")
			c.Directory("/data/locked")
			c.Leaf("/data/locked/inner")
			c.Clause("/data/locked", command.Read, "/role/staff")
			c.setLevels(&pb.SetLevelsRequest{Path: "/data/sensitive", Levels: "high/low/low"})
			c.setLevels(&pb.SetLevelsRequest{Path: "/resource/cores", Levels: "high/high/high"})
			c.Leaf("/data/plain/inner")
			fsmtest.Must(c.Operator, acl.SetUnixName, &pb.SetUnixNameRequest{Principal: "/user/eve", Name: "eve"})
			c.putStore()
			c.placeTrial("trial/")
			c.endMembershipIn(100)
			c.guardAction("ec2", "all")
			fsmtest.Must(c.Operator, project.Create, &pb.CreateProjectRequest{Path: centreProject + "/sub", Manager: "/user/manager"})
			fsmtest.Must(c.Operator, drive.Op, &pb.DriveOpRequest{Steps: []*pb.FileStep{{Step: &pb.FileStep_Mkdir{Mkdir: centreDrive + "/hr"}}}})
			backup := c.Save()
			test.since(c)
			restored := c.Restore(backup)
			got, revives := strings.Join(listedAccess(restored), "\n"), test.listed != ""
			if got != test.listed || restored.RevivesAccess != revives {
				t.Errorf("got %t with %q, want %t with %q", restored.RevivesAccess, got, revives, test.listed)
			}
			if again := c.Restore(backup); again.RevivesAccess {
				t.Errorf("a retry revives %q", listedAccess(again))
			}
		})
	}
}

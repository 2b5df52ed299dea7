package fsm_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
)

// centreWithAccess has /user/eve with a role, a membership and a grant.
func centreWithAccess(t *testing.T) *centre {
	c := furnishedCentre(t, 1, system.Format)
	c.Principal("/user/eve", "/role/staff")
	c.Leaf("/data/trial")
	c.Clause("/data/trial", command.Write, "/role/staff")
	fsmtest.Must(c.Operator, project.AddMember, &pb.AddMemberRequest{Project: centreProject, Principal: "/user/eve"})
	fsmtest.Must(c.Operator, acl.Grant, &pb.GrantPermissionRequest{Path: "/data", Operations: []string{"Share"}, To: []string{"/user/eve"}})
	return c
}

func (c *centre) denyReading(at, to string) {
	fsmtest.Must(c.Operator, acl.Deny, &pb.DenyPermissionRequest{Path: at, Operations: []string{"Read"}, To: []string{to}})
}

func (c *centre) rename(p, name string) {
	c.Change(&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: p, Name: name}}})
}

func (c *centre) revokeStaffRole() {
	role := fsmtest.AppliedRole("/role/staff")
	c.View(func(v *command.ReadView) { role.Unique = identity.Applied(v, "/user/eve")[0].Unique })
	c.Unannotate("/user/eve", role.Tag, role.Unique)
}

func listedAccess(restored fsm.Restored) (listed []string) {
	lists := slices.Concat(restored.LostDenials.GetItems(), restored.RevivedGrants.GetItems(),
		restored.RevivedRoles.GetItems(), restored.RevertedClauses.GetItems(), restored.UndoneRestrictions.GetItems())
	for _, item := range lists {
		listed = append(listed, item.Path+": "+item.What)
	}
	return listed
}

func TestWhichRestoresReviveAccess(t *testing.T) {
	t.Parallel()
	const staff = "/user/eve: the role /role/staff"
	for name, test := range map[string]struct {
		since   func(*centre)
		revives bool
		listed  string
	}{
		"a revoked role": {(*centre).revokeStaffRole, true, staff},
		"a shortened role": {func(c *centre) {
			c.revokeStaffRole()
			role := fsmtest.AppliedRole("/role/staff")
			role.EndUnixNanos = c.Position().Time + calendar.Day
			c.Annotate("/user/eve", role)
		}, true, staff},
		"a revoked role of a renamed user": {func(c *centre) {
			c.revokeStaffRole()
			c.rename("/user/eve", "eva")
		}, true, staff},
		"a removed member": {func(c *centre) {
			fsmtest.Must(c.Operator, project.RemoveMember, &pb.RemoveMemberRequest{Project: centreProject, Principal: "/user/eve"})
		}, true, "/user/eve: member of " + centreProject},
		"a revoked grant": {func(c *centre) {
			fsmtest.Must(c.Operator, acl.Revoke, &pb.RevokePermissionRequest{Path: "/data", Operations: []string{"Share"}, To: []string{"/user/eve"}})
		}, true, "/data: Share for /user/eve"},
		"a denial":              {func(c *centre) { c.denyReading("/data", "/user/eve") }, true, "/data: Read for /user/eve"},
		"a new clause":          {func(c *centre) { c.Clause("/data/trial", command.Read, "/role/staff") }, true, "/data/trial: the clauses for Read"},
		"a new clause on /":     {func(c *centre) { c.Clause("/", command.Share, "/role/staff") }, true, "/: the clauses for Share"},
		"a path's first clause": {func(c *centre) { c.Clause("/user/eve", command.Read, "/role/staff") }, true, "/user/eve: the clauses for Read"},
		"a path that was replaced": {func(c *centre) {
			c.Remove("/data/trial")
			c.Leaf("/data/trial")
		}, true, "/data/trial: the clauses for Write"},
		"a drill that was forced on the cluster": {func(c *centre) {
			c.revokeStaffRole()
			fsmtest.Must(c.Operator, system.BeginDrill, &pb.BeginDrillRequest{Force: true})
		}, true, staff},

		"everyday work": {since: func(c *centre) {
			c.Principal("/user/new", "/role/staff")
			c.Annotate("/user/manager", fsmtest.AppliedRole("/role/staff"))
			fsmtest.Must(c.Operator, project.Create, &pb.CreateProjectRequest{Path: centreProject + "/sub", Manager: "/user/manager"})
			for _, step := range []func(){c.runJob, c.upload, c.grantAllocation, c.share, c.makeRequest} {
				step()
			}
		}},
		"renames": {since: func(c *centre) {
			c.rename("/user/eve", "eva")
			c.rename("/data/trial", "study")
		}},
		"a role that was given back": {since: func(c *centre) {
			c.revokeStaffRole()
			c.Annotate("/user/eve", fsmtest.AppliedRole("/role/staff"))
		}},
		"rules on a new path": {since: func(c *centre) {
			c.Leaf("/data/new")
			c.Clause("/data/new", command.Read, "/role/staff")
			c.denyReading("/data/new", "/user/eve")
		}, listed: "/data/new: Read for /user/eve"},
		"a lost cluster": {since: func(c *centre) {
			c.revokeStaffRole()
			c.Lose()
			c.form(system.Format)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c := centreWithAccess(t)
			backup := c.Save()
			test.since(c)
			restored := c.Restore(backup)
			if got := strings.Join(listedAccess(restored), "\n"); got != test.listed || restored.RevivesAccess != test.revives {
				t.Errorf("got %t with %q, want %t with %q", restored.RevivesAccess, got, test.revives, test.listed)
			}
			if again := c.Restore(backup); again.RevivesAccess {
				t.Errorf("a retry revives %q", listedAccess(again))
			}
		})
	}
}

func TestARestrictedFolderIsNotReopenedUnasked(t *testing.T) {
	t.Parallel()
	const folder = centreDrive + "/hr"
	deny := func(c *centre) { c.denyReading(folder, "/user/eve") }
	narrow := func(c *centre) { c.Clause(folder, command.Read, "/role/staff") }
	for name, test := range map[string]struct {
		isInBackup bool
		restrict   func(*centre)
		revives    bool
	}{
		"a denial":                  {true, deny, true},
		"a clause":                  {true, narrow, true},
		"no rules of its own":       {true, func(*centre) {}, false},
		"a denial on a newer drive": {false, deny, false},
		"a clause on a newer drive": {false, narrow, false},
	} {
		t.Run(name, func(t *testing.T) {
			c := centreWithAccess(t)
			if test.isInBackup {
				fsmtest.Must(c.Operator, drive.Op, &pb.DriveOpRequest{Steps: []*pb.FileStep{{Step: &pb.FileStep_Mkdir{Mkdir: folder}}}})
			}
			backup := c.Save()
			fsmtest.Must(c.Operator, drive.Create, &pb.CreateDriveRequest{Path: folder})
			test.restrict(c)
			if restored := c.Restore(backup); restored.RevivesAccess != test.revives {
				t.Errorf("got %t with %q, want %t", restored.RevivesAccess, listedAccess(restored), test.revives)
			}
		})
	}
}

func TestRemovedUserRevivesNoAccess(t *testing.T) {
	t.Parallel()
	c := centreWithAccess(t)
	backup := c.Save()
	fsmtest.Must(c.Operator, project.RemoveMember, &pb.RemoveMemberRequest{Project: centreProject, Principal: "/user/eve"})
	c.Remove("/user/eve")
	if restored := c.Restore(backup); restored.RevivesAccess {
		t.Errorf("she comes back disabled, but the restore revives %q", listedAccess(restored))
	}
}

func TestUndoingARestoreRevivesOnlyWhatWasRevokedSince(t *testing.T) {
	t.Parallel()
	for _, revokes := range []bool{false, true} {
		c := centreWithAccess(t)
		early := c.Save()
		c.Annotate("/user/manager", fsmtest.AppliedRole("/role/staff"))
		before := c.Save()
		c.Restore(early)
		if revokes {
			c.revokeStaffRole()
		}
		if got := c.Restore(before).RevivesAccess; got != revokes {
			t.Errorf("got %t, want %t", got, revokes)
		}
	}
}

func TestDrillOnANewClusterRevivesNoAccess(t *testing.T) {
	t.Parallel()
	c := centreWithAccess(t)
	backup := c.Save()
	c.Lose()
	c.form(system.Format)
	fsmtest.Must(c.Operator, system.BeginDrill, &pb.BeginDrillRequest{})
	c.Restore(backup)
	c.revokeStaffRole()
	if c.Restore(backup).RevivesAccess {
		t.Error("refreshing a staging copy requires the operator's consent")
	}
}

func TestARebuildKeepsRemovedNodesOut(t *testing.T) {
	t.Parallel()
	c := furnishedCentre(t, 1, system.Format)
	wantRemoved := func(when string, want []string) {
		c.View(func(v *command.ReadView) {
			if diff := cmp.Diff(want, system.RemovedNodes(v)); diff != "" {
				t.Errorf("%s (-want +got):\n%s", when, diff)
			}
		})
	}
	fsmtest.Must(c.Operator, system.RemoveNode, &pb.RemoveRequest{Id: "stolen"})
	backup := c.Save()
	fsmtest.Must(c.Operator, system.AdmitNode, &pb.AdmitRequest{Id: "stolen"})
	c.Restore(backup)
	wantRemoved("in the cluster that admitted it again", nil)
	c.Lose()
	c.form(system.Format)
	c.Restore(backup)
	wantRemoved("after a rebuild", []string{"stolen"})
}

func TestRestoreReportsARaisedFormat(t *testing.T) {
	t.Parallel()
	c := furnishedCentre(t, 1, system.Format)
	backup := c.Save()
	c.Lose()
	c.form(system.Format - 1)
	got := []uint32{c.Restore(backup).RaisedFormat, c.Restore(backup).RaisedFormat}
	if diff := cmp.Diff([]uint32{system.Format, 0}, got); diff != "" {
		t.Errorf("two restores (-want +got):\n%s", diff)
	}
}

func TestTheCommandForAnEndedShareOmitsFormerMembers(t *testing.T) {
	t.Parallel()
	c := centreWithAccess(t)
	shared := fsmtest.Must(c.Operator, drive.Share, &pb.CreateShareRequest{Path: centreDrive, With: []string{"/user/eve", "/user/manager"}})
	fsmtest.Must(c.Operator, project.RemoveMember, &pb.RemoveMemberRequest{Project: centreProject, Principal: "/user/eve"})
	backup := c.Save()
	fsmtest.Must(c.Operator, drive.EndShare, &pb.EndShareRequest{Id: shared.Id})
	ended := c.Restore(backup).EndedShares.GetItems()
	if len(ended) != 1 || !slices.Contains(ended[0].Command, "/user/manager") || slices.Contains(ended[0].Command, "/user/eve") {
		t.Errorf("the ended shares are %v, want one whose command names only the manager", ended)
	}
}

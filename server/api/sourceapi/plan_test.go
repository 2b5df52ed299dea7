package sourceapi

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/source"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/server/auth/idp"
)

// centre has a directory that requires the group hpc, and maps the group staff to a role.
type centre struct {
	*fsmtest.Machine
	t      *testing.T
	adopt  map[path.Path]bool
	force  bool
	reader *command.Caller
}

func newCentre(t *testing.T) centre {
	c := centre{Machine: fsmtest.New(t), t: t}
	c.Upgrade()
	c.Clause("/", command.View)
	c.Principal("/workload/uni", "/role/cloudadmin")
	c.Clause("/user", command.Write, "/role/cloudadmin")
	c.Clause("/user", command.Admin, "/role/cloudadmin")
	c.Clause("/role", command.ApplyRole, "/role/cloudadmin")
	c.Leaf("/role/staff")
	fsmtest.Must(c.Operator, source.Record, &statev1.RecordSourceRequest{Source: &pb.SourceConfig{
		Name: "uni", Kind: source.LDAP, Base: "dc=org", Into: "/user/uni", By: "/workload/uni",
		Roles: []string{"staff=/role/staff"}, RequiredGroups: []string{"HPC"},
	}})
	return c
}

// groupIn returns a group whose name is shared by that many groups.
func groupIn(unit, name string, namesakes int) *idp.Group {
	dn := "cn=" + name + ",ou=" + unit + ",dc=org"
	return &idp.Group{DN: dn, ID: dn, Names: []idp.GroupName{{Text: name, Groups: namesakes}}}
}

func entryIn(name string, groups ...*idp.Group) idp.User {
	return idp.User{ID: name, Name: name, DN: "uid=" + name + ",dc=org", Memberships: groups}
}

func (c centre) sync(users []idp.User, groups ...*idp.Group) *pb.SyncSourceResponse {
	c.t.Helper()
	var plan *syncPlan
	c.View(func(v *command.ReadView) {
		s, err := source.Find(v, "uni")
		if err != nil {
			c.t.Fatal(err)
		}
		content := directoryContent{users: slices.Clone(users), groups: groups, adopt: c.adopt, reader: c.reader}
		for id := range s.Linked(v) {
			content.linked = append(content.linked, id)
		}
		if plan, err = planGuarded(c.t.Context(), v, loaded{Source: s, config: s.Config(v)}, content, &pb.SyncSourceRequest{Force: c.force}); err != nil {
			c.t.Fatal(err)
		}
	})
	fsmtest.Must(c.Cluster, source.UpdateUsers, &statev1.UpdateSourceUsersRequest{
		Source: "uni", Version: plan.source.Version, Groups: plan.groups, Users: plan.updates,
	})
	return plan.res
}

// want compares a user's status, roles and kinds of annotations.
func (c centre) want(name, want string) {
	c.t.Helper()
	p := path.Path("/user/uni/" + name)
	got := []string{"enabled"}
	c.View(func(v *command.ReadView) {
		if tree.Find(v, p) == nil {
			got[0] = "absent"
			return
		}
		if identity.Disabled(v, p) {
			got[0] = "disabled"
		}
		for _, role := range identity.Applied(v, p) {
			got = append(got, string(role.Role))
		}
		for _, text := range tree.Texts(v, p) {
			got = append(got, text.Tag)
		}
	})
	if strings.Join(got, " ") != want {
		c.t.Errorf("%s is %q, want %q", name, got, want)
	}
}

func TestLocksApplyWhileARequiredGroupIsHidden(t *testing.T) {
	c := newCentre(t)
	hpc, staff := groupIn("groups", "hpc", 1), groupIn("groups", "staff", 1)
	var users []idp.User
	for i := range 10 {
		users = append(users, entryIn(fmt.Sprint("u", i), hpc, staff))
	}
	users[1].SSHKeys = []string{"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"}
	c.sync(users, hpc, staff)
	c.want("u1", "enabled /role/staff "+tree.TagSSHKey)
	users[2].Locked = true
	c.sync(users, hpc, staff)

	for i := range users {
		users[i].Memberships = nil
	}
	users[0].Locked, users[1].SSHKeys, users[2].Locked = true, nil, false
	if res := c.sync(append(users, entryIn("stranger"))); res.NeedsForce == "" {
		t.Error("the sync held nothing back")
	}
	c.want("u0", "disabled /role/staff")
	c.want("u1", "enabled /role/staff")
	c.want("u2", "disabled /role/staff")
	c.want("u3", "enabled /role/staff")
	c.want("stranger", "absent")
}

func TestRequiredNameStandsForOneGroup(t *testing.T) {
	c := newCentre(t)
	hpc := groupIn("groups", "hpc", 1)
	c.sync([]idp.User{entryIn("rosa", hpc)}, hpc)

	hpc, namesake := groupIn("groups", "hpc", 2), groupIn("library", "hpc", 2)
	c.sync([]idp.User{entryIn("rosa", hpc), entryIn("newcomer", hpc), entryIn("reader", namesake)}, hpc, namesake)
	c.want("newcomer", "enabled")
	c.want("reader", "absent")

	namesake = groupIn("library", "hpc", 1)
	c.sync([]idp.User{entryIn("rosa"), entryIn("newcomer"), entryIn("reader", namesake)}, namesake)
	c.want("reader", "absent")
}

func TestRequiredGroupThatCanMatchNothingIsRefused(t *testing.T) {
	for group, valid := range map[string]bool{"hpc": true, "cn=hpc,dc=org": true, "cn=hpc": false, "cn=hpc,dc=com": false, "hpc ": false} {
		if err := checkMappings(&pb.SourceConfig{Base: "dc=org", RequiredGroups: []string{group}}); (err == nil) != valid {
			t.Errorf("%q: got %v, want it accepted: %t", group, err, valid)
		}
	}
}

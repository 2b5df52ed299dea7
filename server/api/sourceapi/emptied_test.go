package sourceapi

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/server/auth/idp"
)

// faculty is a directory in which several groups give the same access, by name or by DN.
type faculty struct {
	centre
	users  []idp.User
	groups []*idp.Group
}

// accessThrough says what each group of the faculty gives.
var accessThrough = map[string]string{
	"hpc": "login", "visitors": "login",
	"staff": "/role/staff", "emeriti": "/role/staff", "fellows": "/role/staff",
	"Board": "/role/Board",
}

func newFaculty(t *testing.T) *faculty {
	f := &faculty{centre: newCentre(t)}
	f.Leaf("/role/Board")
	fsmtest.Must(f.Operator, source.Record, &statev1.RecordSourceRequest{Source: &pb.SourceConfig{
		Name: "uni", Kind: source.LDAP, Base: "dc=org", Into: "/user/uni", By: "/workload/uni",
		Roles:          []string{"{r}=/role/{r}", "emeriti=/role/staff", "cn=fellows,ou=groups,dc=org=/role/staff"},
		RequiredGroups: []string{"hpc", "cn=visitors,ou=groups,dc=org"},
	}})
	for _, name := range []string{"hpc", "visitors", "staff", "emeriti", "fellows", "Board"} {
		f.groups = append(f.groups, groupIn("groups", name, 1))
	}
	for i := range fewLosses { // too few for the guard against large losses
		f.users = append(f.users, entryIn(fmt.Sprint("u", i), f.groups[i%2]))
	}
	return f
}

// wantAccess checks that the users have exactly the access that their entries give them.
func (f *faculty) wantAccess(when string) {
	f.t.Helper()
	for _, user := range f.users {
		var got, want []string
		for _, group := range user.Memberships {
			want = union(want, []string{accessThrough[group.Names[0].Text]})
		}
		if user.Locked || !slices.Contains(want, "login") {
			want = nil
		}
		f.View(func(v *command.ReadView) {
			principal := path.Path("/user/uni/" + user.Name)
			if identity.Disabled(v, principal) {
				return
			}
			got = []string{"login"}
			for _, role := range identity.Applied(v, principal) {
				got = union(got, []string{string(role.Role)})
			}
		})
		if !slices.Equal(got, want) {
			f.t.Fatalf("%s: %s has %q, want %q", when, user.Name, got, want)
		}
	}
}

func withoutGroup(groups []*idp.Group, group *idp.Group) []*idp.Group {
	return slices.DeleteFunc(slices.Clone(groups), func(other *idp.Group) bool { return other == group })
}

// joinOrLeave makes an intended change, which requires force only if it leaves a group empty.
func (f *faculty) joinOrLeave(user *idp.User, group *idp.Group) {
	isMember := func(user idp.User) bool { return slices.Contains(user.Memberships, group) }
	if isMember(*user) {
		user.Memberships = withoutGroup(user.Memberships, group)
	} else {
		user.Memberships = append(user.Memberships, group)
	}
	admin := f.centre
	admin.force = !slices.ContainsFunc(f.users, isMember)
	admin.sync(f.users, f.groups...)
	f.wantAccess("after a change of " + group.DN)
}

// slip removes or empties a group for two syncs, during which one user is locked or deleted.
func (f *faculty) slip(random *rand.Rand, leaver int, group *idp.Group) (wasHeld bool) {
	groups, users := f.groups, slices.Clone(f.users)
	if random.IntN(2) == 0 {
		groups = withoutGroup(groups, group)
	}
	for i := range users {
		users[i].Memberships = withoutGroup(users[i].Memberships, group)
	}
	res := f.sync(users, groups...)
	f.wantAccess("without " + group.DN)

	users[leaver].Locked, f.users[leaver].Locked = true, true
	if random.IntN(2) == 0 {
		users = slices.Delete(users, leaver, leaver+1)
	}
	f.sync(users, groups...)
	f.wantAccess("with a leaver, and without " + group.DN)

	f.users[leaver].Locked = false
	if failure := f.sync(f.users, f.groups...).Failure; failure != "" {
		f.t.Fatalf("with %s back: %s", group.DN, failure)
	}
	f.wantAccess("with the group back")
	return strings.Contains(res.Failure, strings.ToLower(group.DN))
}

// TestAccessFollowsWhatTheDirectoryMeans has a model that knows nothing of slips.
func TestAccessFollowsWhatTheDirectoryMeans(t *testing.T) {
	held := make(map[string]bool)
	for seed := range uint64(12) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			f := newFaculty(t)
			f.sync(f.users, f.groups...)
			for range 60 {
				user, group := random.IntN(len(f.users)), f.groups[random.IntN(len(f.groups))]
				if random.IntN(3) > 0 {
					f.joinOrLeave(&f.users[user], group)
				} else if f.slip(random, user, group) {
					held[group.DN] = true
				}
			}
		})
	}
	if len(held) != len(accessThrough) {
		t.Errorf("failures named only the groups %v", held)
	}
}

func TestDeletionAppliesWhileALargeRequiredGroupIsMissing(t *testing.T) {
	c := newCentre(t)
	hpc := groupIn("groups", "hpc", 1)
	var before, after []idp.User
	for i := range 20 {
		before = append(before, entryIn(fmt.Sprint("u", i), hpc))
		after = append(after, entryIn(fmt.Sprint("u", i)))
	}
	c.sync(before, hpc)
	c.sync(after[1:])
	c.want("u0", "disabled")
	c.want("u1", "enabled")
}

func TestNestedGroupIsHeldUnlessItWasTakenOut(t *testing.T) {
	c := newCentre(t)
	hpc, staff, lab := groupIn("groups", "hpc", 1), groupIn("groups", "staff", 1), groupIn("groups", "lab", 1)
	lab.Within = []string{staff.DN}
	direct := entryIn("direct", hpc, staff)
	c.sync([]idp.User{direct, entryIn("rosa", hpc, lab, staff)}, hpc, staff, lab)
	for range 2 {
		c.sync([]idp.User{direct, entryIn("rosa", hpc)}, hpc, staff)
		c.want("rosa", "enabled /role/staff")
	}
	lab.Within = nil
	c.sync([]idp.User{direct, entryIn("rosa", hpc, lab)}, hpc, staff, lab)
	c.want("rosa", "enabled")
}

func TestMovedGroupIsNotMissing(t *testing.T) {
	c := newCentre(t)
	hpc, staff, moved := groupIn("groups", "hpc", 1), groupIn("groups", "staff", 1), groupIn("moved", "staff", 1)
	moved.ID = staff.ID
	c.sync([]idp.User{entryIn("rosa", hpc, staff), entryIn("leaver", hpc, staff)}, hpc, staff)
	c.sync([]idp.User{entryIn("rosa", hpc, moved), entryIn("leaver", hpc)}, hpc, moved)
	c.want("leaver", "enabled")
}

func TestMissingGroupsOfOneNameAreHeld(t *testing.T) {
	c := newCentre(t)
	hpc, staff, namesake := groupIn("groups", "hpc", 1), groupIn("groups", "staff", 2), groupIn("library", "staff", 2)
	c.sync([]idp.User{entryIn("rosa", hpc, staff, namesake)}, hpc, staff, namesake)
	c.sync([]idp.User{entryIn("rosa", hpc)}, hpc)
	c.want("rosa", "enabled /role/staff")
}

func TestGroupThatLosesItsMappedNameIsHeld(t *testing.T) {
	team, teamWithAlias := groupIn("groups", "team", 1), groupIn("groups", "team", 1)
	teamWithAlias.Names = append(teamWithAlias.Names, idp.GroupName{Text: "staff", Groups: 1})
	for name, test := range map[string]struct {
		before, after *idp.Group
		role          string
	}{
		"another case":      {groupIn("groups", "Board", 1), groupIn("groups", "board", 1), "/role/Board"},
		"second cn deleted": {teamWithAlias, team, "/role/staff"},
	} {
		t.Run(name, func(t *testing.T) {
			c, hpc := newFaculty(t).centre, groupIn("groups", "hpc", 1)
			syncWith := func(group *idp.Group) { c.sync([]idp.User{entryIn("rosa", hpc, group)}, hpc, group) }
			syncWith(test.before)
			for range 2 {
				syncWith(test.after)
				c.want("rosa", "enabled "+test.role)
			}
			c.force = true
			syncWith(test.after)
			c.want("rosa", "enabled")
		})
	}
}

func TestGroupWithALongDNIsHeld(t *testing.T) {
	c := newCentre(t)
	unit := idp.CanonicalDN("ou=" + strings.Repeat("я", 100))[len("ou="):]
	hpc, staff := groupIn("groups", "hpc", 1), groupIn(unit, "staff", 1)
	// Their DNs differ only at the end.
	lab, otherLab := groupIn(unit+"1", "lab", 2), groupIn(unit+"2", "lab", 2)
	lab.Within, otherLab.Within = []string{staff.DN}, []string{staff.DN}
	other := entryIn("other", hpc, otherLab, staff)
	c.sync([]idp.User{other, entryIn("rosa", hpc, lab, staff)}, hpc, staff, lab, otherLab)

	c.sync([]idp.User{other, entryIn("rosa", hpc)}, hpc, staff, otherLab)
	c.want("rosa", "enabled /role/staff")
	c.sync([]idp.User{entryIn("other", hpc), entryIn("rosa", hpc)}, hpc)
	c.want("other", "enabled /role/staff")

	c.sync([]idp.User{entryIn("other", hpc), entryIn("rosa", hpc, lab, otherLab, staff)}, hpc, staff, lab, otherLab)
	c.want("other", "enabled")
}

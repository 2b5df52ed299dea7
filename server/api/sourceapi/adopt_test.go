package sourceapi

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/server/auth/idp"
)

const optics = "/project/optics"

// newOptics returns a centre that maps the group optics to its project, and users who are in no group.
func newOptics(t *testing.T, size int) (centre, []idp.User) {
	c := newCentre(t)
	fsmtest.Must(c.Operator, source.Record, &statev1.RecordSourceRequest{Replace: true, Source: &pb.SourceConfig{
		Name: "uni", Kind: source.LDAP, Base: "dc=org", Into: "/user/uni", By: "/workload/uni",
		Members: []string{"{p}=/project/{p}"}, Roles: []string{"staff=/role/staff"},
	}})
	c.Leaf("/user/boss")
	fsmtest.Must(c.Operator, project.Create, &pb.CreateProjectRequest{Path: optics, Manager: "/user/boss"})
	var users []idp.User
	for i := range size {
		users = append(users, entryIn(fmt.Sprint("u", i), groupIn("groups", "all", 1)))
	}
	c.sync(users)
	return c, users
}

func (c centre) addToOptics(name string, imported bool) {
	fsmtest.Must(c.Operator, project.AddMember, &pb.AddMemberRequest{Project: optics, Principal: "/user/uni/" + name, Imported: imported})
}

func (c centre) isInOptics(name string) (found bool) {
	c.View(func(v *command.ReadView) {
		found = slices.Contains(project.ProjectsOf(v, path.Path("/user/uni/"+name)), optics)
	})
	return found
}

// adopting returns a centre whose syncs adopt the grants of a path.
func (c centre) adopting(p path.Path) centre {
	c.adopt = map[path.Path]bool{p: true}
	return c
}

// TestMembersFollowTheirGroupOrAreNamed plays random histories against a model that knows where each
// membership came from.
func TestMembersFollowTheirGroupOrAreNamed(t *testing.T) {
	const none, byHand, byImport, byDirectory = 0, 1, 2, 3
	group := groupIn("groups", "optics", 1)
	for seed := range uint64(8) {
		random := rand.New(rand.NewPCG(seed, 0))
		c, users := newOptics(t, fewLosses)
		c.force = true // the group is often emptied
		origins := make([]int, len(users))
		syncAndCompare := func(adopt path.Path) {
			res := c.adopting(adopt).sync(users, group)
			for i, user := range users {
				principal, inGroup := "/user/uni/"+user.Name, slices.Contains(user.Memberships, group)
				if adopt == "/project" || string(adopt) == principal || inGroup && origins[i] != byHand {
					origins[i] = byDirectory
				}
				if origins[i] == byDirectory && !inGroup {
					origins[i] = none
				}
				isMember := c.isInOptics(user.Name)
				isNamed := slices.ContainsFunc(res.Kept, func(g *pb.SourceGrant) bool { return g.Principal == principal })
				if isMember != (origins[i] != none) || isNamed != (isMember && !inGroup) {
					t.Fatalf("seed %d: %s has origin %d, in the group %t: got member %t, named %t", seed, user.Name, origins[i], inGroup, isMember, isNamed)
				}
			}
		}
		for range 200 {
			i := random.IntN(len(users))
			user := &users[i]
			switch random.IntN(5) {
			case 0:
				user.Memberships = append(user.Memberships[:1], group)
			case 1:
				user.Memberships = user.Memberships[:1]
			case 2:
				if origins[i] == none {
					origins[i] = byHand + random.IntN(2)
					c.addToOptics(user.Name, origins[i] == byImport)
				}
			case 3:
				syncAndCompare("")
			case 4:
				syncAndCompare([]path.Path{"/project", "/role", "/project/other", path.Path("/user/uni/" + user.Name)}[random.IntN(4)])
			}
		}
	}
}

func TestAdoptionClearsEndDates(t *testing.T) {
	const principal = "/user/uni/u0"
	group, staff := groupIn("groups", "optics", 1), groupIn("groups", "staff", 1)
	for _, test := range []struct{ imported, deputy bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
		t.Run(fmt.Sprintf("%+v", test), func(t *testing.T) {
			c, _ := newOptics(t, 1)
			end := c.Position().Time + calendar.Day
			c.addToOptics("u0", test.imported)
			fsmtest.Must(c.Operator, project.ChangeMember, &pb.ChangeMemberRequest{Project: optics, Principal: principal, Deputy: &test.deputy, EndUnixNanos: &end})
			role := fsmtest.AppliedRole("/role/staff")
			role.EndUnixNanos = end
			c.Annotate(principal, role)

			handedOver := path.Path(principal)
			if test.imported {
				handedOver = "/role"
			}
			users := []idp.User{entryIn("u0", group, staff)}
			c.adopting(handedOver).sync(users, group, staff)
			c.Wait(2 * calendar.Day)
			c.Apply()
			if res := c.sync(users, group, staff); res.ChangeCount != 0 {
				t.Errorf("after the last day, the sync had to repair %v", res.Changes)
			}
			c.force = true
			c.sync([]idp.User{entryIn("u0")}, group, staff)
			c.want("u0", "enabled")
		})
	}
}

func TestLargeHandOverWaitsForForce(t *testing.T) {
	c, users := newOptics(t, 10)
	for _, user := range users {
		c.addToOptics(user.Name, false)
	}
	res := c.adopting(optics).sync(users, groupIn("groups", "optics", 1))
	if res.NeedsForce == "" || res.Revoked != 0 || res.KeptCount != 10 {
		t.Errorf("got %v, want all 10 members kept until it is forced", res)
	}
}

func TestHandOverNeedsAClearGroup(t *testing.T) {
	c, users := newOptics(t, 1)
	c.addToOptics("u0", false)
	c.adopting(optics).sync(users)
	group, namesake := groupIn("groups", "optics", 2), groupIn("library", "optics", 2)
	c.adopting(optics).sync([]idp.User{entryIn("u0", group)}, group, namesake)
	if !c.isInOptics("u0") {
		t.Error("u0 was removed from a project without a group, or with an ambiguous one")
	}
}

func TestRoleOfADeletedGroupIsNamedAndHandedOver(t *testing.T) {
	c, users := newOptics(t, 1)
	c.Annotate("/user/uni/u0", fsmtest.AppliedRole("/role/staff"))
	c.sync(users, groupIn("groups", "staff", 1))
	if res := c.sync(users); res.KeptCount != 1 {
		t.Errorf("got %v, want u0 named", res)
	}
	c.adopting("/role/staff").sync(users)
	c.want("u0", "enabled")
}

package acl_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// asksAsAdministrator reports whether somebody may ask about a principal because she administers a path.
// A world has no projects: unitSite covers those.
func (w world) asksAsAdministrator(who somebody, about, p string, now int64) bool {
	return w.namesItself(about, p, now) && w.may(who, "Admin", p, now) && w.sees(who, about, now)
}

// withoutRoles reduces an explanation to what the administrator of a path is told in a world.
func withoutRoles(res *pb.ExplainResponse) {
	res.Permissions = slices.DeleteFunc(res.Permissions, func(g *pb.PermissionEntry) bool { return within("/role", g.To) })
	res.Clauses = slices.DeleteFunc(res.Clauses, func(c *pb.ExplainedClause) bool {
		return slices.ContainsFunc(c.Sets, func(set *pb.ExplainedSet) bool { return len(set.Roles) > 0 })
	})
	for _, c := range res.Clauses {
		c.Waived = false
		for _, g := range res.Permissions {
			c.Waived = c.Waived || c.IsDefault && !g.Denied && g.Operation == c.Operation
		}
	}
	if res.Reason == "allowed" || res.Reason == "clause" {
		res.Reason = "redacted"
	}
}

const (
	unitHead     = "/user/head"
	unitMember   = "/user/member"
	unitGuest    = "/user/guest"
	unitStranger = "/user/stranger"
	unitRole     = "/role/in/unit/+member"
)

var (
	unitPaths      = []string{"/data/unit", "/data/unit/a", "/data/unit/a/set", "/data/unit/b"}
	unitOperations = []string{"Read", "Write", "Admin"}
	siteRoles      = []string{"/role/admin", "/role/member", "/role/x", "/role/y"}
)

// unitSite has a unit with random rules. They name the guest at and below /data/unit/a, and never the stranger.
func unitSite(t *testing.T, seed uint64) *workshop {
	s := newWorkshop(t, seed)
	s.m = starterLike(t)
	for _, p := range []path.Path{unitHead, unitMember, unitGuest, unitStranger, "/role/x", "/role/y", "/data/unit/a/set", "/data/unit/b", "/data/other"} {
		s.m.Leaf(p)
	}
	fsmtest.Must(s.m.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/unit", Manager: unitHead, Members: []string{unitMember}})
	fsmtest.Must(s.m.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/other", Manager: unitStranger, Members: []string{unitGuest}})
	s.force(granting("/data/unit", unitHead, 0, "Admin"), granting("/data/other", unitStranger, 0, "Read"),
		permit{denied: s.oneIn(3), operation: "Read", to: unitGuest}.adding("/data/unit/a"))
	roles := append([]string{unitRole, unitRole, unitRole, "/role/in/other/+member"}, siteRoles...)
	for range 6 {
		n := note{tag: "clause", operation: pick(s, unitOperations[:2]), isDefault: !s.oneIn(3), sets: [][]string{{pick(s, roles)}}}
		if s.oneIn(3) {
			n.sets[0] = append(n.sets[0], pick(s, roles))
		}
		s.force(annotated(pick(s, unitPaths), n.annotation()), granting(pick(s, unitPaths), pick(s, roles), 0, pick(s, unitOperations[:2])))
	}
	return s
}

func eachUnitSite(t *testing.T, test func(s *workshop)) {
	first := firstSeed(t)
	for seed := first; seed < first+8; seed++ {
		t.Run(fmt.Sprintf("ACQUIRED_SEED=%d", seed), func(t *testing.T) { test(unitSite(t, seed)) })
	}
}

func TestAnAdministratorAsksAboutHerMembersAndGuests(t *testing.T) {
	t.Parallel()
	eachUnitSite(t, func(s *workshop) {
		for _, asker := range []string{unitHead, unitMember} {
			for _, p := range append([]string{"/data", "/data/other"}, unitPaths...) {
				s.compareUnitQuestions(asker, pick(s, unitOperations), p)
			}
		}
		mixed := &pb.CheckManyRequest{Principal: unitMember, Paths: []string{"/data/unit", "/data/other"}, Operations: unitOperations}
		_, err := fsmtest.Ask(as(s.m, unitHead), acl.CheckMany, mixed)
		if problem := refusal(err, fault.Denied); problem != nil {
			s.t.Errorf("%v: %v", mixed, problem)
		}
	})
}

func (s *workshop) compareUnitQuestions(asker, o, p string) {
	c := as(s.m, asker)
	var wantListed []string
	for _, about := range []string{"/user", "/user/admin", unitGuest, unitHead, unitMember, unitStranger} {
		isHers := about == unitMember && within("/data/unit", p) || about == unitGuest && within("/data/unit/a", p)
		want := fault.Denied
		if about == asker || asker == unitHead && isHers {
			want = ""
		}
		checked, checkErr := fsmtest.Ask(c, acl.Check, &pb.CheckRequest{Principal: about, Operation: o, Path: p})
		why, explainErr := fsmtest.Ask(c, acl.Explain, &pb.ExplainRequest{Principal: about, Operation: o, Path: p})
		_, manyErr := fsmtest.Ask(c, acl.CheckMany, &pb.CheckManyRequest{Principal: about, Operations: []string{o}, Paths: []string{p}})
		_, capabilitiesErr := fsmtest.Ask(c, acl.Capabilities, &pb.CapabilitiesRequest{Principal: about, Path: p})
		for _, err := range []error{checkErr, explainErr, manyErr, capabilitiesErr} {
			if problem := refusal(err, want); problem != nil {
				s.t.Fatalf("%s asks whether %s may %s %s: %v", asker, about, o, p, problem)
			}
		}
		allowed := want == "" && may(s.t, s.m, about, o, p)
		if checked.GetAllowed() != allowed || why.GetAllowed() != allowed {
			s.t.Errorf("%s asks whether %s may %s %s: %v and %v, want %t", asker, about, o, p, checked, why, allowed)
		}
		if allowed {
			wantListed = append(wantListed, about)
		}
	}
	listed, err := fsmtest.Ask(c, acl.WhoCan, &pb.WhoCanRequest{Operation: o, Path: p})
	if err != nil || !slices.Equal(listed.Principals, wantListed) {
		s.t.Errorf("%s asks who can %s %s: %v, %v; want %q", asker, o, p, listed, err, wantListed)
	}
	holders, err := fsmtest.Ask(c, acl.Holders, &pb.PermissionHoldersRequest{Operations: []string{o}, Path: p})
	isSame := func(holder *pb.PermissionHolder, principal string) bool { return holder.Principal == principal }
	if err != nil || !slices.EqualFunc(holders.Operations[0].Holders, wantListed, isSame) {
		s.t.Errorf("%s asks for the holders of %s on %s: %v, %v; want %q", asker, o, p, holders, err, wantListed)
	}
}

// TestAnAdministratorLearnsNoRoles gives people the site's roles, one by one. An answer to the unit's head may
// only change with the access of her member or guest, which previews tell her too.
func TestAnAdministratorLearnsNoRoles(t *testing.T) {
	t.Parallel()
	eachUnitSite(t, func(s *workshop) {
		for _, about := range []string{unitStranger, unitGuest, unitMember} {
			for _, i := range s.rand.Perm(len(siteRoles)) {
				toldBefore, before := s.toldToHead(about), s.facts()
				s.m.Annotate(path.Path(about), fsmtest.AppliedRole(path.Path(siteRoles[i])))
				after := s.facts()
				for f, told := range s.toldToHead(about) {
					mayDiffer := about != unitStranger && before[f] != after[f]
					if !mayDiffer && !bytes.Equal(told, toldBefore[f]) {
						s.t.Fatalf("%s changes the answers about %v from\n%q\nto\n%q", siteRoles[i], f, toldBefore[f], told)
					}
				}
			}
		}
	})
}

func (s *workshop) toldToHead(about string) map[fact][]byte {
	told, head := make(map[fact][]byte), somebody{path: unitHead}
	s.m.View(func(v *command.ReadView) {
		for _, p := range unitPaths {
			for _, o := range unitOperations {
				told[fact{about, o, p}] = slices.Concat(
					asking(acl.Check, &pb.CheckRequest{Principal: about, Operation: o, Path: p}).ask(v, head),
					asking(acl.Explain, &pb.ExplainRequest{Principal: about, Operation: o, Path: p}).ask(v, head),
					asking(acl.WhoCan, &pb.WhoCanRequest{Operation: o, Path: p}).ask(v, head))
			}
		}
	})
	return told
}

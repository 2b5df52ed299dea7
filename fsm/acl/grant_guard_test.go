package acl_test

import (
	"fmt"
	"slices"
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// grantOnMany creates count leaves in /data, and grants View on each to the subjects.
func grantOnMany(t *testing.T, m *fsmtest.Machine, count int, subjects ...string) {
	var changes []*pb.Change
	for i := range count {
		p := fmt.Sprint("/data/f", i)
		grant := &pb.GrantPermissionRequest{Path: p, Operations: []string{"View"}, To: subjects}
		changes = append(changes, leafAt(p), &pb.Change{Change: &pb.Change_Grant{Grant: grant}})
	}
	for some := range slices.Chunk(changes, 10_000) {
		must(t, m.Operator, some...)
	}
}

func TestManyGrantsDoNotBlockTakingAccessAway(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	t.Parallel()
	m := starterLike(t)
	head := m.Principal("/user/head", "/role/head")
	m.Principal("/user/unit/kim", "/role/kim")
	m.Principal("/user/unit/lee", "/role/lee")
	must(t, m.Operator, granting("/user/unit", "/user/head", 0, "Write"), granting("/", "/user/unit/kim", 0, "View"))
	grantOnMany(t, m, 30_000, "/user/unit/kim", "everyone")
	must(t, head, removed("/user/unit/lee"))
	must(t, head, removed("/user/unit/kim"))
}

func TestALockoutIsFoundAmongManyGrants(t *testing.T) {
	t.Parallel()
	m := starterLike(t)
	m.Principal("/user/kim")
	grantOnMany(t, m, 4200, "/user/kim")
	// Only Kim administers one leaf, and nobody its directory or the sibling that comes first.
	must(t, m.Operator, leafAt("/data/closed/a"), leafAt("/data/closed/b"), granting("/data/closed/b", "/user/kim", 0, "Admin"),
		annotated("/data/closed", hung(note{tag: "clause", operation: "Admin", isDefault: true, sets: [][]string{{}}})))
	wantRefusal(t, m, m.Operator, fault.Conflict, "would leave /data/closed/b without an administrator", removed("/user/kim"))
	must(t, m.Operator, granting("/data/closed/b", "/user/admin", 0, "Admin"))
	must(t, m.Operator, removed("/user/kim"))
}

func twoPeopleOn(p string) *pb.Change { return annotated(p, hung(note{tag: tree.TagTwoPeople})) }

func TestAGrantAboveATwoPersonRuleTakesTwo(t *testing.T) {
	t.Parallel()
	m := starterLike(t)
	admin := as(m, "/user/admin")
	m.Principal("/user/eve")
	m.Principal("/user/other", "/role/admin", "/role/secret")
	must(t, m.Operator, leafAt("/data/chem/set"), directoryAt("/data/che"), twoPeopleOn("/data/chem/set"))
	grant := granting("/data/chem", "/user/eve", 0, "Read")
	wantRefusal(t, m, admin, fault.Denied, "/data/chem/set requires two people", grant)
	must(t, admin, denying("/data/chem", "/user/eve", false, "Write"))
	wantRefusal(t, m, admin, fault.Denied, "/data/chem/set requires two people", denying("/data/chem", "/user/eve", true, "Write"))
	must(t, admin, granting("/data/che", "/user/eve", 0, "Read"))

	m.Clause("/data/chem/set", command.View, "/role/secret")
	wantRefusal(t, m, admin, fault.Denied, "a hidden path below has a two-person rule: /data/chem requires two people", grant)
	must(t, m.Operator, grant)
	must(t, admin, revoking("/data/chem", "/user/eve", "Read"))
}

func TestAGranteeKeepsToTheRulesOfThoseAbove(t *testing.T) {
	t.Parallel()
	m := starterLike(t)
	head := m.Principal("/user/head", "/role/unit")
	must(t, m.Operator, leafAt("/data/unit/hidden/set"), granting("/data/unit", "/user/head", 0, "Admin", "Write"), granting("/role/unit", "/user/head", 0, "UseRole"))
	m.Clause("/data/unit/hidden", command.View, "/role/unit")
	// With this rule, revoking her grant would take her consent.
	wantRefusal(t, m, head, fault.Denied, "only through a grant", twoPeopleOn("/data/unit"))
	wantRefusal(t, m, head, fault.Denied, "only through a grant", moving("/data/unit/hidden/set", "/data/unit/set"))
}

func TestATemporaryAdministratorCannotDeny(t *testing.T) {
	t.Parallel()
	m := starterLike(t)
	temp := m.Principal("/user/temp")
	m.Principal("/user/ann")
	must(t, m.Operator, directoryAt("/data/unit"), granting("/data/unit", "/user/temp", m.Position().Time+100*second, "Admin"))
	wantRefusal(t, m, temp, fault.Conflict, "cannot add a permanent denial", denying("/data/unit", "/user/ann", false, "View"))
}

func TestWarningsKnowGrantsDenialsAndMemberships(t *testing.T) {
	t.Parallel()
	m := starterLike(t)
	m.Principal("/user/ben", "/role/lab")
	fsmtest.Must(m.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/lab", Manager: "/user/admin", Members: []string{"/user/ben"}})
	wantWarning(t, m.Operator, "/user/ben is still a member of /project/lab, and can use its funds and quotas: end that with `acquired project member rm`",
		denying("/project/lab", "/user/ben", false, "View"))

	must(t, m.Operator, leafAt("/data/lab/set"), denying("/data/lab", "/user/ben", false, "Read"), granting("/data/lab", "/role/lab", 0, "Write"))
	wantWarning(t, m.Operator, "/user/ben is still denied Read by a denial on /data/lab", revoking("/data/lab", "/user/ben", "Read"))
	// The grant takes the lab past the default on /data.
	wantWarning(t, m.Operator, "", annotated("/data/lab/set", clauseNote("Write", 0, []string{"/role/admin", "/role/lab"})))
	wantWarning(t, m.Operator, "this clause alone does not give Admin, which also requires meeting clause 3 for Admin on /data (/role/admin)",
		annotated("/data/lab/set", clauseNote("Admin", 0, []string{"/role/admin", "/role/lab"})))
}

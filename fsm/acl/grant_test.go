package acl_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/fsm/acl"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	rules "acquired/fsm/tree/grants"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// starterLike has the starter rules for data, roles and users. /user/admin administers them.
func starterLike(t *testing.T) *fsmtest.Machine {
	t.Helper()
	m := fsmtest.New(t)
	m.Upgrade()
	m.Clause("/", command.View)
	m.Principal("/user/admin", "/role/admin")
	m.Leaf("/role/member")
	m.Directory("/data")
	for _, top := range []string{"/data", "/role", "/user"} {
		for _, o := range []string{"Read", "Write", "Admin", "UseRole", "ApplyRole"} {
			n := note{tag: "clause", operation: o, isDefault: true, sets: [][]string{{"/role/admin"}}}
			if top == "/data" && o == "Read" {
				n.sets = [][]string{{"/role/admin", "/role/member"}}
			}
			m.Change(annotated(top, n.annotation()))
		}
	}
	return m
}

func as(m *fsmtest.Machine, principal string) *fsmtest.Client {
	return m.As(somebody{path: principal}.caller())
}

func wantMay(t *testing.T, m *fsmtest.Machine, want bool, principal, o, p string) {
	t.Helper()
	if got := may(t, m, principal, o, p); got != want {
		t.Errorf("%s may %s %s: %t, want %t", principal, o, p, got, want)
	}
}

func wantRefusal(t *testing.T, m *fsmtest.Machine, c *fsmtest.Client, kind fault.Kind, text string, change *pb.Change) {
	t.Helper()
	if f := refused(t, m, c, kind, changed(change)); !strings.Contains(f.Message, text) {
		t.Errorf("%v is refused with %q, want %q in it", change, f.Message, text)
	}
}

func wantWarning(t *testing.T, c *fsmtest.Client, want string, change *pb.Change) {
	t.Helper()
	if got := must(t, c, change).Changed[0].Warning; got != want {
		t.Errorf("%v warns %q, want %q", change, got, want)
	}
}

func TestGrantAndRevokeCanBeRepeated(t *testing.T) {
	t.Parallel()
	m := starterLike(t)
	admin := as(m, "/user/admin")
	m.Principal("/user/ann", "/role/lab")
	m.Directory("/data/lab")
	to, operations := []string{"/role/lab", "/user/ann"}, []string{"Read", "write"}
	for _, want := range []uint32{4, 0} {
		res := fsmtest.Must(admin, acl.Grant, &pb.GrantPermissionRequest{Path: "/data/lab", Operations: operations, To: to})
		if res.Changed != want || len(res.Warnings) > 0 {
			t.Errorf("granting answers %v, want %d changes and no warning", res, want)
		}
	}
	wantMay(t, m, true, "/user/ann", "Write", "/data/lab")
	wantMay(t, m, false, "/user/ann", "Write", "/data")
	for _, want := range []uint32{1, 0} {
		res := fsmtest.Must(admin, acl.Revoke, &pb.RevokePermissionRequest{Path: "/data/lab", Operations: operations[1:], To: to[1:]})
		if res.Changed != want || !slices.Equal(res.Warnings, []string{"/user/ann keeps Write on /data/lab through a grant on /data/lab to /role/lab"}) {
			t.Errorf("revoking answers %v, want %d changes and the grant to the role", res, want)
		}
	}
	if res := fsmtest.Must(admin, acl.Deny, &pb.DenyPermissionRequest{Path: "/data", Operations: operations, To: to[1:]}); res.Changed != 2 {
		t.Errorf("denying answers %v, want 2 changes", res)
	}
	wantMay(t, m, false, "/user/ann", "Write", "/data/lab")
}

func TestGrantsSayWhatBlocksThem(t *testing.T) {
	t.Parallel()
	m := starterLike(t)
	admin := as(m, "/user/admin")
	m.Principal("/user/ann", "/role/lab")
	m.Leaf("/data/trial/set")
	m.Clause("/data/trial", command.Read, "/role/trained")
	wantWarning(t, admin, "the grant to /role/lab does not give Read by itself, which also requires meeting clause 1 for Read on /data/trial (/role/trained): grants only pass clauses that are marked as defaults",
		granting("/data/trial/set", "/role/lab", 0, "Read"))
	wantMay(t, m, false, "/user/ann", "Read", "/data/trial/set")
	m.Annotate("/user/ann", fsmtest.AppliedRole("/role/trained"))
	wantMay(t, m, true, "/user/ann", "Read", "/data/trial/set")

	must(t, admin, denying("/data", "/user/ann", false, "Write"), denying("/data/trial", "/user/ann", false, "Write"))
	wantWarning(t, admin, "the grant to /user/ann does not give Write: a denial of Write on /data/trial blocks it", granting("/data/trial/set", "/user/ann", 0, "Write"))
	wantWarning(t, admin, "/user/ann is still denied Write by a denial on /data", denying("/data/trial", "/user/ann", true, "Write"))

	m.LocalClause("/", command.Spend, "/role/admin")
	wantWarning(t, m.Operator, "the grant gives Spend to /user/ann on the paths below /, but a local clause blocks it on / itself", granting("/", "/user/ann", 0, "Spend"))

	m.Leaf("/data/hidden")
	m.Annotate("/data/hidden", hung(note{tag: "clause", operation: "View", isDefault: true, sets: [][]string{{"/role/admin"}}}))
	wantWarning(t, admin, "the grant to /user/ann does not give access by itself, which also requires View: grant that too", granting("/data/hidden", "/user/ann", 0, "Read"))
	wantWarning(t, admin, "", granting("/data/hidden", "/user/ann", 0, "View", "Read"))
}

func TestWhatGrantsRefuse(t *testing.T) {
	t.Parallel()
	m := starterLike(t)
	admin, head := as(m, "/user/admin"), m.Principal("/user/head")
	m.Principal("/user/secret/sam")
	m.Clause("/user/secret", command.View, "/role/admin")
	m.Directory("/data/unit")
	must(t, admin, granting("/data/unit", "/user/head", 0, "Admin"))
	for _, c := range []struct {
		who    *fsmtest.Client
		kind   fault.Kind
		text   string
		change *pb.Change
	}{
		{head, fault.Denied, "may not Admin /data", granting("/data", "/user/head", 0, "Read")},
		{head, fault.Denied, "may not Admin /data", revoking("/data", "/user/head", "Read")},
		{head, fault.Denied, "may not Admin /data", denying("/data", "/user/admin", false, "Read")},
		{head, fault.Denied, "may not UseRole /role/member", granting("/data/unit", "/role/member", 0, "Read")},
		{head, fault.NotFound, "/user/secret/sam", granting("/data/unit", "/user/secret/sam", 0, "Read")},
		{admin, fault.NotFound, "/user/nobody", revoking("/data/unit", "/user/nobody", "Read")},
		{admin, fault.Invalid, "is a directory", granting("/data/unit", "/user/secret", 0, "Read")},
		{admin, fault.Invalid, "is not the path of a role", granting("/data/unit", "/data", 0, "Read")},
		{admin, fault.Invalid, "is not the path of a role", granting("/data/unit", "head", 0, "Read")},
		{admin, fault.Invalid, "at least one operation", granting("/data/unit", "/user/head", 0)},
		{admin, fault.Invalid, "unknown operation", granting("/data/unit", "/user/head", 0, "Reed")},
		{admin, fault.Invalid, "is in the past", granting("/data/unit", "/user/head", 1, "Read")},
		{admin, fault.Invalid, "a user or a workload", denying("/data/unit", "/role/member", false, "Read")},
		{admin, fault.Invalid, "a user or a workload", denying("/data/unit", "everyone", false, "Read")},
		{admin, fault.Conflict, "would leave /data without an administrator", denying("/data", "/user/admin", false, "Admin")},
		{m.Operator, fault.Invalid, "cannot grant Audit on /", granting("/", "/user/head", 0, "Audit")},
	} {
		wantRefusal(t, m, c.who, c.kind, c.text, c.change)
	}
}

func TestAGrantStaysRevocable(t *testing.T) {
	t.Parallel()
	m := starterLike(t)
	admin, head := as(m, "/user/admin"), m.Principal("/user/head")
	m.Principal("/user/ann", "/role/study")
	m.Principal("/user/secret/sam")
	m.Clause("/user/secret", command.View, "/role/admin")
	must(t, admin, leafAt("/data/unit/set"), granting("/data/unit", "/user/head", 0, "Admin", "Write"), granting("/data", "/role/study", 0, "Write"),
		granting("/data/unit", "/user/ann", 0, "Read"), granting("/data/unit", "/user/secret/sam", 0, "Read"))
	for _, o := range []string{"View", "Admin"} {
		wantRefusal(t, m, head, fault.Denied, "/user/admin administers /data", denying("/data/unit/set", "/user/admin", false, o))
		later := note{tag: "clause", operation: o, isDefault: true, sets: [][]string{{}}, start: m.Position().Time + 100*second}
		wantRefusal(t, m, head, fault.Denied, "only through a grant", annotated("/data/unit/set", hung(later)))
	}
	must(t, head, denying("/data/unit/set", "/user/admin", false, "Read"), denying("/data/unit/set", "/user/ann", false, "View"))

	wantRefusal(t, m, head, fault.NotFound, "/user/secret/sam", revoking("/data/unit", "/user/secret/sam", "Read"))
	must(t, head, revoking("/data/unit", "/user/~hidden", "Read"))
	wantMay(t, m, false, "/user/secret/sam", "Read", "/data/unit")
	wantMay(t, m, true, "/user/ann", "Read", "/data/unit")
	// She may not ask which roles Ann holds.
	wantWarning(t, head, "/user/ann keeps Write on /data/unit through a grant on /data", revoking("/data/unit", "/user/ann", "Write"))

	// She cannot bring in a denial that she could not write there.
	m.Principal("/user/pat")
	must(t, admin, directoryAt("/data/chem/guest"), granting("/data/chem", "/user/pat", 0, "Admin"), granting("/data/chem/guest", "/user/head", 0, "Write", "Admin"))
	must(t, head, directoryAt("/data/unit/box"), denying("/data/unit/box", "/user/pat", false, "View"))
	wantRefusal(t, m, head, fault.Denied, "/user/pat administers /data/chem", moving("/data/unit/box", "/data/chem/guest/box"))

	// Nor can she remove the clause through which the site administers it.
	must(t, admin, granting("/data", "/user/pat", 0, "Admin"), granting("/role", "/user/pat", 0, "UseRole"))
	wantRefusal(t, m, as(m, "/user/pat"), fault.Denied, "only through a grant", unannotate("/data", "clause", 3))

	// Nor can she move data out of a clause that she could not remove.
	must(t, admin, leafAt("/data/unit/closed/set"), annotated("/data/unit/closed", clauseNote("Read", 0, []string{"/role/study"})))
	wantRefusal(t, m, head, fault.Denied, "may not UseRole /role/study", moving("/data/unit/closed/set", "/data/unit/open"))
	must(t, admin, revoking("/data/unit", "/user/head", "Admin"))
	wantWarning(t, admin, "Admin on /user/secret lets /user/admin get credentials for the principals there, and use all their access", granting("/user/secret", "/user/admin", 0, "Admin"))
}

func TestAPersonWithManyGrantsCanBeRemoved(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	t.Parallel()
	m := starterLike(t)
	head := m.Principal("/user/head")
	m.Principal("/user/unit/kim")
	changes := []*pb.Change{granting("/user/unit", "/user/head", 0, "Write")}
	for i := range 12_000 {
		p := fmt.Sprint("/data/f", i)
		changes = append(changes, leafAt(p), granting(p, "/user/unit/kim", 0, "Read"))
	}
	must(t, m.Operator, changes...)
	must(t, head, removed("/user/unit/kim"))
	for entries, hasRules := 0, true; hasRules; entries++ {
		left, err := fsmtest.Ask(m.Operator, acl.Permissions, &pb.ListPermissionsRequest{Path: "/data"})
		readers, _ := fsmtest.Ask(m.Operator, acl.WhoCan, &pb.WhoCanRequest{Operation: "Read", Path: "/data/f9999"})
		if err != nil || len(left.Permissions) > 0 || !slices.Equal(readers.GetPrincipals(), []string{"/user/admin"}) || entries == 100 {
			t.Fatalf("%d entries after her removal, the grants are %v, %v, and the readers %v", entries, left, err, readers)
		}
		m.Apply()
		m.View(func(v *command.ReadView) { hasRules = rules.Grants.MarkAt(v, "/data/f9999") != nil })
	}
}

func TestPermissionsBelongToThePerson(t *testing.T) {
	t.Parallel()
	m := starterLike(t)
	m.Principal("/user/ann", "/role/member")
	m.Leaf("/data/a")
	must(t, m.Operator, granting("/data/a", "/user/ann", 0, "Write"), denying("/data/a", "/user/ann", false, "Read"), move("/user/ann", "anna"))
	m.Principal("/user/ann", "/role/member")
	wantMay(t, m, true, "/user/anna", "Write", "/data/a")
	wantMay(t, m, false, "/user/anna", "Read", "/data/a")
	wantMay(t, m, false, "/user/ann", "Write", "/data/a")
	wantMay(t, m, true, "/user/ann", "Read", "/data/a")
	m.Remove("/user/anna")
	if left, err := fsmtest.Ask(m.Operator, acl.Permissions, &pb.ListPermissionsRequest{}); err != nil || len(left.Permissions) > 0 {
		t.Errorf("after her removal there are %v, %v", left, err)
	}
}

func TestGrantsExpire(t *testing.T) {
	t.Parallel()
	m := starterLike(t)
	temp := m.Principal("/user/temp")
	m.Principal("/user/ann")
	must(t, m.Operator, leafAt("/data/unit/set"), directoryAt("/data/own"), granting("/data/own", "/user/temp", 0, "Write", "Admin"),
		denying("/data/unit/set", "/user/ann", false, "Write"))
	end := m.Position().Time + 100*second
	must(t, m.Operator, granting("/data/unit", "/user/temp", end, "Admin", "Write"))

	// Nothing that she does with the grant outlasts it.
	for _, change := range []*pb.Change{
		granting("/data/unit", "/user/temp", 0, "Admin"), granting("/data/unit/set", "/user/ann", end+1, "Read"),
		denying("/data/unit/set", "/user/ann", true, "Write"), annotated("/data/unit", clauseNote("Spend", 0)), moving("/data/unit/set", "/data/own/set"),
	} {
		wantRefusal(t, m, temp, fault.Conflict, "cannot grant access that lasts longer", change)
	}
	must(t, temp, granting("/data/unit/set", "/user/ann", end, "Read"))
	wantWarning(t, m.Operator, "/user/ann still has grants of Read below /data, such as on /data/unit/set", revoking("/data", "/user/ann", "Read"))
	must(t, m.Operator, granting("/data/own", "/role/member", end, "Share"))
	wantWarning(t, m.Operator, "the grant of Share to /role/member was to expire at "+calendar.Format(end)+", and now has no end", granting("/data/own", "/role/member", 0, "Share"))
	m.View(func(v *command.ReadView) {
		ann := somebody{path: "/user/ann"}.caller()
		if got := acl.AllowedUntil(v, &ann, "/data/unit/set", []command.Operation{command.Read}, v.Time, 2*end); got != end {
			t.Errorf("she is allowed until %d, want %d", got, end)
		}
	})

	m.Wait(100 * second)
	m.Apply()
	wantAccessChanged(t, m)
	wantMay(t, m, false, "/user/ann", "Read", "/data/unit/set")
	wantMay(t, m, false, "/user/temp", "Admin", "/data/unit")
}

func TestATimedRoleGrantsItsHolderNothingLasting(t *testing.T) {
	t.Parallel()
	m := starterLike(t)
	temp := m.Principal("/user/temp", "/role/member")
	m.Principal("/user/ann")
	role := fsmtest.AppliedRole("/role/admin")
	role.EndUnixNanos = m.Position().Time + 100*second
	m.Annotate("/user/temp", role)
	m.Leaf("/role/later")
	for _, to := range []string{"/user/temp", "/role/member", "/role/later", "everyone"} {
		wantRefusal(t, m, temp, fault.Conflict, "cannot grant access that lasts longer", granting("/data", to, 0, "Write"))
	}
	must(t, temp, granting("/data", "/user/ann", 0, "Write"))
}

func TestDelegatingOneRole(t *testing.T) {
	t.Parallel()
	m := starterLike(t)
	admin, head := as(m, "/user/admin"), m.Principal("/user/head")
	m.Principal("/user/ann")
	m.Leaf("/role/lab")
	give := annotated("/user/ann", roleNote("/role/lab", 0))
	wantWarning(t, admin, "to give a role to others, /user/head also needs a grant of ApplyRole on them, such as on /user", granting("/role/lab", "/user/head", 0, "ApplyRole"))
	wantRefusal(t, m, head, fault.Denied, "may not Admin /user/ann", give)
	must(t, admin, granting("/user", "/user/head", 0, "ApplyRole"))
	must(t, head, give)
	must(t, head, unannotate("/user/ann", "applied-role", 1))
	wantRefusal(t, m, head, fault.Denied, "may not ApplyRole /role/admin", annotated("/user/head", roleNote("/role/admin", 0)))
	wantRefusal(t, m, head, fault.Denied, "may not ApplyRole /role/admin", unannotate("/user/admin", "applied-role", 1))
	wantRefusal(t, m, head, fault.Denied, "may not Admin /user/ann", annotated("/user/ann", textNote("email", 0)))
	must(t, admin, revoking("/role/lab", "/user/head", "ApplyRole"))
	wantRefusal(t, m, head, fault.Denied, "may not ApplyRole /role/lab", give)
}

func TestWhatMovesRequire(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		prepare *pb.Change
		kind    fault.Kind
		text    string
	}{
		{"Write where it is", revoking("/data/chem/in", "/user/head", "Write"), fault.Denied, "may not Write /data/chem/in"},
		{"Write where it goes", revoking("/data/physics", "/user/head", "Write"), fault.Denied, "may not Write /data/physics"},
		{"a grant of its own", granting("/data/chem/in/set", "/user/head", 0, "Admin"), fault.Denied, "requires Admin on /data/physics,"},
		{"a clause of its own", annotated("/data/chem/in/set", clauseNote("Read", 0)), fault.Denied, "requires Admin on /data/physics,"},
		{"Admin on it", revoking("/data/chem/in", "/user/head", "Admin"), fault.Denied, "may not Admin /data/chem/in/set"},
		{"a strict clause", annotated("/data/chem", clauseNote("Read", 0, []string{"/role/member"})), fault.Denied, "requires Admin on /data/chem,"},
		{"a denial", denying("/data/chem", "/user/admin", false, "Read"), fault.Denied, "requires Admin on /data/chem,"},
		{"two people", annotated("/data/chem", hung(note{tag: tree.TagTwoPeople, start: 1 << 62})), fault.Conflict, "out from under the two-person rule"},
		{"a provider", annotated("/data/physics", hung(note{tag: tree.TagProvider, text: "other"})), fault.Conflict, "would inherit a different"},
		{"a namesake", leafAt("/data/physics/set"), fault.Exists, "/data/physics/set"},
		{"a default clause", annotated("/data/chem", hung(note{tag: "clause", operation: "Read", isDefault: true})), "", ""},
		{"a clause above both", annotated("/data", clauseNote("Read", 0, []string{"/role/member"})), "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := starterLike(t)
			head := m.Principal("/user/head")
			must(t, m.Operator, leafAt("/data/chem/in/set"), directoryAt("/data/physics"), granting("/data/chem/in", "/user/head", 0, "Admin"),
				granting("/data/chem/in", "/user/head", 0, "Write"), granting("/data/physics", "/user/head", 0, "Write"), c.prepare)
			change := moving("/data/chem/in/set", "/data/physics/set")
			if c.kind != "" {
				wantRefusal(t, m, head, c.kind, c.text, change)
				return
			}
			must(t, head, change)
			wantMay(t, m, true, "/user/head", "Write", "/data/physics/set")
			wantMay(t, m, false, "/user/head", "Admin", "/data/physics/set")
		})
	}
}

func TestWhereNothingMoves(t *testing.T) {
	t.Parallel()
	m := starterLike(t)
	must(t, m.Operator, leafAt("/data/a/b/set"), leafAt("/data/leaf"), directoryAt("/user/staff"))
	wantRefusal(t, m, m.Operator, fault.Invalid, "only paths below /data", moving("/user/admin", "/user/staff/admin"))
	wantRefusal(t, m, m.Operator, fault.Invalid, "only paths below /data", moving("/data/leaf", "/user/leaf"))
	wantRefusal(t, m, m.Operator, fault.Invalid, "into itself", moving("/data/a", "/data/a/b/a"))
	wantRefusal(t, m, m.Operator, fault.Conflict, "it is not a directory", moving("/data/a", "/data/leaf/a"))
	wantRefusal(t, m, m.Operator, fault.NotFound, "/data/none", moving("/data/a", "/data/none/a"))

	fsmtest.Must(m.Operator, project.SetLevels, &pb.SetLevelsRequest{Path: "/data/a", Levels: "high/none/none"})
	wantRefusal(t, m, m.Operator, fault.Conflict, "set its own levels first", moving("/data/a/b", "/data/b"))
	fsmtest.Must(m.Operator, project.SetLevels, &pb.SetLevelsRequest{Path: "/data/a/b", Levels: "high/none/none"})
	// The owner of another directory could lower the levels there.
	head := m.Principal("/user/head")
	must(t, m.Operator, directoryAt("/data/own"), granting("/data/own", "/user/head", 0, "Write", "Admin"), granting("/data/a", "/user/head", 0, "Write", "Admin"))
	wantRefusal(t, m, head, fault.Denied, "may not Admin /data", moving("/data/a/b", "/data/own/b"))
	must(t, as(m, "/user/admin"), moving("/data/a/b", "/data/b"))
}

func TestProjectsAsSubjectsAndOverseers(t *testing.T) {
	t.Parallel()
	m := starterLike(t)
	manager := m.Principal("/user/pi")
	m.Principal("/user/ben")
	m.Principal("/user/boss", "/role/cloudadmin")
	fsmtest.Must(m.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/lab", Manager: "/user/pi", Members: []string{"/user/ben"}})
	must(t, m.Operator, directoryAt("/data/lab"), granting("/data/lab", "/user/pi", 0, "Admin"))
	share := granting("/data/lab", "/project/lab", 0, "Write")
	wantPreview(t, manager, &pb.PreviewPermissionsRequest{Proposal: &pb.PreviewPermissionsRequest_Change{Change: changed(share)}},
		"/user/ben +Write", "/user/pi +Write")
	must(t, manager, share)
	wantMay(t, m, true, "/user/ben", "Write", "/data/lab")
	wantRefusal(t, m, manager, fault.Denied, "only an operator", denying("/project/lab", "/user/boss", false, "Read"))

	handover := &pb.ChangeProjectRequest{Path: "/project/lab", Manager: "/user/ben"}
	wantPreview(t, manager, &pb.PreviewPermissionsRequest{Proposal: &pb.PreviewPermissionsRequest_Project{Project: handover}},
		"/user/ben +Write +Admin", "/user/pi -Write -Admin")
	fsmtest.Must(manager, project.RemoveMember, &pb.RemoveMemberRequest{Project: "/project/lab", Principal: "/user/ben"})
	wantMay(t, m, false, "/user/ben", "Write", "/data/lab")
}

func wantPreview(t *testing.T, c *fsmtest.Client, req *pb.PreviewPermissionsRequest, want ...string) {
	t.Helper()
	res, err := fsmtest.Ask(c, acl.Preview, req)
	if err != nil {
		t.Fatalf("Preview: %v", err)
	}
	var got []string
	for _, e := range res.Effects {
		got = append(got, strings.Join(slices.Concat([]string{e.Principal}, e.Gained), " +")+strings.Join(slices.Concat([]string{""}, e.Lost), " -"))
	}
	if res.Others > 0 {
		got = append(got, "others")
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("preview of %v (-want +got): %s", req, diff)
	}
}

func TestPreviewCountsThoseItDoesNotName(t *testing.T) {
	t.Parallel()
	m := starterLike(t)
	head := m.Principal("/user/head")
	m.Principal("/user/ann")
	m.Principal("/user/secret/sam")
	m.Clause("/user/secret", command.View, "/role/admin")
	must(t, m.Operator, directoryAt("/data/unit"), granting("/data/unit", "/user/head", 0, "Admin", "Read"), granting("/data", "/user/head", 0, "Write"))
	preview := func(change *pb.Change) *pb.PreviewPermissionsRequest {
		return &pb.PreviewPermissionsRequest{Proposal: &pb.PreviewPermissionsRequest_Change{Change: changed(change)}}
	}
	wantPreview(t, head, preview(granting("/data/unit", "/user/ann", 0, "Read")), "/user/ann +Read")
	res, err := fsmtest.Ask(head, acl.Preview, preview(granting("/data/unit", "everyone", 0, "Read")))
	if err != nil || res.Gaining != 1 || res.Others != 1 || len(res.Effects) > 0 {
		t.Errorf("a grant to everyone is previewed as %v, %v; want ann counted and not named, and sam left out", res, err)
	}
	wantPreview(t, m.Operator, preview(move("/user/ann", "anna")))
	// Writing a path does not reveal who else has access to it.
	wantPreview(t, head, preview(leafAt("/data/new")), "/user/head +View +Write")
}

func TestWatchFollowsGrantsDenialsAndMoves(t *testing.T) {
	t.Parallel()
	m := starterLike(t)
	guest, banned := m.Principal("/user/guest"), m.Principal("/user/banned")
	must(t, m.Operator, directoryAt("/data/closed"), directoryAt("/data/open"), denying("/data/open", "/user/banned", false, "View"),
		annotated("/data/closed", hung(note{tag: "clause", operation: "View", isDefault: true, sets: [][]string{{"/role/admin"}}})))
	start := m.Position().Index
	must(t, m.Operator, leafAt("/data/closed/shared"), leafAt("/data/closed/secret"), granting("/data/closed/shared", "/user/guest", 0, "View"))
	wantAccessChanged(t, m)
	must(t, m.Operator, moving("/data/closed/secret", "/data/open/public"), removal("/data/open", true))
	events := func(c *fsmtest.Client) (lines []string) {
		res, err := fsmtest.Ask(c, acl.Watch, &pb.WatchRequest{After: start})
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range res.Events {
			lines = append(lines, e.What+" "+e.From+e.Path)
		}
		return lines
	}
	want := []string{"created /data/closed/shared", "annotated /data/closed/shared", "created /data/open/public", "removed /data/open/public", "removed /data/open"}
	if diff := cmp.Diff(want, events(guest)); diff != "" {
		t.Errorf("events for the guest (-want +got): %s", diff)
	}
	if got := events(banned); len(got) > 0 {
		t.Errorf("somebody who was denied View is told %q", got)
	}
}

func TestAStaleEditMissesTheSuccessor(t *testing.T) {
	t.Parallel()
	m := starterLike(t)
	m.Principal("/user/ann")
	for _, a := range []*pb.Annotation{clauseNote("Read", 1), roleNote("/role/member", 1), textNote("email", 1)} {
		for _, expires := range []bool{false, true} {
			if expires {
				a.EndUnixNanos = m.Position().Time + 10*second
				if clause := a.GetClause(); clause != nil {
					clause.EndWidens = true
				}
			}
			seen := int64(must(t, m.Operator, at(0, "/user/ann", a)).Changed[0].Version)
			if expires {
				m.Wait(10 * second)
			} else {
				must(t, m.Operator, takenOff("/user/ann", a.Tag, 1, seen))
			}
			a.EndUnixNanos = 0
			must(t, m.Operator, at(0, "/user/ann", a))
			refused(t, m, m.Operator, fault.Conflict, changed(at(seen, "/user/ann", a)))
			refused(t, m, m.Operator, fault.Conflict, changed(takenOff("/user/ann", a.Tag, 1, seen)))
			must(t, m.Operator, takenOff("/user/ann", a.Tag, 1, 0))
		}
	}
}

func TestAllowTakesNothingFromAGrant(t *testing.T) {
	t.Parallel()
	m := starterLike(t)
	m.Principal("/user/ann")
	must(t, m.Operator, leafAt("/data/a/set"), granting("/data/a/set", "/user/ann", 0, "Share"))
	allow := clauseNote("Share", 0, []string{"/role/member"})
	allow.Tag = "allow"
	must(t, m.Operator, annotated("/data/a", allow))
	wantMay(t, m, true, "/user/ann", "Share", "/data/a/set")
}

func TestAReplacedClauseKeepsItsMark(t *testing.T) {
	t.Parallel()
	write := func(operation string, isDefault *bool) *pb.Change {
		a := clauseNote(operation, 0)
		a.GetClause().IsDefault = isDefault
		return annotated("/data/x", a)
	}
	remove := func(unique uint64) *pb.Change { return unannotate("/data/x", "clause", unique) }
	for _, c := range []struct {
		name                 string
		changes              []*pb.Change
		isDefault, isUnclear bool
	}{
		{"the default", []*pb.Change{remove(1), write("Read", nil)}, true, false},
		{"written first", []*pb.Change{write("Read", nil), remove(1)}, true, false},
		{"the strict clause", []*pb.Change{remove(2), write("Read", nil)}, false, false},
		{"another operation", []*pb.Change{remove(1), write("Share", nil)}, false, false},
		{"stated", []*pb.Change{remove(1), write("Read", new(false))}, false, false},
		{"one for both", []*pb.Change{remove(1), remove(2), write("Read", nil)}, false, true},
		{"two for one", []*pb.Change{remove(1), write("Read", nil), write("Read", nil)}, false, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := starterLike(t)
			must(t, m.Operator, leafAt("/data/x"), write("Read", new(true)), write("Read", nil), granting("/data", "everyone", 0, "Read"))
			if c.isUnclear {
				refused(t, m, m.Operator, fault.Conflict, all(c.changes...))
				must(t, m.Operator, revoking("/data", "everyone", "Read"))
			}
			res := must(t, m.Operator, c.changes...)
			for _, a := range described(t, m.Operator, "/data/x").Annotations {
				i := slices.IndexFunc(res.Changed, func(one *pb.Changed) bool { return one.Unique == a.Unique })
				if i >= 0 && (a.GetClause().GetIsDefault() != c.isDefault || (res.Changed[i].Warning != "") != c.isUnclear) {
					t.Errorf("%v is written with the answer %v, want a default: %t, and a warning: %t", a, res.Changed[i], c.isDefault, c.isUnclear)
				}
			}
		})
	}
}

func TestAQuickPreviewGivesUp(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	t.Parallel()
	m := starterLike(t)
	var changes []*pb.Change
	for i := range 700 {
		role, user, p := fmt.Sprint("/role/r", i), fmt.Sprint("/user/u", i), fmt.Sprint("/data/d", i)
		changes = append(changes, leafAt(role), leafAt(user), leafAt(p), annotated(user, roleNote(role, 0)), annotated(p, clauseNote("Share", 0, []string{role})))
	}
	must(t, m.Operator, changes...)
	req := &pb.PreviewPermissionsRequest{Proposal: &pb.PreviewPermissionsRequest_Change{Change: changed(granting("/data", "everyone", 0, "Read"))}}
	m.View(func(v *command.ReadView) {
		counted := *v
		counted.View, req.Quick = v.CountingWork(), true
		if _, err := ask(&counted, somebody{operator: true}, acl.Preview, req); fault.KindOf(err) != fault.Exhausted {
			t.Errorf("a quick preview answers %v, want exhausted", err)
		}
		req.Quick = false
		if res, err := ask(&counted, somebody{operator: true}, acl.Preview, req); err != nil || res.Gaining != 700 {
			t.Errorf("a full preview counts %d, %v; want 700", res.GetGaining(), err)
		}
	})
}

func TestAGrantToVouchEndsLoginsByName(t *testing.T) {
	t.Parallel()
	m := starterLike(t)
	m.Principal("/user/ann")
	fsmtest.Must(m.Operator, acl.Change, &pb.ChangeRequest{Demo: new(true)})
	byName := func() (err error) {
		m.View(func(v *command.ReadView) {
			err = identity.CheckCredential(v, &command.Caller{Principal: path.Path("/user/ann"), Method: command.ByName}, v.Time)
		})
		return err
	}
	if err := byName(); err != nil {
		t.Fatalf("without a proof of her own: %v", err)
	}
	must(t, m.Operator, granting("/user/ann", "/user/admin", 0, "VouchFor"))
	if byName() == nil {
		t.Error("her name is still enough")
	}
}

func TestARestoreReportsGrantsAndDenials(t *testing.T) {
	t.Parallel()
	m := starterLike(t)
	m.Principal("/user/ann", "/role/member")
	must(t, m.Operator, leafAt("/data/a"), granting("/data/a", "/user/ann", 0, "Write"), granting("/", "everyone", 0, "Share"),
		denying("/data", "/user/ann", false, "Admin"))
	backup := m.Save()
	must(t, m.Operator, revoking("/data/a", "/user/ann", "Write"), denying("/data/a", "/user/ann", false, "Read"), move("/data/a", "b"), move("/user/ann", "anna"))
	got := make(map[string]uint64)
	for _, count := range m.Restore(backup).CameBack {
		got[count.Kind] = uint64(count.Count)
	}
	if diff := cmp.Diff(map[string]uint64{"grants": 1, "permissions that had been denied since": 1}, got); diff != "" {
		t.Errorf("what came back (-want +got): %s", diff)
	}
}

func TestGrantsNeedTheirFormat(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	fsmtest.Must(m.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: 6})
	must(t, m.Operator, leafAt("/data/a/set"))
	for _, change := range []*pb.Change{
		granting("/data", "everyone", 0, "Read"), moving("/data/a/set", "/data/set"), annotated("/data", hung(note{tag: "clause", operation: "Read", isDefault: true})),
	} {
		if _, err := fsmtest.Ask(m.Operator, acl.Simulate, &pb.SimulateRequest{Change: changed(change)}); err == nil || !strings.Contains(err.Error(), "needs format 7") {
			t.Errorf("%v is simulated with %v, want a refusal for the format", change, err)
		}
	}
}

func TestAGrantToManagersCountsTheirMembership(t *testing.T) {
	t.Parallel()
	const managers = "/role/in/lab/+manager"
	for format, want := range map[uint32]string{
		8: "the grant gives Audit to " + managers + " on the paths below /project/lab, but a local clause blocks it on /project/lab itself",
		9: "",
	} {
		m := fsmtest.New(t)
		fsmtest.Must(m.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: format})
		m.Clause("/", command.View)
		m.Principal("/user/pi")
		fsmtest.Must(m.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/lab", Manager: "/user/pi"})
		wantWarning(t, m.Operator, want, granting("/project/lab", managers, 0, "Audit"))
		wantMay(t, m, true, "/user/pi", "Audit", "/project/lab")

		m.LocalClause("/project/lab", command.Spend, "/role/treasurer")
		wantWarning(t, m.Operator, "the grant gives Spend to "+managers+" on the paths below /project/lab, but a local clause blocks it on /project/lab itself",
			granting("/project/lab", managers, 0, "Spend"))
	}
}

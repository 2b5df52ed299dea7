package project_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// world is a cluster with people, and with admins who make projects.
type world struct {
	*fsmtest.Machine
	t *testing.T
}

func newWorld(t *testing.T, people ...path.Path) *world {
	t.Helper()
	m := fsmtest.New(t)
	m.Upgrade()
	m.Clause("/", command.View)
	m.Directory("/project")
	m.LocalClause("/project", command.Write, "/role/admin")
	for _, p := range people {
		m.Principal(p)
	}
	return &world{m, t}
}

// as gives a client for a principal that is there.
func (w *world) as(p path.Path) *fsmtest.Client {
	return w.As(command.Caller{Principal: p, Method: command.ByCertificate, Issued: 1 << 62})
}

func (w *world) create(p, manager string, members ...string) {
	w.t.Helper()
	fsmtest.Must(w.Operator, project.Create, &pb.CreateProjectRequest{Path: p, Manager: manager, Members: members})
}

// TestFirstProject: a cluster that has only people needs nothing else.
func TestFirstProject(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	m.Upgrade()
	m.Principal("/user/ada")
	_, err := fsmtest.Do(m.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/physics/lab", Manager: "/user/ada"})
	if fault.KindOf(err) != fault.NotFound {
		t.Errorf("a project in one that is not there: %v", err)
	}
	fsmtest.Must(m.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/physics", Manager: "/user/ada"})
	if got, want := (&world{m, t}).members("/project/physics"), []string{"/user/ada manager member"}; !slices.Equal(got, want) {
		t.Errorf("its people are %q, want %q", got, want)
	}
}

// members gives who has which role, as the operator sees it: "/user/ada manager member".
func (w *world) members(p string) (all []string) {
	w.t.Helper()
	res, err := fsmtest.Ask(w.Operator, project.Members, &pb.ProjectMembersRequest{Project: p})
	if err != nil {
		w.t.Fatal(err)
	}
	for _, m := range res.Members {
		slices.Sort(m.Roles)
		all = append(all, m.Principal+" "+strings.Join(m.Roles, " "))
	}
	return all
}

// want checks how something was refused; "" is not at all.
func (w *world) want(what string, err error, kind fault.Kind) {
	w.t.Helper()
	if (err == nil) != (kind == "") || err != nil && fault.KindOf(err) != kind {
		w.t.Errorf("%s: %v, want %q", what, err, kind)
	}
}

func TestWhoIsNamedMustExist(t *testing.T) { // case 1
	t.Parallel()
	w := newWorld(t, "/user/ada", "/user/bo")
	before := w.Hash()
	for _, req := range []*pb.CreateProjectRequest{
		{Path: "/project/physics", Manager: "/user/nobody", Members: []string{"/user/bo"}},
		{Path: "/project/physics", Manager: "/user/ada", Members: []string{"/user/bo", "/user/nobody", "/user/ada"}},
	} {
		_, err := fsmtest.Do(w.Operator, project.Create, req)
		w.want("create", err, fault.NotFound)
	}
	if w.Hash() != before {
		t.Error("a project that was refused left something")
	}
}

func TestManagerIsMember(t *testing.T) { // case 2
	t.Parallel()
	w := newWorld(t, "/user/ada")
	w.create("/project/physics", "/user/ada")
	shown, err := fsmtest.Ask(w.as("/user/ada"), project.Describe, &pb.DescribeProjectRequest{Path: "/project/physics"})
	if err != nil {
		t.Fatal(err)
	}
	if shown.Title != "physics" || shown.Description != "physics" || shown.Manager != "/user/ada" || shown.Members != 1 {
		t.Errorf("the project is %v", shown)
	}
	if got := w.members("/project/physics"); !slices.Equal(got, []string{"/user/ada manager member"}) {
		t.Errorf("its members are %q", got)
	}
	_, err = fsmtest.Do(w.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/physics", Manager: "/user/ada"})
	w.want("create it again", err, fault.Exists)
}

func TestMembersComeAndGo(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "/user/ada", "/user/bo", "/user/cy")
	w.create("/project/physics", "/user/ada")
	ada, bo := w.as("/user/ada"), w.as("/user/bo")
	add := func(c *fsmtest.Client, who string) error {
		_, err := fsmtest.Do(c, project.AddMember, &pb.AddMemberRequest{Project: "/project/physics", Principal: who})
		return err
	}
	remove := func(c *fsmtest.Client, who string) error {
		_, err := fsmtest.Do(c, project.RemoveMember, &pb.RemoveMemberRequest{Project: "/project/physics", Principal: who})
		return err
	}
	w.want("a stranger adds herself", add(bo, "/user/bo"), fault.NotFound)
	w.want("a stranger leaves", remove(bo, "/user/bo"), fault.NotFound)
	w.want("the manager adds a member", add(ada, "/user/bo"), "")
	w.want("and again", add(ada, "/user/bo"), fault.Exists)
	w.want("a member adds another", add(bo, "/user/cy"), fault.Denied)
	w.want("a member removes the manager", remove(bo, "/user/ada"), fault.Denied)
	w.want("remove who is no member", remove(ada, "/user/cy"), fault.NotFound)
	w.want("the manager leaves", remove(ada, "/user/ada"), fault.Conflict) // case 4
	w.want("a member leaves", remove(bo, "/user/bo"), "")
	w.want("the manager adds her again", add(ada, "/user/bo"), "")
	w.want("and removes her", remove(ada, "/user/bo"), "")
	if got := w.members("/project/physics"); !slices.Equal(got, []string{"/user/ada manager member"}) {
		t.Errorf("the members are %q", got)
	}
	_, err := fsmtest.Do(w.Operator, acl.Change, &pb.ChangeRequest{Force: true, Changes: []*pb.Change{
		{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: "/user/ada"}}},
	}})
	w.want("remove the principal of the manager", err, fault.Conflict) // case 4
}

func TestStrangersSeeNoProject(t *testing.T) { // case 15
	t.Parallel()
	w := newWorld(t, "/user/ada", "/user/bo", "/user/cy")
	w.create("/project/physics", "/user/ada")
	w.create("/project/physics/lab", "/user/bo")
	w.create("/project/art", "/user/cy")
	for _, test := range []struct {
		who  path.Path
		sees string
	}{
		{"/user/ada", "/project/physics /project/physics/lab"}, // who manages what is above
		{"/user/bo", "/project/physics/lab"},
		{"/user/cy", "/project/art"},
	} {
		c := w.as(test.who)
		res, err := fsmtest.Ask(c, project.Projects, &pb.ProjectsRequest{})
		if err != nil {
			t.Fatal(err)
		}
		var seen []string
		for _, p := range res.Projects {
			seen = append(seen, p.Path)
		}
		if got := strings.Join(seen, " "); got != test.sees {
			t.Errorf("%s sees %s, want %s", test.who, got, test.sees)
		}
		for _, p := range []string{"/project/physics", "/project/physics/lab", "/project/art", "/project/none"} {
			_, err := fsmtest.Ask(c, project.Describe, &pb.DescribeProjectRequest{Path: p})
			if slices.Contains(seen, p) {
				w.want(p, err, "")
				continue
			}
			if want := "nothing at " + p; err == nil || err.Error() != want {
				t.Errorf("%s asks for %s: %v, want %s", test.who, p, err, want)
			}
			role := "/role/in" + strings.TrimPrefix(p, "/project") + "/+member"
			check, err := fsmtest.Ask(c, acl.Check, &pb.CheckRequest{Operation: "View", Path: role})
			if err != nil || check.Visible {
				t.Errorf("%s sees the role %s: %v", test.who, role, err)
			}
		}
	}
}

// TestStrangersAreToldOfNoProject: who watches the tree learns of the projects that it sees.
func TestStrangersAreToldOfNoProject(t *testing.T) { // case 15
	t.Parallel()
	w := newWorld(t, "/user/ada", "/user/bo")
	w.create("/project/art", "/user/bo") // which makes /role/in
	before := w.Position().Index
	w.create("/project/physics", "/user/ada")
	fsmtest.Must(w.Operator, project.Remove, &pb.RemoveProjectRequest{Path: "/project/physics"})
	res, err := fsmtest.Ask(w.as("/user/bo"), acl.Watch, &pb.WatchRequest{After: before})
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range res.Events {
		if strings.Contains(e.Path, "physics") {
			t.Errorf("a stranger is told: %v", e)
		}
	}
	if res, err = fsmtest.Ask(w.Operator, acl.Watch, &pb.WatchRequest{After: before, Under: "/role/in/physics"}); err != nil || len(res.Events) != 12 {
		t.Errorf("an operator is told of %d changes, %v; want 12", len(res.GetEvents()), err)
	}
}

// TestRolesHaveTheClausesOfTheirDirectory: the roles of a project are seen by who sees that, and
// have no clauses of their own.
func TestRolesHaveTheClausesOfTheirDirectory(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "/user/ada", "/user/bo")
	w.create("/project/physics", "/user/ada")
	w.create("/project/physics/lab", "/user/bo")
	sees := func(who path.Path, want ...string) {
		t.Helper()
		res, err := fsmtest.Ask(w.as(who), acl.WhatCan, &pb.WhatCanRequest{Operation: "View", Under: "/role/in"})
		if err != nil || !slices.Equal(res.Paths, want) {
			t.Errorf("%s sees %q, %v; want %q", who, res.GetPaths(), err, want)
		}
	}
	roles := func(of string) []string {
		return []string{of, of + "/+developer", of + "/+manager", of + "/+member", of + "/+netadmin", of + "/+sysadmin"}
	}
	physics, lab := roles("/role/in/physics"), roles("/role/in/physics/lab")
	sees("/user/ada", slices.Concat([]string{"/role/in"}, physics, lab)...)
	sees("/user/bo", slices.Concat([]string{"/role/in"}, lab)...)

	only := &pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: &pb.Clause{
		Operation: "View", Local: true, Sets: []*pb.RoleSet{{Roles: []*pb.RoleName{{Path: "/role/in/physics/+member"}}}},
	}}}
	_, err := fsmtest.Do(w.Operator, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{
		{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: "/role/in/physics/lab/+member", Annotation: only}}},
	}})
	w.want("a clause on a role", err, fault.Invalid)
	w.Annotate("/role/in/physics/lab", only)
	sees("/user/ada", slices.Concat([]string{"/role/in"}, physics, lab)...)
	sees("/user/bo", "/role/in")
}

// TestLevelsGoWithTheirNode: nothing is left of what was required there.
func TestLevelsGoWithTheirNode(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "/user/ada")
	w.create("/project/physics", "/user/ada")
	w.Directory("/data/old")
	for _, p := range []string{"/project/physics", "/data/old"} {
		fsmtest.Must(w.Operator, project.SetLevels, &pb.SetLevelsRequest{Path: p, Levels: "high/high/high"})
	}
	if got := w.rows("project/level"); got != 2 {
		t.Errorf("%d nodes have levels, want 2", got)
	}
	w.Remove("/data/old")
	fsmtest.Must(w.Operator, project.Remove, &pb.RemoveProjectRequest{Path: "/project/physics"})
	if got := w.rows("project/level"); got != 0 {
		t.Errorf("%d nodes that are gone have levels", got)
	}
}

// rows gives how many records a table has.
func (w *world) rows(table string) (n int) {
	w.View(func(v *command.ReadView) {
		for key := range v.Dump() {
			if strings.HasPrefix(string(key), table+"\x00") {
				n++
			}
		}
	})
	return n
}

// TestOnlyProjectsKeepTheirNodes: no change of the tree makes, renames or removes a project, or
// gives one of its roles.
func TestOnlyProjectsKeepTheirNodes(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "/user/ada", "/user/bo")
	w.create("/project/physics", "/user/ada")
	for _, test := range []struct {
		change *pb.Change
		want   fault.Kind
	}{
		{&pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/project/art"}}}, fault.Invalid},
		{&pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/project/physics/lab", Directory: true}}}, fault.Invalid},
		{&pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/role/in/physics/+boss"}}}, fault.Invalid},
		{&pb.Change{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: "/project/physics"}}}, fault.Conflict},
		{&pb.Change{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: "/role/in", Recursive: true}}}, fault.Conflict},
		{&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: "/project/physics", Name: "art"}}}, fault.Conflict},
		{&pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: "/user/bo", Annotation: fsmtest.AppliedRole("/role/in/physics/+manager")}}}, fault.Invalid},
		{&pb.Change{Change: &pb.Change_Unannotate{Unannotate: &pb.Unannotate{Path: "/user/ada", Tag: "applied-role", Unique: 1}}}, fault.Invalid},
	} {
		_, err := fsmtest.Do(w.Operator, acl.Change, &pb.ChangeRequest{Force: true, Changes: []*pb.Change{test.change}})
		w.want(fmt.Sprint(test.change), err, test.want)
	}
}

// TestRolesOfAProjectInClauses: who has Admin on a project may name its roles where they have
// Admin, and needs no UseRole.
func TestRolesOfAProjectInClauses(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "/user/ada", "/user/bo", "/user/cy")
	w.create("/project/physics", "/user/ada", "/user/bo")
	w.Directory("/data/physics")
	w.Clause("/data/physics", command.Admin)
	hang := func(who path.Path) error {
		_, err := fsmtest.Do(w.as(who), acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{
			Path: "/data/physics", Annotation: &pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: &pb.Clause{
				Operation: "Read", Sets: []*pb.RoleSet{{Roles: []*pb.RoleName{{Path: "/role/in/physics/+member"}}}},
			}}},
		}}}}})
		return err
	}
	w.want("a stranger names a role", hang("/user/cy"), fault.NotFound)
	w.want("a member names a role", hang("/user/bo"), fault.Denied)
	w.want("the manager names a role", hang("/user/ada"), "")
	w.View(func(v *command.ReadView) {
		for who, want := range map[path.Path]bool{"/user/ada": true, "/user/bo": true, "/user/cy": false} {
			if got, _ := acl.May(v, who, command.Read, "/data/physics"); got != want {
				t.Errorf("%s may read: %t, want %t", who, got, want)
			}
		}
	})
}

func TestNamesOfProjects(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "/user/ada")
	deep := "/project" + strings.Repeat("/a", project.MaxDepth+1)
	for _, p := range []string{"/project", "/data/x", "/project/+x", deep, "/project/a b"} {
		_, err := fsmtest.Do(w.Operator, project.Create, &pb.CreateProjectRequest{Path: p, Manager: "/user/ada"})
		w.want(p, err, fault.Invalid)
	}
	_, err := fsmtest.Do(w.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/a/b", Manager: "/user/ada"})
	w.want("no project above", err, fault.NotFound)
}

func TestManagerChanges(t *testing.T) { // case 3
	t.Parallel()
	w := newWorld(t, "/user/ada", "/user/bo")
	w.create("/project/physics", "/user/ada")
	w.Clause("/data", command.Admin, "/role/admin") // that nobody has
	appoint := func(c *fsmtest.Client, who string) error {
		_, err := fsmtest.Do(c, project.Change, &pb.ChangeProjectRequest{Path: "/project/physics", Manager: who})
		return err
	}
	w.want("Ada names Bo", appoint(w.as("/user/ada"), "/user/bo"), "")
	if got := w.members("/project/physics"); !slices.Equal(got, []string{"/user/ada member", "/user/bo manager member"}) {
		t.Errorf("the members are %q", got)
	}
	w.want("Ada names herself", appoint(w.as("/user/ada"), "/user/ada"), fault.Denied)
	w.want("Bo names Bo", appoint(w.as("/user/bo"), "/user/bo"), "")
	w.want("Bo names nobody there is", appoint(w.as("/user/bo"), "/user/cy"), fault.NotFound)
}

// TestARoleTakesBoth is cases 5, 6 and 7: a role of a project counts with the global one alone.
func TestARoleTakesBoth(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "/user/ada", "/user/bo", "/user/cy")
	w.create("/project/physics", "/user/ada", "/user/bo", "/user/cy")
	w.actions("run allow sysadmin")
	w.Leaf("/role/sysadmin")
	fsmtest.Must(w.as("/user/ada"), project.GiveRole, &pb.GiveRoleRequest{Project: "/project/physics", Principal: "/user/bo", Role: "sysadmin"})
	asks := func(who path.Path, want string, allowed bool) {
		t.Helper()
		roles, err := fsmtest.Ask(w.as("/user/ada"), project.RolesOf, &pb.RolesOfRequest{Project: "/project/physics", Principal: string(who)})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, r := range roles.Roles {
			got = append(got, fmt.Sprintf("%s local=%t global=%t counts=%t", r.Role, r.Local, r.Global, r.Counts))
		}
		if want = "member local=true global=false counts=true, " + want; strings.Join(got, ", ") != want {
			t.Errorf("%s has %q, want %s", who, got, want)
		}
		if _, got := w.may("/project/physics", who, "run", ""); got != allowed {
			t.Errorf("%s may run: %t, want %t", who, got, allowed)
		}
	}
	asks("/user/bo", "sysadmin local=true global=false counts=false", false)
	for range 2 {
		given := w.Annotate("/user/bo", fsmtest.AppliedRole("/role/sysadmin"))
		asks("/user/bo", "sysadmin local=true global=true counts=true", true)
		w.Unannotate("/user/bo", "applied-role", given.Unique)
		asks("/user/bo", "sysadmin local=true global=false counts=false", false)
	}
	w.Annotate("/user/cy", fsmtest.AppliedRole("/role/sysadmin"))
	asks("/user/cy", "sysadmin local=false global=true counts=false", false)
}

// actions says who may do what in the service s: "run allow sysadmin deny manager".
func (w *world) actions(lines ...string) {
	w.t.Helper()
	req := &pb.PutActionsRequest{Service: "s"}
	for _, line := range lines {
		words := strings.Fields(line)
		one := &pb.Action{Name: words[0]}
		for _, word := range words[1:] {
			if word == "allow" || word == "deny" {
				one.Guards = append(one.Guards, &pb.ActionGuard{Deny: word == "deny"})
				continue
			}
			last := one.Guards[len(one.Guards)-1]
			last.Names = append(last.Names, word)
		}
		req.Actions = append(req.Actions, one)
	}
	fsmtest.Must(w.Operator, project.PutActions, req)
}

// may asks about an action of the service s.
func (w *world) may(p string, who path.Path, action, owner string) (enters, allowed bool) {
	w.t.Helper()
	res, err := fsmtest.Ask(w.Operator, project.May, &pb.MayRequest{Project: p, Principal: string(who), Actions: []string{"s/" + action}, Owner: owner})
	if err != nil {
		w.t.Fatal(err)
	}
	return res.Enters, res.Actions[0].Allowed
}

// TestGuards is cases 9, 10, 12 and 14.
func TestGuards(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "/user/ada", "/user/bo", "/user/cy")
	w.create("/project/physics", "/user/ada", "/user/bo")
	w.Principal("/user/sec", "/role/itsec")
	w.Principal("/user/root", "/role/cloudadmin")
	w.Leaf("/role/sysadmin")
	for _, who := range []path.Path{"/user/ada", "/user/bo"} {
		w.Annotate(who, fsmtest.AppliedRole("/role/sysadmin"))
		fsmtest.Must(w.Operator, project.GiveRole, &pb.GiveRoleRequest{Project: "/project/physics", Principal: string(who), Role: "sysadmin"})
	}
	w.actions("admin allow sysadmin", "never allow none", "closed deny all", "both allow sysadmin deny manager", "own allow owner", "any allow all")
	for _, test := range []struct {
		who             path.Path
		action, owner   string
		enters, allowed bool
	}{
		{"/user/sec", "admin", "", true, false},
		{"/user/sec", "never", "", true, false},
		{"/user/sec", "any", "", true, true},
		{"/user/root", "closed", "", true, true},
		{"/user/root", "missing", "", true, true},
		{"/user/ada", "both", "", true, false},
		{"/user/bo", "both", "", true, true},
		{"/user/bo", "closed", "", true, false},
		{"/user/bo", "missing", "", true, false},
		{"/user/bo", "own", "/user/bo", true, true},
		{"/user/bo", "own", "/user/ada", true, false},
		{"/user/bo", "own", "", true, false},
		{"/user/cy", "any", "", false, true},
	} {
		if enters, allowed := w.may("/project/physics", test.who, test.action, test.owner); enters != test.enters || allowed != test.allowed {
			t.Errorf("%+v: enters %t, allowed %t", test, enters, allowed)
		}
	}
}

// TestWhoMayAsk: everybody about themselves in projects that they see; about others who may
// Read them, and providers of a resource.
func TestWhoMayAsk(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "/user/ada", "/user/bo")
	w.create("/project/physics", "/user/ada")
	provider := w.Principal("/workload/compute", "/role/provider")
	w.Directory("/resource")
	w.Clause("/resource", command.Meter, "/role/provider")
	ask := func(c *fsmtest.Client, req *pb.MayRequest) error {
		req.Project = "/project/physics"
		_, err := fsmtest.Ask(c, project.May, req)
		return err
	}
	w.want("a member about herself", ask(w.as("/user/ada"), &pb.MayRequest{}), "")
	w.want("a stranger about himself", ask(w.as("/user/bo"), &pb.MayRequest{}), fault.NotFound)
	w.want("a member about another", ask(w.as("/user/ada"), &pb.MayRequest{Principal: "/user/bo"}), fault.Denied)
	w.want("a provider about another", ask(provider, &pb.MayRequest{Principal: "/user/bo", Resource: "/resource"}), "")
	w.want("who is none", ask(w.as("/user/ada"), &pb.MayRequest{Principal: "/user/bo", Resource: "/resource"}), fault.Denied)
	w.want("of what is no resource", ask(provider, &pb.MayRequest{Principal: "/user/bo", Resource: "/data"}), fault.Invalid)
}

func TestRolesThatAreNotGiven(t *testing.T) { // case 11
	t.Parallel()
	w := newWorld(t, "/user/ada", "/user/bo")
	w.create("/project/physics", "/user/ada", "/user/bo")
	for role, want := range map[string]fault.Kind{"itsec": fault.Invalid, "cook": fault.NotFound, "manager": fault.NotFound, "member": fault.NotFound} {
		_, err := fsmtest.Do(w.as("/user/ada"), project.GiveRole, &pb.GiveRoleRequest{Project: "/project/physics", Principal: "/user/bo", Role: role})
		w.want(role, err, want)
	}
}

// TestWhoGoesLosesAllRoles is case 13, without its certificate.
func TestWhoGoesLosesAllRoles(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "/user/ada", "/user/bo")
	w.create("/project/physics", "/user/ada", "/user/bo")
	w.create("/project/art", "/user/bo")
	give := &pb.GiveRoleRequest{Project: "/project/physics", Principal: "/user/bo", Role: "netadmin"}
	fsmtest.Must(w.Operator, project.GiveRole, give)
	_, err := fsmtest.Do(w.Operator, project.GiveRole, give)
	w.want("give it again", err, fault.Exists)
	fsmtest.Must(w.Operator, project.RemoveMember, &pb.RemoveMemberRequest{Project: "/project/physics", Principal: "/user/bo"})
	fsmtest.Must(w.Operator, project.AddMember, &pb.AddMemberRequest{Project: "/project/physics", Principal: "/user/bo"})
	if got := w.members("/project/physics"); !slices.Equal(got, []string{"/user/ada manager member", "/user/bo member"}) {
		t.Errorf("the members are %q", got)
	}
	if got := w.members("/project/art"); !slices.Equal(got, []string{"/user/bo manager member"}) {
		t.Errorf("the members of the other project are %q", got)
	}
}

// TestGlobalAndLocal is case 8: a clause with both roles is met with both alone.
func TestGlobalAndLocal(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "/user/ada", "/user/bo")
	w.create("/project/physics", "/user/ada", "/user/bo")
	w.Leaf("/role/sysadmin")
	w.Directory("/data/physics")
	w.Annotate("/data/physics", &pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: &pb.Clause{Operation: "Write", Sets: []*pb.RoleSet{
		{Roles: []*pb.RoleName{{Path: "/role/sysadmin"}}}, {Roles: []*pb.RoleName{{Path: "/role/in/physics/+sysadmin"}}},
	}}}})
	writes := func(want bool) {
		t.Helper()
		w.View(func(v *command.ReadView) {
			if got, _ := acl.May(v, "/user/bo", command.Write, "/data/physics"); got != want {
				t.Errorf("Bo may write: %t, want %t", got, want)
			}
		})
	}
	fsmtest.Must(w.Operator, project.GiveRole, &pb.GiveRoleRequest{Project: "/project/physics", Principal: "/user/bo", Role: "sysadmin"})
	writes(false)
	w.Annotate("/user/bo", fsmtest.AppliedRole("/role/sysadmin"))
	writes(true)
}

// TestTheNextProjectOfAName: a project that is removed leaves nobody a role.
func TestTheNextProjectOfAName(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "/user/ada", "/user/bo", "/user/cy")
	w.create("/project/physics", "/user/ada", "/user/bo")
	w.create("/project/physics/lab", "/user/bo")
	w.Clause("/data/physics", command.Read, "/role/in/physics/+member")
	remove := func(p string) error {
		_, err := fsmtest.Do(w.as("/user/ada"), project.Remove, &pb.RemoveProjectRequest{Path: p})
		return err
	}
	w.want("with a project in it", remove("/project/physics"), fault.Conflict)
	w.want("the one in it", remove("/project/physics/lab"), "")
	w.want("with a clause elsewhere", remove("/project/physics"), fault.Conflict)
	w.Unannotate("/data/physics", "clause", 1)
	w.Annotate("/data/physics", &pb.Annotation{Tag: "clause", EndUnixNanos: w.Position().Time + 1e9, Content: &pb.Annotation_Clause{Clause: &pb.Clause{
		Operation: "Read", EndWidens: true, Sets: []*pb.RoleSet{{Roles: []*pb.RoleName{{Path: "/role/in/physics/+member"}}}},
	}}})
	w.want("with a clause that is to end", remove("/project/physics"), fault.Conflict)
	w.Wait(1e9)
	w.want("with one that has ended", remove("/project/physics"), "")
	w.want("again", remove("/project/physics"), fault.NotFound)
	w.create("/project/physics", "/user/cy")
	if got := w.members("/project/physics"); !slices.Equal(got, []string{"/user/cy manager member"}) {
		t.Errorf("the members of the next project are %q", got)
	}
	w.Remove("/user/ada") // who manages nothing any more
}

func TestActionsAreChecked(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "/user/ada")
	all := []*pb.ActionGuard{{Names: []string{"all"}}}
	for what, req := range map[string]*pb.PutActionsRequest{
		"no service":       {Actions: []*pb.Action{{Name: "x", Guards: all}}},
		"two words":        {Service: "a/b"},
		"no guard":         {Service: "s", Actions: []*pb.Action{{Name: "x"}}},
		"no names":         {Service: "s", Actions: []*pb.Action{{Name: "x", Guards: []*pb.ActionGuard{{}}}}},
		"an unknown name":  {Service: "s", Actions: []*pb.Action{{Name: "x", Guards: []*pb.ActionGuard{{Names: []string{"cook"}}}}}},
		"the same twice":   {Service: "s", Actions: []*pb.Action{{Name: "x", Guards: all}, {Name: "s/x", Guards: all}}},
		"another service":  {Service: "s", Actions: []*pb.Action{{Name: "t/x", Guards: all}}},
		"too many actions": {Service: "s", Actions: make([]*pb.Action, project.MaxNamed+1)},
	} {
		_, err := fsmtest.Do(w.Operator, project.PutActions, req)
		w.want(what, err, fault.Invalid)
	}
	_, err := fsmtest.Do(w.as("/user/ada"), project.PutActions, &pb.PutActionsRequest{Service: "s"})
	w.want("who is no admin", err, fault.Denied)
	w.actions("a allow all", "b allow all")
	w.actions("b deny none allow manager")
	res, err := fsmtest.Ask(w.as("/user/ada"), project.Actions, &pb.ActionsRequest{Service: "s"})
	if err != nil || len(res.Actions) != 1 || res.Actions[0].Name != "s/b" || !res.Actions[0].Guards[0].Deny {
		t.Errorf("the actions are %v, %v", res, err)
	}
}

// TestRolesGoWithTheirPrincipal: one that is renamed keeps its roles.
func TestRolesGoWithTheirPrincipal(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "/user/ada", "/user/bo")
	w.create("/project/physics", "/user/ada", "/user/bo")
	w.Change(&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: "/user/ada", Name: "eve"}}})
	w.Remove("/user/bo")
	if got := w.members("/project/physics"); !slices.Equal(got, []string{"/user/eve manager member"}) {
		t.Errorf("the members are %q", got)
	}
}

// TestNoTokenGivesARoleOfAProject: an issuer cannot be trusted with one.
func TestNoTokenGivesARoleOfAProject(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "/user/ada")
	w.create("/project/physics", "/user/ada")
	_, err := fsmtest.Do(w.Operator, identity.RecordIssuer, &statev1.RecordIssuerRequest{Keys: []byte("{}"), Issuer: &pb.Issuer{
		Issuer: "https://ci", Audience: "acquired", Algorithm: "EdDSA", Subject: "/user/{sub}",
		Scopes: []*pb.ScopeRoles{{Scope: "deploy", Roles: []string{"/role/in/physics/+member"}}},
	}})
	w.want("an issuer whose tokens give a role of a project", err, fault.Invalid)
}

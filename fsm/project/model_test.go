package project_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// plainProject is a project as the manual describes it.
type plainProject struct {
	manager                      string
	members, sysadmins, deputies map[string]bool
	ends                         map[string]int64
	// selfGranted marks the members who let themselves in, as leaders of the project above.
	selfGranted map[string]bool
}

// plain is what a cluster has, without a tree or clauses.
type plain struct {
	projects map[string]*plainProject
	// global are the roles that principals have below /role.
	global map[string]map[string]bool
	// invitations are all that there ever were, by id.
	invitations map[string]*plainInvitation
}

const operator = "/user/operator"

func (w *plain) superuser(who string) bool { return who == operator || w.global[who]["cloudadmin"] }

func (w *plain) administers(who, p string) bool {
	for ; p != "/project"; p = string(path.Path(p).Parent()) {
		if above := w.projects[p]; above != nil && (above.manager == who || above.deputies[who]) {
			return true
		}
	}
	return w.superuser(who)
}

func (w *plain) sees(who, p string) bool {
	return w.projects[p] != nil && (w.administers(who, p) || w.projects[p].members[who] || w.global[who]["itsec"])
}

func (w *plain) enters(who, p string) bool {
	return w.projects[p].members[who] || w.superuser(who) || w.global[who]["itsec"]
}

// mayAdminister gives the refusal of what takes Admin, or Write, on a project.
func (w *plain) mayAdminister(who, p string) fault.Kind {
	switch {
	case !w.sees(who, p):
		return fault.NotFound
	case !w.administers(who, p):
		return fault.Denied
	}
	return ""
}

func (w *plain) mayCreate(who, p string) fault.Kind {
	above := string(path.Path(p).Parent())
	refused := fault.Kind("")
	if above != "/project" {
		refused = w.mayAdminister(who, above)
	} else if who != operator {
		refused = fault.Denied
	}
	if refused == "" && w.projects[p] != nil {
		refused = fault.Exists
	}
	return refused
}

func (w *plain) hasChildren(p string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(w.projects)), func(other string) bool { return strings.HasPrefix(other, p+"/") })
}

func (w *plain) manages(who string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(w.projects)), func(p *plainProject) bool { return p.manager == who })
}

var (
	people = []string{"/user/a", "/user/b", "/user/c"}
	names  = []string{"/project/x", "/project/x/y", "/project/z"}
)

// TestAgreesWithThePlainModel draws histories, and compares each answer, and what everybody sees
// and may do after it, with the model.
func TestAgreesWithThePlainModel(t *testing.T) {
	t.Parallel()
	done := make(map[string]int)
	rapid.Check(t, func(t *rapid.T) {
		m := fsmtest.New(t)
		m.Upgrade()
		m.Clause("/", command.View)
		m.Directory("/project")
		m.LocalClause("/project", command.Write, "/role/admin")
		for _, who := range people {
			m.Leaf(path.Path(who))
		}
		for _, role := range []string{"sysadmin", "itsec", "cloudadmin"} {
			m.Leaf(path.Path("/role/" + role))
		}
		fsmtest.Must(m.Operator, project.PutActions, &pb.PutActionsRequest{Service: "s", Actions: []*pb.Action{
			{Name: "run", Guards: []*pb.ActionGuard{{Names: []string{"sysadmin"}}, {Deny: true, Names: []string{"manager"}}}},
		}})
		r := &run{m, &plain{make(map[string]*plainProject), make(map[string]map[string]bool), make(map[string]*plainInvitation)}, done}
		for _, who := range people {
			r.plain.global[who] = make(map[string]bool)
		}
		fsmtest.Must(m.Operator, project.Create, &pb.CreateProjectRequest{Path: names[0], Manager: people[0], Members: people[1:]})
		r.plain.projects[names[0]] = newPlainProject(people[0])
		for _, who := range people {
			r.plain.projects[names[0]].admit(who, 0, false)
		}
		t.Repeat(map[string]func(*rapid.T){"": r.compare, "step": r.step, "member": r.memberStep})
	})
	if testing.Short() {
		return // too few histories to contain every step
	}
	for _, what := range []string{"create", "remove", "add", "leave", "give", "take", "appoint", "forget", "global", "deputy", "demote", "end", "class", "invite", "accept", "ended"} {
		if done[what] == 0 || done[what+" refused"] == 0 && what != "global" && what != "ended" {
			t.Errorf("%s was done %d times and refused %d times", what, done[what], done[what+" refused"])
		}
	}
}

type run struct {
	machine *fsmtest.Machine
	plain   *plain
	done    map[string]int
}

func (r *run) as(who string) *fsmtest.Client {
	if who == operator {
		return r.machine.Operator
	}
	return r.machine.As(command.Caller{Principal: path.Path(who), Method: command.ByCertificate, Issued: 1 << 62})
}

func (r *run) step(t *rapid.T) {
	who := rapid.SampledFrom(append([]string{operator, operator, operator}, people...)).Draw(t, "who")
	p := rapid.SampledFrom(names).Draw(t, "project")
	other := rapid.SampledFrom(people).Draw(t, "other")
	what := rapid.SampledFrom([]string{"create", "create", "remove", "add", "add", "leave", "give", "give", "take", "take", "appoint", "forget", "global"}).Draw(t, "what")
	w, c, of := r.plain, r.as(who), r.plain.projects[p]
	want, err := w.mayAdminister(who, p), error(nil)
	refuse := func(when bool, kind fault.Kind) {
		if want == "" && when {
			want = kind
		}
	}
	limit, self := w.limitOf(who, p), w.grantsSelf(who, other, p)
	switch what {
	case "create":
		want = w.mayCreate(who, p)
		if _, err = fsmtest.Do(c, project.Create, &pb.CreateProjectRequest{Path: p, Manager: other}); want == "" {
			w.projects[p] = newPlainProject(other)
			w.projects[p].ends[other], w.projects[p].selfGranted[other] = limit, self
		}
	case "remove":
		refuse(w.hasChildren(p), fault.Conflict)
		if _, err = fsmtest.Do(c, project.Remove, &pb.RemoveProjectRequest{Path: p}); want == "" {
			delete(w.projects, p)
			for _, one := range w.invitations {
				one.open = one.open && one.project != p
			}
		}
	case "add":
		refuse(of != nil && of.members[other], fault.Exists)
		if _, err = fsmtest.Do(c, project.AddMember, &pb.AddMemberRequest{Project: p, Principal: other}); want == "" {
			of.admit(other, limit, self)
		}
	case "leave":
		if of != nil && who == other && of.members[other] {
			want = ""
		}
		refuse(of != nil && !of.members[other], fault.NotFound)
		refuse(of != nil && of.manager == other, fault.Conflict)
		if _, err = fsmtest.Do(c, project.RemoveMember, &pb.RemoveMemberRequest{Project: p, Principal: other}); want == "" {
			of.dismiss(other)
			w.endSelfGranted(p, other)
		}
	case "give":
		refuse(of != nil && later(of.ends[other], limit), fault.Conflict)
		refuse(of != nil && of.sysadmins[other], fault.Exists)
		if _, err = fsmtest.Do(c, project.GiveRole, &pb.GiveRoleRequest{Project: p, Principal: other, Role: "sysadmin"}); want == "" {
			of.sysadmins[other] = true
		}
	case "take":
		refuse(of != nil && !of.sysadmins[other], fault.NotFound)
		if _, err = fsmtest.Do(c, project.TakeRole, &pb.TakeRoleRequest{Project: p, Principal: other, Role: "sysadmin"}); want == "" {
			delete(of.sysadmins, other)
		}
	case "appoint":
		confirms := of != nil && of.manager == other && who != other
		refuse(of != nil && of.manager != other && limit != 0, fault.Conflict)
		refuse(confirms && of.selfGranted[other] && limit != 0, fault.Conflict)
		if _, err = fsmtest.Do(c, project.Change, &pb.ChangeProjectRequest{Path: p, Manager: other}); want == "" && of.manager != other {
			replaced := of.manager
			w.appoint(p, other, self)
			w.endSelfGranted(p, replaced)
		}
		if want == "" && confirms && limit == 0 {
			w.appoint(p, other, false)
		}
	case "forget": // and make another principal of that name
		want = ""
		refuse(w.manages(other), fault.Conflict)
		_, err = fsmtest.Do(r.machine.Operator, acl.Change, &pb.ChangeRequest{Force: true, Changes: []*pb.Change{
			{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: other}}}, {Change: &pb.Change_Create{Create: &pb.CreateNode{Path: other}}},
		}})
		if want == "" {
			w.global[other] = make(map[string]bool)
			for _, p := range w.projects {
				p.dismiss(other)
			}
			for _, one := range w.invitations {
				if one.inviter == other {
					one.inviter = ""
				}
			}
		}
	case "global":
		want = ""
		role := rapid.SampledFrom([]string{"sysadmin", "sysadmin", "itsec", "cloudadmin"}).Draw(t, "role")
		if !w.global[other][role] {
			r.machine.Annotate(path.Path(other), fsmtest.AppliedRole(path.Path("/role/"+role)))
			w.global[other][role] = true
		}
	}
	if (err == nil) != (want == "") || err != nil && fault.KindOf(err) != want {
		t.Fatalf("%s %s %s %s: %v, want %q", who, what, p, other, err, want)
	}
	if err != nil {
		what += " refused"
	}
	r.done[what]++
}

// compare compares what everybody sees and may do.
func (r *run) compare(t *rapid.T) {
	w := r.plain
	for _, who := range people {
		c := r.as(who)
		res, err := fsmtest.Ask(c, project.Projects, &pb.ProjectsRequest{})
		if err != nil {
			t.Fatal(err)
		}
		mine, err := fsmtest.Ask(c, project.Projects, &pb.ProjectsRequest{Member: who})
		if err != nil {
			t.Fatal(err)
		}
		var got, want []string
		for _, p := range res.Projects {
			got = append(got, p.Path+" "+p.Manager)
			isIn := slices.ContainsFunc(mine.Projects, func(m *pb.ProjectDescription) bool { return m.Path == p.Path })
			if isIn != w.projects[p.Path].members[who] {
				t.Fatalf("%s is a member of %v", who, mine.Projects)
			}
		}
		for _, p := range names {
			if !w.sees(who, p) {
				continue
			}
			of := w.projects[p]
			want = append(want, p+" "+of.manager)
			may, err := fsmtest.Ask(c, project.May, &pb.MayRequest{Project: p, Actions: []string{"s/run"}})
			if err != nil {
				t.Fatal(err)
			}
			runs := w.superuser(who) || w.global[who]["sysadmin"] && of.sysadmins[who] && of.manager != who && !of.deputies[who]
			if may.Enters != w.enters(who, p) || may.Actions[0].Allowed != runs {
				t.Fatalf("%s in %s: %v, want that it enters %t and runs %t", who, p, may, w.enters(who, p), runs)
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("%s sees %q, want %q", who, got, want)
		}
	}
	for p, of := range w.projects {
		res, err := fsmtest.Ask(r.machine.Operator, project.Members, &pb.ProjectMembersRequest{Project: p})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, m := range res.Members {
			got = append(got, m.Principal)
		}
		if want := slices.Sorted(maps.Keys(of.members)); !slices.Equal(got, want) {
			t.Fatalf("the members of %s are %q, want %q", p, got, want)
		}
		r.compareMembers(t, p, res.Members)
	}
}

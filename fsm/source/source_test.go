package source_test

import (
	"errors"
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
	"acquired/fsm/source"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const rosa path.Path = "/user/uni/rosa"

type site struct {
	*fsmtest.Machine
	t       *testing.T
	version uint64
}

func newSite(t *testing.T) *site {
	s := &site{Machine: fsmtest.New(t), t: t}
	s.Upgrade()
	s.Clause("/", command.View)
	s.Principal("/workload/uni", "/role/cloudadmin")
	s.Clause("/user", command.Write, "/role/cloudadmin")
	s.Clause("/user", command.Admin, "/role/cloudadmin")
	s.Clause("/role", command.ApplyRole, "/role/cloudadmin")
	s.Leaf("/role/staff")
	s.Leaf("/user/boss")
	s.Directory("/project")
	s.createProject()
	return s
}

func (s *site) createProject() {
	fsmtest.Must(s.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/physics", Manager: "/user/boss"})
}

func ldap() *pb.SourceConfig {
	return &pb.SourceConfig{Name: "uni", Kind: source.LDAP, Base: "dc=org", Into: "/user/uni", By: "/workload/uni"}
}

func (s *site) put(c *pb.SourceConfig) {
	s.t.Helper()
	s.version = fsmtest.Must(s.Operator, source.Record, &statev1.RecordSourceRequest{Source: c, Replace: true}).Index
}

func (s *site) update(users ...*statev1.SourceUser) error {
	_, err := fsmtest.Do(s.Cluster, source.UpdateUsers, &statev1.UpdateSourceUsersRequest{Source: "uni", Version: s.version, Users: users})
	return err
}

// want updates rosa, and compares her roles, annotations and status.
func (s *site) want(user *statev1.SourceUser, want ...string) {
	s.t.Helper()
	user.Id, user.Name = "1", "rosa"
	if err := s.update(user); err != nil {
		s.t.Fatal(err)
	}
	var got []string
	s.View(func(v *command.ReadView) {
		for _, role := range identity.Applied(v, rosa) {
			got = append(got, string(role.Role))
		}
		for _, text := range tree.Texts(v, rosa) {
			got = append(got, text.Text)
		}
		if identity.Disabled(v, rosa) {
			got = append(got, "disabled")
		}
	})
	slices.Sort(got)
	if diff := cmp.Diff(want, got); diff != "" {
		s.t.Fatalf("rosa (-want +got):\n%s", diff)
	}
}

const inPhysics = "/role/in/physics/+member"

func TestSourceTakesOnlyWhatItGave(t *testing.T) {
	s := newSite(t)
	s.put(ldap())
	full := &statev1.SourceUser{Email: "a@uni", SshKeys: []string{"key"}, Grants: []string{"/project/physics", "/role/staff"}}
	s.want(full, inPhysics, "/role/staff", "a@uni", "key")
	s.want(&statev1.SourceUser{Email: "b@uni"}, "b@uni")
	s.want(&statev1.SourceUser{})

	s.Annotate(rosa, fsmtest.AppliedRole("/role/staff"))
	s.Annotate(rosa, &pb.Annotation{Tag: "email", Content: &pb.Annotation_Text{Text: "own@home"}})
	s.want(full, inPhysics, "/role/staff", "key", "own@home")

	// The membership of a new project of the same name is not the one that the source gave.
	fsmtest.Must(s.Operator, project.Remove, &pb.RemoveProjectRequest{Path: "/project/physics"})
	s.createProject()
	fsmtest.Must(s.Operator, project.AddMember, &pb.AddMemberRequest{Project: "/project/physics", Principal: string(rosa)})
	s.want(&statev1.SourceUser{}, inPhysics, "/role/staff", "own@home")
}

func TestAdminsDisableOutlastsUnlock(t *testing.T) {
	s := newSite(t)
	s.EntryNanos = 0 // log time can stand still
	s.put(ldap())
	s.want(&statev1.SourceUser{})
	s.want(&statev1.SourceUser{Locked: true}, "disabled")
	s.want(&statev1.SourceUser{})
	fsmtest.Must(s.Operator, identity.Disable, &pb.DisableRequest{Principal: string(rosa)})
	s.want(&statev1.SourceUser{Locked: true}, "disabled")
	s.want(&statev1.SourceUser{}, "disabled")

	fsmtest.Must(s.Operator, identity.Enable, &pb.EnableRequest{Principal: string(rosa)})
	s.want(&statev1.SourceUser{Locked: true}, "disabled")
	fsmtest.Must(s.Operator, identity.Disable, &pb.DisableRequest{Principal: string(rosa)})
	s.want(&statev1.SourceUser{}, "disabled")
}

func TestRemovingASourceCanBeUndone(t *testing.T) {
	s := newSite(t)
	s.put(ldap())
	s.want(&statev1.SourceUser{Grants: []string{"/role/staff"}}, "/role/staff")
	fsmtest.Must(s.Operator, source.Remove, &pb.RemoveSourceRequest{Name: "uni"})
	stale := s.version
	s.put(ldap())
	s.want(&statev1.SourceUser{})
	if s.version = stale; !errors.Is(s.update(), fault.Conflict) {
		t.Error("an update that was read with the old settings was accepted")
	}
}

func TestNewWorkloadOfTheSameNameGivesNoPermissions(t *testing.T) {
	s := newSite(t)
	s.Principal("/user/other-admin", "/role/cloudadmin")
	s.put(ldap())
	s.Remove("/workload/uni")
	s.Principal("/workload/uni", "/role/cloudadmin")
	if err := s.update(&statev1.SourceUser{Id: "1", Name: "rosa"}); !errors.Is(err, fault.Conflict) {
		t.Errorf("got %v, want a conflict", err)
	}
}

func TestPutRequiresVouchFor(t *testing.T) {
	s := newSite(t)
	admin := s.Principal("/user/admin", "/role/cloudadmin")
	s.LocalClause("/", command.Admin, "/role/cloudadmin")
	for _, missing := range []path.Path{"/user", "/workload"} {
		if _, err := fsmtest.Do(admin, source.Record, &statev1.RecordSourceRequest{Source: ldap()}); !errors.Is(err, fault.Denied) {
			t.Fatalf("without VouchFor on %s: got %v, want a denial", missing, err)
		}
		s.Clause(missing, command.VouchFor, "/role/cloudadmin")
	}
	fsmtest.Must(admin, source.Record, &statev1.RecordSourceRequest{Source: ldap()})
}

func TestLoginIsAcceptedOnceAndInTime(t *testing.T) {
	s := newSite(t)
	s.put(&pb.SourceConfig{Name: "sso", Kind: source.OpenID, Client: "app", Into: "/user/uni", Create: true})
	login := &statev1.AcceptSourceLoginRequest{
		Source: "sso", Version: s.version, Id: "a", ExpiresUnixNanos: s.Position().Time + 1e9, User: &statev1.SourceUser{Id: "1", Name: "rosa"},
	}
	fsmtest.Must(s.Cluster, source.AcceptLogin, login)
	if _, err := fsmtest.Do(s.Cluster, source.AcceptLogin, login); !errors.Is(err, fault.Denied) {
		t.Errorf("the second time: got %v, want a denial", err)
	}
	s.Wait(2e9)
	login.Id = "b"
	if _, err := fsmtest.Do(s.Cluster, source.AcceptLogin, login); !errors.Is(err, fault.Denied) {
		t.Errorf("too late: got %v, want a denial", err)
	}
}

func TestInvalidSettings(t *testing.T) {
	s := newSite(t)
	for _, test := range []struct {
		want   string
		change func(*pb.SourceConfig)
	}{
		{"source name", func(c *pb.SourceConfig) { c.Name = "Uni.1" }},
		{"below /user", func(c *pb.SourceConfig) { c.Into = "/user" }},
		{"is a principal", func(c *pb.SourceConfig) { c.Into = "/user/boss" }},
		{"does not exist", func(c *pb.SourceConfig) { c.By = "/workload/none" }},
		{"--create does not apply", func(c *pb.SourceConfig) { c.Create = true }},
		{"(--by)", func(c *pb.SourceConfig) { c.By, c.Roles = "", []string{"a=/role/a"} }},
		{"below /project", func(c *pb.SourceConfig) { c.Members = []string{"a=/role/a"} }},
		{"{q} must occur", func(c *pb.SourceConfig) { c.Members = []string{"{p}=/project/{q}"} }},
		{"braces", func(c *pb.SourceConfig) { c.Members = []string{"{p=/project/a"} }},
	} {
		c := ldap()
		test.change(c)
		if _, err := fsmtest.Do(s.Operator, source.Record, &statev1.RecordSourceRequest{Source: c}); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("got %v, want an error with %q", err, test.want)
		}
	}
}

func TestMapping(t *testing.T) {
	s := newSite(t)
	c := ldap()
	c.Members, c.Roles = []string{"hpc-{p}=/project/{p}"}, []string{"cn=a.b,dc=org=/role/staff", "r-{r}=/role/{r}"}
	mapper, err := source.NewMapper(c)
	if err != nil {
		t.Fatal(err)
	}
	for group, want := range map[string]string{
		"hpc-physics": "/project/physics", "HPC-Physics": "/project/physics", "cn=a.b,dc=org": "/role/staff",
		"cn=aXb,dc=org": "", "my-hpc-physics": "", "hpc-..": "", "r-in/physics/+manager": "",
	} {
		s.View(func(v *command.ReadView) {
			if found, _ := mapper.Map(v, group); strings.Join(found, " ") != want {
				t.Errorf("%s maps to %q, want %q", group, found, want)
			}
		})
	}
}

func TestRemovingAMappedGrantNamesItsSource(t *testing.T) {
	s := newSite(t)
	s.put(ldap())
	remove := func(want string) {
		t.Helper()
		left := fsmtest.Must(s.Operator, project.RemoveMember, &pb.RemoveMemberRequest{Project: "/project/physics", Principal: string(rosa)})
		drop := &pb.Unannotate{Path: string(rosa), Tag: "applied-role"}
		s.View(func(v *command.ReadView) { drop.Unique = identity.Applied(v, rosa)[0].Unique })
		dropped := fsmtest.Must(s.Operator, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Unannotate{Unannotate: drop}}}})
		if left.GrantedBy != want || dropped.Changed[0].GrantedBy != want {
			t.Errorf("got the sources %q and %q, want %q", left.GrantedBy, dropped.Changed[0].GrantedBy, want)
		}
	}
	mapped := &statev1.SourceUser{Grants: []string{"/project/physics", "/role/staff"}}
	s.want(mapped, inPhysics, "/role/staff")
	remove("uni")

	s.want(&statev1.SourceUser{})
	s.Annotate(rosa, fsmtest.AppliedRole("/role/staff"))
	fsmtest.Must(s.Operator, project.AddMember, &pb.AddMemberRequest{Project: "/project/physics", Principal: string(rosa)})
	remove("")

	s.want(mapped, inPhysics, "/role/staff")
	fsmtest.Must(s.Operator, source.Remove, &pb.RemoveSourceRequest{Name: "uni"})
	remove("")
}

func TestAdoptedImportHasNoEndDate(t *testing.T) {
	s := newSite(t)
	s.put(ldap())
	s.want(&statev1.SourceUser{})
	end := s.Position().Time + calendar.Day
	fsmtest.Must(s.Operator, project.AddMember, &pb.AddMemberRequest{Project: "/project/physics", Principal: string(rosa), Imported: true, EndUnixNanos: end})
	s.want(&statev1.SourceUser{Grants: []string{"/project/physics"}}, inPhysics)
	_, err := fsmtest.Do(s.Operator, project.ChangeMember, &pb.ChangeMemberRequest{Project: "/project/physics", Principal: string(rosa), EndUnixNanos: &end})
	if !errors.Is(err, fault.Conflict) {
		t.Errorf("a new end date: got %v, want a conflict", err)
	}
	s.Wait(2 * calendar.Day)
	s.Apply()
	s.View(func(v *command.ReadView) {
		if len(project.ProjectsOf(v, rosa)) == 0 {
			t.Error("the membership has ended, although she is in the group")
		}
	})
}

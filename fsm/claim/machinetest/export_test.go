package machinetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func (e *estate) export(req *pb.ExportProjectsRequest) []*pb.ExportedProject {
	e.t.Helper()
	res, err := fsmtest.Ask(e.Operator, claim.ExportProjects, req)
	if err != nil {
		e.t.Fatalf("export: %v", err)
	}
	return res.Projects
}

func (e *estate) setUnixName(principal, name string) {
	fsmtest.Must(e.Operator, acl.SetUnixName, &pb.SetUnixNameRequest{Principal: principal, Name: name})
}

func TestExportListsActiveMembers(t *testing.T) {
	e := newEstate(t)
	e.Principal("/user/guest")
	e.setUnixName("/user/ada", "lovelace")
	e.setUnixName("/user/bo", "bo")
	e.setUnixName("/user/guest", "guest")
	fsmtest.Must(e.Operator, project.Create, &pb.CreateProjectRequest{Path: lab, Manager: "/user/bo"})
	fsmtest.Must(e.Operator, project.AddMember, &pb.AddMemberRequest{Project: lab, Principal: "/user/guest", EndUnixNanos: e.logTime() + day})
	check := func(want ...string) {
		t.Helper()
		var got []string
		for _, p := range e.export(&pb.ExportProjectsRequest{}) {
			got = append(got, fmt.Sprint(p.UnixNames, p.WithoutUnixName))
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	check("[bo lovelace] [/user/cy]", "[bo guest] []")
	e.Wait(2 * day)
	fsmtest.Must(e.Operator, identity.Disable, &pb.DisableRequest{Principal: "/user/bo"})
	check("[lovelace] [/user/cy]", "[] []")
}

func TestExportResolvesQuotas(t *testing.T) {
	e := newSpace(t)
	e.project("/project/zoo")
	e.limit("/project", lustre, "each_project=2 largest=1")
	e.limit(lab, lustre, "total=100")
	e.limit(lab, flash, "total=unlimited")
	e.limit(lab, "/resource/ram", "each_principal=1")
	e.limit("/project/zoo", lustre, "total=unlimited")
	e.limit("/project/zoo", flash, "total=4611686018427387904")
	e.limit("/project/zoo", "/resource/cores", "total=0")
	e.reportSize("1", lab, flash, "a", e.logTime(), 3<<20)
	want := []string{
		"/project/physics /resource/lustre 2 2 2147483648 3",
		"/project/physics/lab /resource/lustre 100 2 2147483648 3",
		"/project/physics/lab /resource/lustre/flash unlimited 2 2147483648 3",
		"/project/zoo /resource/cores 0 0  0",
		"/project/zoo /resource/lustre unlimited unlimited unlimited 0",
		"/project/zoo /resource/lustre/flash 4611686018427387904 4611686018427387904 4951760157141521099596496896 0",
	}
	check := func(req *pb.ExportProjectsRequest, want []string) {
		t.Helper()
		var got []string
		for _, p := range e.export(req) {
			for _, q := range p.Quotas {
				got = append(got, fmt.Sprintf("%s %s %s %s %s %d", p.Path, q.Resource, q.Total, q.Effective, q.EffectiveBytes, q.Reported.GetSize()))
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%v: got %q, want %q", req, got, want)
		}
	}
	check(&pb.ExportProjectsRequest{}, want)
	check(&pb.ExportProjectsRequest{Under: lab, Resource: flash}, want[2:3])
}

func TestExportIsCompleteOrRefused(t *testing.T) {
	for _, hidden := range []path.Path{lab, "/user/cy", flash} {
		e := newSpace(t)
		e.limit(lab, flash, "total=1")
		e.Clause("/user", command.View)
		cron := e.Principal("/workload/cron", "/role/itsec")
		res, err := fsmtest.Ask(cron, claim.ExportProjects, &pb.ExportProjectsRequest{})
		if len(res.GetProjects()) != 2 {
			t.Fatalf("got %v, %v, want two projects", res, err)
		}
		e.Clause(hidden, command.View, "/role/in/physics/+manager")
		_, err = fsmtest.Ask(cron, claim.ExportProjects, &pb.ExportProjectsRequest{})
		e.refused(err, fault.Denied)
		if strings.Contains(err.Error(), string(hidden)) {
			t.Errorf("%q reveals %s", err, hidden)
		}
	}
	e := newSpace(t)
	for _, mistyped := range []*pb.ExportProjectsRequest{{Under: "/project/fysics"}, {Resource: "/resource/luster"}} {
		_, err := fsmtest.Ask(e.Operator, claim.ExportProjects, mistyped)
		e.refused(err, fault.NotFound)
	}
}

func TestExportedIDsAreNotReused(t *testing.T) {
	e := newEstate(t)
	backup := e.Save()
	used := []string{e.export(&pb.ExportProjectsRequest{})[0].Id}
	createLab := func() {
		t.Helper()
		e.project(lab)
		all := e.export(&pb.ExportProjectsRequest{})
		if all[0].Id != used[0] || slices.Contains(used, all[1].Id) {
			t.Errorf("got %v, want the id %s and one that is not among %v", all, used[0], used)
		}
		used = append(used, all[1].Id)
	}
	createLab()
	fsmtest.Must(e.Operator, project.Remove, &pb.RemoveProjectRequest{Path: lab})
	createLab()
	e.Restore(backup)
	createLab()
}

// BenchmarkExport exports 400 projects with a week of sizes. One has 1,500 of the 3,000 users, and the others 20.
func BenchmarkExport(b *testing.B) {
	e := newSpace(b)
	e.Clause("/user", command.View)
	users := ids("/user/u", 3000)
	for _, user := range users {
		e.Principal(path.Path(user))
		e.setUnixName(user, path.Path(user).Base())
	}
	projects := ids("/project/p", 400)
	for i, p := range projects {
		fsmtest.Must(e.Operator, project.Create, &pb.CreateProjectRequest{Path: p, Manager: users[7*i], Members: users[7*i : 7*i+20], Quiet: true})
		e.limit(p, lustre, "total=1000")
	}
	for _, user := range users[20:1500] {
		fsmtest.Must(e.Operator, project.AddMember, &pb.AddMemberRequest{Project: projects[0], Principal: user, Quiet: true})
	}
	for i := range 7 {
		e.Wait(day)
		for _, p := range projects {
			e.reportSize(fmt.Sprint(p, "@", i), p, lustre, "a", e.logTime(), uint64(i)<<30)
		}
	}
	cron := e.Principal("/workload/cron", "/role/itsec")
	for b.Loop() {
		if _, err := fsmtest.Ask(cron, claim.ExportProjects, &pb.ExportProjectsRequest{}); err != nil {
			b.Fatal(err)
		}
	}
}

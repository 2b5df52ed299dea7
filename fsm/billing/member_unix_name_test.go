package billing_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/billing/internal/slurm"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// join creates principals as members of a project.
func (e *estate) join(of string, principals ...path.Path) (last *fsmtest.Client) {
	e.t.Helper()
	for _, p := range principals {
		last = e.Principal(p)
		fsmtest.Must(e.Operator, project.AddMember, &pb.AddMemberRequest{Project: of, Principal: string(p)})
	}
	return last
}

func ask[Req, Res proto.Message](e *estate, c *fsmtest.Client, q command.Query[Req, Res], req Req) Res {
	e.t.Helper()
	res, err := fsmtest.Ask(c, q, req)
	if err != nil {
		e.t.Fatalf("%s: %v", q.Name, err)
	}
	return res
}

func (e *estate) wantUnixNames(want string) {
	e.t.Helper()
	var got []string
	for req := (&pb.UnixNamesRequest{Resource: hpc, Directory: "/user", Limit: 2}); ; {
		res := ask(e, e.Operator, slurm.UnixNames, req)
		for _, p := range res.Principals {
			got = append(got, strings.TrimPrefix(p.Principal, "/user/")+"="+p.UnixName)
		}
		if req.Cursor = res.Cursor; res.Cursor == "" {
			break
		}
	}
	wantText(e.t, "the Unix names", strings.Join(got, " "), want)
}

func TestUnixNameFollowsItsPrincipal(t *testing.T) {
	t.Parallel()
	e := withCluster(funded(t))
	e.join(physics, "/user/lp", "/user/bo")
	set := func(principal, name string) error {
		_, err := fsmtest.Do(e.Operator, acl.SetUnixName, &pb.SetUnixNameRequest{Principal: principal, Name: name, Clear: name == ""})
		return err
	}
	if err := set("/user/lp", "Lp"); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"123", "-x", "1-x", "a b", "a,b", "a\n", "é", strings.Repeat("a", 65)} {
		if err := set("/user/bo", name); !errors.Is(err, fault.Invalid) {
			t.Errorf("the name %q: got %v, want it to be invalid", name, err)
		}
	}
	e.Change(&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: "/user/lp", Name: "lq"}}})
	e.Principal("/user/lp")
	wantText(t, "a name that is taken", fmt.Sprint(set("/user/lp", "lP")), "the Unix name lP belongs to /user/lq")
	e.wantUnixNames("ada= bo= lp= lq=Lp")
	e.Remove("/user/lq")
	if err := errors.Join(set("/user/lp", "lP"), set("/user/bo", "1bo.x@y-z"), set("/user/ada", "ada"), set("/user/ada", "")); err != nil {
		t.Fatal(err)
	}
	e.wantUnixNames("ada= bo=1bo.x@y-z lp=lP")
}

func TestOnlyAdministratorsOfAllUsersSetUnixNames(t *testing.T) {
	t.Parallel()
	e := funded(t)
	guest := e.join(physics, "/user/guest/lp")
	host := e.Principal("/user/host", "/role/host")
	e.Clause("/user", command.View)
	e.Clause("/user/guest", command.Admin, "/role/host")
	for who, c := range map[string]*fsmtest.Client{"herself": guest, "the manager": e.Principal("/user/ada"), "the directory's administrator": host} {
		if _, err := fsmtest.Do(c, acl.SetUnixName, &pb.SetUnixNameRequest{Principal: "/user/guest/lp", Name: "lp"}); !errors.Is(err, fault.Denied) {
			t.Errorf("%s: got %v, want it to be denied", who, err)
		}
	}
}

func TestConnectorPinsFreeNamesOfMembers(t *testing.T) {
	t.Parallel()
	e := withCluster(funded(t))
	e.join(physics, "/user/lp", "/user/guest/LP", "/user/42", "/user/bo", "/user/hidden")
	e.project("/project/art")
	e.join("/project/art", "/user/cy")
	e.join(physics, "/workload/cloud") // members may Read their project
	for _, p := range []path.Path{"/user/lp", "/user/guest/LP", "/user/42", "/user/bo", "/user/cy", "/user/ada"} {
		e.Clause(p, command.View, "/role/provider")
	}
	fsmtest.Must(e.Operator, acl.SetUnixName, &pb.SetUnixNameRequest{Principal: "/user/bo", Name: "robert"})
	fsmtest.Must(e.Operator, acl.SetUnixName, &pb.SetUnixNameRequest{Principal: "/user/hidden", Name: "ada"})
	res := fsmtest.Must(e.cloud, billing.PinUnixNames, &pb.PinUnixNamesRequest{
		Resource: hpc, Principals: []string{"/user/lp", "/user/lp", "/user/bo", "/user/guest/LP", "/user/42", "/user/cy", "/user/none", "/user/ada"},
	})
	for i, want := range []string{"", "", "", "belongs to /user/lp", "not a valid Unix name", "not a member", "not a member", "the Unix name ada belongs to"} {
		if got := res.Refusals[i]; !strings.Contains(got, want) || (got == "") != (want == "") || strings.Contains(got, "/user/hidden") {
			t.Errorf("refusal %d is %q, want %q", i, got, want)
		}
	}
	fsmtest.Must(e.Operator, identity.Disable, &pb.DisableRequest{Principal: "/user/bo"})
	e.wantUnixNames("42= ada= bo=robert cy= guest/LP= hidden=ada lp=lp")

	roster := ask(e, e.cloud, billing.Roster, &pb.RosterRequest{Resource: hpc, Plan: "basic", Measure: "billing"})
	if details := roster.Projects[0].Details; len(details) != 1 || details[0].Principal != "/user/lp" || details[0].UnixName != "lp" {
		t.Errorf("the roster has the details %v, want only those of /user/lp", details)
	}
	if _, err := fsmtest.Ask(e.cloud, slurm.UnixNames, &pb.UnixNamesRequest{Resource: hpc, Directory: "/user/typo"}); !errors.Is(err, fault.NotFound) {
		t.Errorf("a directory that does not exist: got %v, want not found", err)
	}
}

func TestMemberOfASubprojectLearnsItsAccount(t *testing.T) {
	t.Parallel()
	e := withCluster(funded(t))
	req := allowRequest()
	req.Sizes = []*pb.AllowanceSize{{Project: physics, Want: 10}}
	req.Aliases = []*pb.ProjectAliases{{Project: physics, Names: []string{"physics", "old"}}}
	for _, name := range []string{"lab", "other"} {
		e.project(physics + "/" + name)
		req.Aliases = append(req.Aliases, &pb.ProjectAliases{Project: physics + "/" + name, Names: []string{"physics." + name}})
	}
	fsmtest.Must(e.Operator, billing.Allow, req)
	accounts := func(c *fsmtest.Client) (all string) {
		for _, a := range ask(e, c, slurm.Allowances, &pb.AllowancesRequest{}).Allowances {
			all += a.Account + "," + a.Left
			for _, sub := range a.Subprojects {
				all += " " + sub.Account
			}
		}
		return all
	}
	wantText(t, "an operator's view", accounts(e.Operator), "physics,1000.00 physics.lab physics.other")
	wantText(t, "the member's view", accounts(e.join(physics+"/lab", "/user/bo")), ", physics.lab")
}

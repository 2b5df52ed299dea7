package billing_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"acquired/fsm/audit"
	"acquired/fsm/billing"
	"acquired/fsm/billing/internal/slurm"
	"acquired/fsm/claim"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// connected returns an estate whose resource has the connector of the cluster "hpc".
func connected(t *testing.T) *estate {
	e := withCluster(funded(t))
	req := allowRequest()
	req.Cluster = "HPC"
	fsmtest.Must(e.Operator, billing.Allow, req)
	return e
}

func (e *estate) saveAssociations(list ...*pb.SavedAssociation) {
	e.t.Helper()
	fsmtest.Must(e.Operator, billing.SaveAssociations, &pb.SaveAssociationsRequest{Resource: hpc, Connector: "a", Associations: list})
}

// wantSaved reads the saved associations one on each page.
func (e *estate) wantSaved(want string) {
	e.t.Helper()
	var got []string
	for req := (&pb.SavedAssociationsRequest{Resource: hpc, Limit: 1}); ; {
		res, err := fsmtest.Ask(e.Operator, billing.SavedAssociations, req)
		if err != nil {
			e.t.Fatalf("%v", err)
		}
		for _, a := range res.Associations {
			got = append(got, fmt.Sprintf("%s/%s:%d%s", a.Account, a.User, len(a.Settings), a.Held))
		}
		if req.Cursor = res.Cursor; req.Cursor == "" {
			break
		}
	}
	wantText(e.t, "the saved associations", strings.Join(got, " "), want)
}

func (e *estate) inRoster(p string) *pb.RosterProject {
	e.t.Helper()
	res, err := fsmtest.Ask(e.Operator, billing.Roster, &pb.RosterRequest{Resource: hpc, Plan: "basic", Measure: "billing", Cluster: "hpc"})
	for _, found := range res.GetProjects() {
		if found.Path == p {
			return found
		}
	}
	e.t.Fatalf("the roster lacks %s: %v", p, err)
	return nil
}

func blockedUser(user, held string) *pb.SavedAssociation {
	return &pb.SavedAssociation{Account: "physics", User: user, Held: held, Settings: []*pb.SavedSetting{{Name: "MaxJobs", Value: "3"}}}
}

func TestAResourceBelongsToOneCluster(t *testing.T) {
	t.Parallel()
	e := connected(t)
	e.saveAssociations(blockedUser("rosa", ""))
	other := allowRequest()
	other.Cluster = "gpu"
	if _, err := fsmtest.Do(e.Operator, billing.Allow, other); !errors.Is(err, fault.Invalid) {
		t.Errorf("another cluster: got %v, want a refusal", err)
	}
	disconnect := &pb.SaveAssociationsRequest{Resource: hpc, Connector: "a", Disconnect: true}
	if _, err := fsmtest.Do(e.Operator, billing.SaveAssociations, disconnect); !errors.Is(err, fault.Conflict) {
		t.Errorf("disconnecting with saved settings: got %v, want a conflict", err)
	}
	if _, err := fsmtest.Do(e.Operator, claim.RemoveResource, &pb.RemoveResourceRequest{Path: hpc}); !errors.Is(err, fault.Conflict) {
		t.Errorf("removing the resource with saved settings: got %v, want a conflict", err)
	}
	disconnect.Associations = []*pb.SavedAssociation{{Account: "physics", User: "rosa"}}
	fsmtest.Must(e.Operator, billing.SaveAssociations, disconnect)
	other.Connector = "b"
	fsmtest.Must(e.Operator, billing.Allow, other)
}

func TestARestoreKeepsWhatDescribesSlurm(t *testing.T) {
	t.Parallel()
	e := connected(t)
	e.saveAssociations(blockedUser("ada", ""), blockedUser("bob", "block"))
	backup := e.Save()
	e.saveAssociations(&pb.SavedAssociation{Account: "physics", User: "ada"}, blockedUser("rosa", "jobs"))
	e.wantSaved("physics/bob:1block physics/rosa:1jobs")
	fsmtest.Must(e.Operator, billing.ConfirmHeld, &pb.ConfirmHeldRequest{Resource: hpc})
	fsmtest.Must(e.Operator, billing.BindAccount, &pb.BindAccountRequest{Project: physics, Account: "phys01"})
	fsmtest.Must(e.Operator, billing.EnforceProject, &pb.EnforceProjectRequest{Project: physics})

	e.Restore(backup)
	e.wantSaved("physics/bob:1 physics/rosa:1")
	binding := e.inRoster(physics).Binding
	wantText(t, "the binding", binding.GetAccount()+" "+binding.GetMode(), "phys01 enforce")

	var kept []string
	for _, line := range e.auditLinesOf("cluster.restore", physics) {
		for _, change := range line.Changes {
			kept = append(kept, audit.Sentence(change))
		}
	}
	wantText(t, "the audit log", strings.Join(kept, "; "), "add Slurm account on hpc of /project/physics: account phys01, mode enforce")
}

// auditLinesOf returns the lines that a command wrote about a path, the oldest first.
func (e *estate) auditLinesOf(command, about string) []*pb.AuditLine {
	e.t.Helper()
	lines := ask(e, e.Operator, ledger.Audit, &pb.AuditRequest{Account: about, All: true}).Lines
	return slices.DeleteFunc(slices.Clone(lines), func(l *pb.AuditLine) bool { return l.Command != command })
}

// wantAccounts lists the accounts without naming their cluster.
func (e *estate) wantAccounts(want string) {
	e.t.Helper()
	var rows []string
	for _, a := range ask(e, e.Operator, slurm.SchedulerAccounts, &pb.SchedulerAccountsRequest{}).Accounts {
		rows = append(rows, a.Account+":"+a.ConnectorMode)
	}
	wantText(e.t, "the accounts", strings.Join(rows, " "), want)
}

func TestTheModeOfTheConnectorIsShownAndAudited(t *testing.T) {
	t.Parallel()
	e := connected(t)
	req := allowRequest()
	req.Cluster = "hpc"
	req.Aliases = []*pb.ProjectAliases{{Project: physics, Names: []string{"physics"}}}
	for _, req.Mode = range []string{"observe", "members", "members", "enforce"} {
		fsmtest.Must(e.Operator, billing.Allow, req)
		e.wantAccounts("physics:" + req.Mode)
	}
	var got []string
	for _, line := range e.auditLinesOf("usage.allow", hpc) {
		got = append(got, strings.TrimPrefix(line.What, "the Slurm connector of "+hpc+" "))
	}
	wantText(t, "the audit log", strings.Join(got, "; "), "only observes; enforces members, but no funds; enforces funds and members")
}

func TestTheOnlyClusterNeedsNoName(t *testing.T) {
	t.Parallel()
	e := withCluster(funded(t))
	e.project("/project/zoo")
	enforce := &pb.EnforceProjectRequest{Project: "/project/zoo"}
	fsmtest.Must(e.Operator, billing.BindAccount, &pb.BindAccountRequest{Project: "/project/zoo", Account: "z1", Cluster: "hpc"})
	e.wantAccounts("z1:none")
	wantText(t, "before the first round", fsmtest.Must(e.Operator, billing.EnforceProject, enforce).Cluster, "hpc")

	req := allowRequest()
	req.Cluster, req.Mode = "hpc", "enforce"
	req.Aliases = []*pb.ProjectAliases{{Project: physics, Names: []string{"named"}}}
	fsmtest.Must(e.Operator, billing.Allow, req)
	backup := e.Save()
	fsmtest.Must(e.Operator, billing.SaveAssociations, &pb.SaveAssociationsRequest{Resource: hpc, Connector: "a", Disconnect: true})
	e.wantAccounts("named:none z1:none")
	e.Restore(backup)
	e.wantAccounts("named:none z1:none")
	wantText(t, "after a release", fsmtest.Must(e.Operator, billing.EnforceProject, enforce).Cluster, "hpc")

	fsmtest.Must(e.Operator, billing.BindAccount, &pb.BindAccountRequest{Project: physics, Account: "p1", Cluster: "gpu"})
	if _, err := fsmtest.Do(e.Operator, billing.EnforceProject, enforce); !errors.Is(err, fault.Invalid) {
		t.Errorf("two clusters without a connector: got %v, want a refusal", err)
	}
	req.Cluster = "gpu"
	fsmtest.Must(e.Operator, billing.Allow, req)
	e.wantAccounts("p1:enforce")
}

func TestTheSavedSettingsOfACluster(t *testing.T) {
	t.Parallel()
	e := connected(t)
	e.saveAssociations(blockedUser("ada", ""), blockedUser("bob", ""))
	req := &pb.SavedAssociationsRequest{Cluster: "HPC", Limit: 1}
	for _, want := range []string{"ada", "bob"} {
		res := ask(e, e.Operator, billing.SavedAssociations, req)
		wantText(t, "the user", res.Associations[0].User, want)
		req.Cursor = res.Cursor
	}
	if _, err := fsmtest.Ask(e.Principal("/user/stranger"), billing.SavedAssociations, req); !errors.Is(err, fault.Denied) {
		t.Errorf("a stranger: got %v, want a denial", err)
	}
	req.Cluster = "gpu"
	if got := ask(e, e.Operator, billing.SavedAssociations, req).Associations; len(got) > 0 {
		t.Errorf("another cluster: got %v, want nothing", got)
	}
}

func TestOnlyAnAdministratorBindsAnAccount(t *testing.T) {
	t.Parallel()
	e := connected(t)
	bind := &pb.BindAccountRequest{Project: physics, Account: "condo"}
	if _, err := fsmtest.Do(e.cloud, billing.BindAccount, bind); !errors.Is(err, fault.Denied) {
		t.Errorf("the connector's principal: got %v, want a denial", err)
	}
	fsmtest.Must(e.Operator, billing.BindAccount, bind)
	e.project("/project/other")
	bind.Project = "/project/other"
	if _, err := fsmtest.Do(e.Operator, billing.BindAccount, bind); !errors.Is(err, fault.Conflict) {
		t.Errorf("a second project: got %v, want a conflict", err)
	}
	fsmtest.Must(e.Operator, billing.BindAccount, &pb.BindAccountRequest{Project: physics})
	fsmtest.Must(e.Operator, billing.BindAccount, bind)

	fsmtest.Must(e.Operator, project.Remove, &pb.RemoveProjectRequest{Path: "/project/other"})
	e.project("/project/other")
	if got := e.inRoster("/project/other").Binding; got != nil {
		t.Errorf("a new project of the same name has the binding %v", got)
	}
}

func TestTheRosterSaysWhoMayUseACluster(t *testing.T) {
	t.Parallel()
	e := connected(t)
	const other = "/project/other"
	e.project(other)
	if p := e.inRoster(other); p.FundedElsewhere || p.Barred != "" {
		t.Errorf("a project without funds: got %v, want it admitted", p)
	}
	fsmtest.Must(e.Operator, claim.PutResource, &pb.PutResourceRequest{Path: "/resource/gpu"})
	e.account("/account/other", "10")
	fsmtest.Must(e.Operator, project.SetPayer, &pb.SetPayerRequest{Project: other, Accounts: []string{"/account/other"}, Resources: []string{"/resource/gpu"}})
	fsmtest.Must(e.Operator, project.SetLevels, &pb.SetLevelsRequest{Path: physics, Levels: "high/low/low"})
	if !e.inRoster(other).FundedElsewhere || e.inRoster(physics).FundedElsewhere {
		t.Error("only the project whose payer is for another resource should be funded elsewhere")
	}
	if e.inRoster(physics).Barred == "" {
		t.Error("a project that requires levels may use a resource that is not certified")
	}
}

func TestEnforcingReportsTheModeOfTheConnector(t *testing.T) {
	t.Parallel()
	e := withCluster(funded(t))
	enforce := &pb.EnforceProjectRequest{Project: physics, Cluster: "hpc", MembersOnly: true}
	wantText(t, "without a connector", fsmtest.Must(e.Operator, billing.EnforceProject, enforce).ConnectorMode, "none")
	wantText(t, "the project's mode", e.inRoster(physics).Binding.GetMode(), "members")
	req := allowRequest()
	req.Cluster = "hpc"
	for _, req.Mode = range []string{"enforce", "observe", "", "members"} { // an older connector sends none
		fsmtest.Must(e.Operator, billing.Allow, req)
		wantText(t, "the connector's mode", fsmtest.Must(e.Operator, billing.EnforceProject, enforce).ConnectorMode, req.Mode)
	}
	req.Mode = "watch"
	if _, err := fsmtest.Do(e.Operator, billing.Allow, req); !errors.Is(err, fault.Invalid) {
		t.Errorf("an unknown mode: got %v, want a refusal", err)
	}
	enforce.Off = true
	if _, err := fsmtest.Do(e.Operator, billing.EnforceProject, enforce); !errors.Is(err, fault.Invalid) {
		t.Errorf("two modes at once: got %v, want a refusal", err)
	}
}

func TestTheAccountsOfAllClusters(t *testing.T) {
	t.Parallel()
	e := connected(t)
	e.project("/project/zoo")
	req := allowRequest()
	req.Aliases = []*pb.ProjectAliases{{Project: physics, Names: []string{"new", "old"}}}
	fsmtest.Must(e.Operator, billing.Allow, req)
	fsmtest.Must(e.Operator, billing.BindAccount, &pb.BindAccountRequest{Project: physics, Account: "p1", Cluster: "gpu"})
	fsmtest.Must(e.Operator, billing.BindAccount, &pb.BindAccountRequest{Project: "/project/zoo", Account: "z1"})
	list := func(c *fsmtest.Client) string {
		var rows []string
		for req := (&pb.SchedulerAccountsRequest{Cluster: "*", Limit: 1}); ; {
			res, err := fsmtest.Ask(c, slurm.SchedulerAccounts, req)
			if err != nil {
				t.Fatal(err)
			}
			for _, a := range res.Accounts {
				rows = append(rows, fmt.Sprint(a.Cluster, ":", a.Account, a.FormerAccounts))
			}
			if res.Cursor == "" {
				return strings.Join(rows, " ")
			}
			req.Cursor = res.Cursor
		}
	}
	wantText(t, "the operator's list", list(e.Operator), "gpu:p1[] hpc:new[old] hpc:z1[]")
	wantText(t, "a stranger's list", list(e.cloud), "")
	e.join("/project/zoo", "/workload/cloud")
	wantText(t, "a member's list", list(e.cloud), "hpc:z1[]")
}

//go:build !quick

package slurm

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"acquired/cmd/acquired/importer/portal"
	"acquired/cmd/acquired/slurm/connector"
	pb "acquired/proto/acquired/v1"
)

func opticsWith(users ...string) connector.Account {
	return connector.Account{Name: "optics", Parent: "root", Users: users, Balance: -1}
}

func (m accessMove) planProjects(rows string) *portal.Plan {
	config := portal.Config{Projects: portal.File{Name: "projects", Text: "project,pi,status\n" + rows}, Update: true}
	plan, err := portal.NewPlan(m.Context(), m.centre.Operator(), config)
	m.check(err)
	return plan
}

func (m accessMove) managerOf(project string) string {
	described, err := m.centre.Operator().Project.Describe(m.Context(), &pb.DescribeProjectRequest{Path: project})
	m.check(err)
	return described.Manager
}

func TestImportLeavesRemovedMembersOut(t *testing.T) {
	m := startAccessMove(t)
	projects := m.centre.Operator().Project
	m.centre.Make("/user/cy", "/user/di")
	m.importSlurm(opticsWith("ada", "bo"))
	_, err := projects.AddMember(t.Context(), &pb.AddMemberRequest{Project: "/project/optics", Principal: "/user/cy"})
	m.check(err)
	for _, user := range []string{"/user/bo", "/user/cy"} {
		_, err := projects.RemoveMember(t.Context(), &pb.RemoveMemberRequest{Project: "/project/optics", Principal: user})
		m.check(err)
	}
	// A directory that is connected later has its own user for bo.
	m.centre.Make("/user/uni/bo")
	m.setUnixName("/user/uni/bo", "bo")
	m.importSlurm(opticsWith("ada", "bo", "cy", "di", "ed"))
	m.wantEqual("access", m.access("test"), map[string]bool{"ada optics": true, "di optics": true, "ed optics": true})
}

func TestImportersWelcomeNobody(t *testing.T) {
	m := startAccessMove(t)
	// The receiver fails, so that all messages stay listed.
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }))
	defer receiver.Close()
	c := m.centre.Operator()
	_, err := c.Notify.PutWebhook(t.Context(), &pb.PutWebhookRequest{Name: "all", Url: receiver.URL, Events: []string{"member.added"}})
	m.check(err)
	m.centre.Make("/user/pi", "/user/late")
	account := opticsWith("ada")
	account.Coordinators = []string{"bo", "cy"}
	m.importSlurm(account)
	m.importSlurm(opticsWith("ada", "di"))
	m.check(m.planProjects("optics,pi,Active").Apply(t.Context()))
	_, err = c.Project.AddMember(t.Context(), &pb.AddMemberRequest{Project: "/project/optics", Principal: "/user/late"})
	m.check(err)
	pending, err := c.Notify.Messages(t.Context(), &pb.NotificationsRequest{Name: "all"})
	m.check(err)
	m.wantEqual("welcomes, with one member added by hand", len(pending.Messages), 1)
}

func TestImportersAgreeOnNamesakes(t *testing.T) {
	m := startAccessMove(t)
	m.centre.Make("/user/uni/ada", "/user/lab/ada", "/user/uni-guests/bo")
	im := m.newImporter()
	m.check(im.importAccounts(t.Context(), "test", []connector.Account{opticsWith("ada", "bo")}))
	m.wantEqual("access", m.access("test"), map[string]bool{})
	for _, problem := range []string{im.Accounts[0].Problem, m.planProjects("optics,ada,Active").Rows[0].Detail} {
		if !strings.Contains(problem, "/user/lab/ada or /user/uni/ada") || !strings.Contains(problem, "set-unix-name") {
			t.Errorf("got %q, want both paths and the remedy", problem)
		}
	}
	m.setUnixName("/user/uni/ada", "ada")
	m.importSlurm(opticsWith("ada"))
	m.check(m.planProjects("optics,ada,Active").Apply(t.Context()))
	m.wantEqual("the manager", m.managerOf("/project/optics"), "/user/uni/ada")
}

func TestImportersAgreeOnProjects(t *testing.T) {
	m := startAccessMove(t)
	m.centre.Make("/user/ada", "/user/bo")
	m.check(m.planProjects("Science,ada,\nScience/lab,ada,\noptics,bo,").Apply(t.Context()))
	m.wantEqual("changes for other spellings", m.planProjects("science,ada,Active\nscience.lab,ada,Active").Count("change"), 0)
	_, err := m.centre.Operator().Project.AddMember(t.Context(), &pb.AddMemberRequest{Project: "/project/optics", Principal: "/user/ada"})
	m.check(err)
	im := m.importSlurm(
		connector.Account{Name: "science", Parent: "root", Balance: -1},
		connector.Account{Name: "science.lab", Parent: "root", Users: []string{"ada"}, Balance: -1},
		connector.Account{Name: "optics", Parent: "science", Users: []string{"ada"}, Balance: -1},
	)
	for i, want := range []string{"/project/Science", "/project/Science/lab", "/project/Science/optics"} {
		m.wantEqual("the project", im.Accounts[i].Project, want)
	}
	m.check(m.planProjects("optics,ada,Active").Apply(t.Context()))
	m.wantEqual("the manager of the account's project", m.managerOf("/project/Science/optics"), "/user/ada")
	m.wantEqual("the manager of its namesake", m.managerOf("/project/optics"), "/user/bo")
}

func TestImportLeavesDeletedUsersOut(t *testing.T) {
	m := startAccessMove(t)
	m.centre.Make("/user/uni/robert")
	m.setUnixName("/user/uni/robert", "bo")
	m.importSlurm(opticsWith("ada", "bo"))
	removal := &pb.Change{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: "/user/uni/robert"}}}
	if _, err := m.newImporter().client.Acl.Change(t.Context(), &pb.ChangeRequest{Changes: []*pb.Change{removal}}); err != nil {
		t.Fatal(err)
	}
	m.importSlurm(opticsWith("ada", "bo"))
	m.wantEqual("access", m.access("test"), map[string]bool{"ada optics": true})
}

func TestImportKeepsTheNamesakeWhoIsAMember(t *testing.T) {
	m := startAccessMove(t)
	m.importSlurm(opticsWith("ada"))
	m.centre.Make("/user/uni/ada")
	m.wantEqual("added members", m.importSlurm(opticsWith("ada")).Accounts[0].AddedMembers, 0)
}

func TestImportersTakeExportedLoginsAsUnixNames(t *testing.T) {
	m := startAccessMove(t)
	m.centre.Make("/user/uni/jsmith", "/user/uni-guests/bo")
	m.setUnixName("/user/uni/jsmith", "js2")
	m.wantEqual("errors", m.planProjects("optics,jsmith,Active\ntides,bo,Active").Count("error"), 2)
	m.wantEqual("changes without a status", m.planProjects("optics,jsmith,").Count("change"), 1)
	m.wantEqual("changes by Unix name", m.planProjects("optics,js2,Active").Count("change"), 1)
}

//go:build !quick

package slurm

import (
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"acquired/cmd/acquired/importer/imported"
	"acquired/cmd/acquired/importer/portal"
	"acquired/cmd/acquired/slurm/connector"
	pb "acquired/proto/acquired/v1"
)

// rosterDetails returns what the connector of a cluster learns of each "USER PROJECT".
func (m accessMove) rosterDetails(cluster string) map[string]*pb.RosterMember {
	req := &pb.RosterRequest{Resource: "/resource/hpc", Plan: defaultPlan, Measure: connector.Measure, Cluster: cluster}
	roster, err := m.centre.Operator().Usage.Roster(m.Context(), req)
	m.check(err)
	details := make(map[string]*pb.RosterMember)
	for _, p := range roster.Projects {
		for _, member := range p.Details {
			details[path.Base(member.Principal)+" "+path.Base(p.Path)] = member
		}
	}
	return details
}

func TestAnImportGivesAccessToItsOwnClusterOnly(t *testing.T) {
	m := startAccessMove(t)
	m.importSlurm(opticsWith("ada"))
	remote := connector.Account{Name: "remote", Parent: "root", Users: []string{"cy"}, Balance: -1}
	m.check(m.newImporter().importAccounts(m.Context(), "annex", []connector.Account{opticsWith("ada", "bo"), remote}))
	_, err := m.centre.Operator().Project.Create(m.Context(), &pb.CreateProjectRequest{Path: "/project/optics/thesis", Manager: "/user/bo"})
	m.check(err)
	here, there := m.rosterDetails("test"), m.rosterDetails("annex")
	for _, member := range []string{"ada optics", "bo optics", "bo thesis", "cy remote"} {
		m.wantEqual(member+" is added to the first cluster", here[member].GetNotAddedBy() == "", member == "ada optics")
		m.wantEqual("the restriction of "+member+" on the second", there[member].GetNotAddedBy(), "")
	}
}

func (m accessMove) importCluster(cluster string, dryRun bool, users ...string) *importer {
	m.Helper()
	im := m.newImporter()
	im.DryRun, im.associations = dryRun, associationIDs(opticsWith(users...))
	m.check(im.importAccounts(m.Context(), cluster, []connector.Account{opticsWith(users...)}))
	m.wantEqual("the problem", im.Accounts[0].Problem, "")
	return im
}

// addedTo returns the people of optics whom the connector of a cluster would add.
func (m accessMove) addedTo(cluster string, people ...string) string {
	details := m.rosterDetails(cluster)
	added := slices.DeleteFunc(people, func(name string) bool { return details[name+" optics"].GetNotAddedBy() != "" })
	return strings.Join(added, " ")
}

func TestAFurtherClusterAdmitsOnlyItsOwnUsers(t *testing.T) {
	m := startAccessMove(t)
	m.importSlurm(opticsWith("ada", "bo"))
	for _, dryRun := range []bool{true, false} {
		im := m.importCluster("annex", dryRun, "ada", "cy")
		var output strings.Builder
		im.Table(&output)
		m.wantEqual("bo is named", strings.Contains(output.String(), "/project/optics off the cluster annex: /user/bo\n"), true)
		m.wantEqual("changes of access", len(im.Access), 0)
	}
	m.centre.Make("/user/di")
	_, err := m.centre.Operator().Project.AddMember(m.Context(), &pb.AddMemberRequest{Project: "/project/optics", Principal: "/user/di"})
	m.check(err)
	for cluster, users := range map[string][]string{"test": {"ada", "bo"}, "annex": {"ada", "cy"}} {
		im := m.importCluster(cluster, false, users...)
		m.wantEqual("changes of access to "+cluster, im.Access, []imported.AccessChange{{User: "di", Gains: []string{"/project/optics"}}})
	}
	m.wantEqual("the first cluster", m.addedTo("test", "ada", "bo", "cy", "di"), "ada bo di")
	m.wantEqual("the second cluster", m.addedTo("annex", "ada", "bo", "cy", "di"), "ada cy di")

	m.wantEqual("newly kept off a third cluster", m.importCluster("third", false, "ada").Accounts[0].KeptOff, []string{"/user/di"})
	m.wantEqual("the third cluster", m.addedTo("third", "ada", "bo", "cy", "di"), "ada")
	m.wantEqual("the first cluster's own user", m.addedTo("test", "bo", "cy"), "bo")
	m.wantEqual("the second cluster's own user", m.addedTo("annex", "bo", "cy"), "cy")

	node, err := m.centre.Operator().Acl.Describe(m.Context(), &pb.DescribeRequest{Path: "/project/optics"})
	m.check(err)
	isProjectWide := func(a *pb.Annotation) bool { return a.Tag == imported.OnlyTag && a.GetText() == "test *" }
	m.wantEqual("the first import's annotation is unchanged", slices.ContainsFunc(node.Annotations, isProjectWide), true)
}

func TestAnAccountThatWasBoundFirstAdmitsOnlyItsOwnUsers(t *testing.T) {
	m := startAccessMove(t)
	m.importSlurm(opticsWith("ada", "bo"))
	_, err := m.centre.Operator().Usage.BindAccount(m.Context(), &pb.BindAccountRequest{Project: "/project/optics", Account: "optics", Cluster: "annex"})
	m.check(err)
	m.importCluster("annex", false, "ada")
	m.wantEqual("the first cluster", m.addedTo("test", "ada", "bo"), "ada bo")
	m.wantEqual("the second cluster", m.addedTo("annex", "ada", "bo"), "ada")
}

func TestAFurtherClusterLeavesAPortalsMembersAlone(t *testing.T) {
	m := startAccessMove(t)
	m.importSlurm(opticsWith("ada", "bo"))
	members := portal.File{Name: "members", Text: "project,user\noptics,ada\noptics,bo\n"}
	plan, err := portal.NewPlan(m.Context(), m.centre.Operator(), portal.Config{Members: members, Update: true})
	m.check(err)
	m.check(plan.Apply(m.Context()))
	m.importCluster("annex", false, "ada")
	m.wantEqual("the second cluster", m.addedTo("annex", "ada", "bo"), "ada bo")
}

func TestAPortalCanStillAdmitAMemberWhomItKeptOff(t *testing.T) {
	m := startAccessMove(t)
	m.importSlurm(opticsWith("ada", "bo"))
	noJobs := imported.Lists{"annex": {"/user/bo"}}
	m.check(noJobs.Store(m.Context(), m.centre.Operator(), "/project/optics", imported.NoJobsTag))
	m.importCluster("annex", false, "ada")
	m.check(imported.Lists{}.Store(m.Context(), m.centre.Operator(), "/project/optics", imported.NoJobsTag))
	m.wantEqual("the second cluster", m.addedTo("annex", "ada", "bo"), "ada bo")
}

func TestAnAwardWithoutAnAmountKeepsItsEnd(t *testing.T) {
	m := startAccessMove(t)
	m.importSlurm(opticsWith("ada"))
	for _, days := range []int{30, 400} {
		last := time.Now().UTC().Truncate(24*time.Hour).AddDate(0, 0, days)
		text := "project,resource,status,amount,end\noptics,hpc,Active,," + last.Format(time.DateOnly) + "\n"
		plan, err := portal.NewPlan(m.Context(), m.centre.Operator(), portal.Config{Allocations: portal.File{Name: "awards", Text: text}, Update: true})
		m.check(err)
		m.check(plan.Apply(m.Context()))
		m.wantEqual("the end", m.rosterDetails("test")["ada optics"].GetEndUnixNanos(), last.AddDate(0, 0, 1).UnixNano())
	}
}

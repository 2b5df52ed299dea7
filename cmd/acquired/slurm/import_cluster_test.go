//go:build !quick

package slurm

import (
	"path"
	"testing"
	"time"

	"acquired/cmd/acquired/internal/connector"
	"acquired/cmd/acquired/internal/portal"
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

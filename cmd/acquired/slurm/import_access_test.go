//go:build !quick

package slurm

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"acquired/cmd/acquired/internal/connector"
	"acquired/cmd/acquired/internal/imported"
	"acquired/cmd/acquired/internal/portal"
	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

// These are the rows of testdata/coldfront.sql.
var (
	coldFrontUsers     = []string{"ada", "bo", "cy", "di", "ed"}
	coldFrontResources = []string{"HPC", "debug", "Scratch", "Tape"}
	coldFrontStatuses  = []string{
		"Active", "Renewal Requested", "Approved", "Denied", "Expired", "New", "Paid", "Payment Declined",
		"Payment Pending", "Payment Requested", "Pending", "Revoked", "Unpaid",
	}
)

// coldFrontAccounts has the project of each Slurm account. A project's PI is the user with its number.
var coldFrontAccounts = map[string]int{"science": 0, "optics": 1, "lasers": 1, "tides": 2}

type coldFrontAllocation struct {
	account, resource, status string
	// users has the status of each.
	users map[string]string
}

// coldFront is a naive model of a fair-share centre. Every user is in every project.
type coldFront struct {
	random      *rand.Rand
	allocations []*coldFrontAllocation
}

func (c *coldFront) pick(choices ...string) string { return choices[c.random.IntN(len(choices))] }

func (c *coldFront) addAllocation(account string) {
	pi := coldFrontUsers[coldFrontAccounts[account]]
	c.allocations = append(c.allocations, &coldFrontAllocation{
		account: account, resource: c.pick("HPC", c.pick(coldFrontResources...)), status: "Active", users: map[string]string{pi: "Active"},
	})
}

func (c *coldFront) change() {
	for _, a := range c.allocations {
		a.status = c.pick(a.status, "Active", c.pick(coldFrontStatuses...), c.pick(coldFrontStatuses...))
		if user := c.pick(coldFrontUsers...); user != coldFrontUsers[coldFrontAccounts[a.account]] {
			a.users[user] = c.pick("Active", "Active", "Active", "Removed", "Error", "PendingEULA")
		}
	}
}

// access returns "USER ACCOUNT" for each association that ColdFront gives Slurm.
func (c *coldFront) access() map[string]bool {
	access := make(map[string]bool)
	for _, a := range c.allocations {
		isActive := a.status == "Active" || a.status == "Renewal Requested"
		isOnCluster := a.resource == "HPC" || a.resource == "debug"
		for user, status := range a.users {
			if isActive && isOnCluster && status == "Active" {
				access[user+" "+a.account] = true
			}
		}
	}
	return access
}

// accounts returns what Slurm has. The coordinator of tides is not in ColdFront.
func (c *coldFront) accounts() []connector.Account {
	accounts := []connector.Account{
		{Name: "science", Parent: "root"}, {Name: "tides", Parent: "root", Coordinators: []string{"clerk"}},
		{Name: "optics", Parent: "science"}, {Name: "lasers", Parent: "science"},
	}
	access := c.access()
	for i := range accounts {
		accounts[i].Balance = -1
		for _, user := range coldFrontUsers {
			if access[user+" "+accounts[i].Name] {
				accounts[i].Users = append(accounts[i].Users, user)
			}
		}
	}
	return accounts
}

func (c *coldFront) inserts() string {
	var sql strings.Builder
	for id, a := range c.allocations {
		fmt.Fprintf(&sql, "INSERT INTO allocation_allocation VALUES (%d, %d, %[1]d, NULL, NULL);\n", id, coldFrontAccounts[a.account])
		fmt.Fprintf(&sql, "INSERT INTO allocation_allocationstatuschoice VALUES (%d, '%s');\n", id, a.status)
		fmt.Fprintf(&sql, "INSERT INTO allocation_allocation_resources VALUES (%d, %d);\n", id, slices.Index(coldFrontResources, a.resource))
		fmt.Fprintf(&sql, "INSERT INTO allocation_allocationattribute VALUES (%d, %[1]d, 1, '%s');\n", id, a.account)
		for user, status := range a.users {
			fmt.Fprintf(&sql, "INSERT INTO allocation_allocationuser SELECT %d, %d, id FROM allocation_allocationuserstatuschoice WHERE name = '%s';\n",
				id, slices.Index(coldFrontUsers, user), status)
		}
	}
	return sql.String()
}

// accessMove runs both importers on a real node.
type accessMove struct {
	*testing.T
	centre *servertest.Centre
}

func startAccessMove(t *testing.T) accessMove {
	m := accessMove{t, servertest.StartCentre(t)}
	s := setup{
		Resource: "/resource/hpc", Plan: defaultPlan, Asset: "SU", Price: "1", CoreWeight: 1,
		Pool: path.Join(poolDirectory, "hpc"), Revenue: "/account/centre/revenue/hpc",
	}
	m.check(s.create(t.Context(), m.centre.Operator()))
	return m
}

func (m accessMove) check(err error) {
	m.Helper()
	if err != nil {
		m.Fatal(err)
	}
}

func (m accessMove) wantEqual(what string, got, want any) {
	m.Helper()
	if diff := gocmp.Diff(want, got); diff != "" {
		m.Fatalf("%s, -want +got:\n%s", what, diff)
	}
}

func (m accessMove) setUnixName(principal, name string) {
	_, err := m.centre.Operator().Identity.SetUnixName(m.Context(), &pb.SetUnixNameRequest{Principal: principal, Name: name})
	m.check(err)
}

func (m accessMove) export(source *coldFront, name string) portal.File {
	file := path.Join("../../../docs/examples", "coldfront-"+name+".sql")
	query := exec.CommandContext(m.Context(), "sqlite3", "-bail", "-csv", "-header")
	query.Stdin = strings.NewReader(".read testdata/coldfront.sql\n" + source.inserts() + ".read " + file + "\n")
	text, err := query.CombinedOutput()
	if err != nil {
		m.Fatalf("%v: %s", err, text)
	}
	return portal.File{Name: name, Text: string(text)}
}

// importPortal also checks that the preview names exactly the access that changes.
func (m accessMove) importPortal(source *coldFront, update bool) *portal.Plan {
	plan, err := portal.NewPlan(m.Context(), m.centre.Operator(), portal.Config{
		Projects: m.export(source, "projects"), Members: m.export(source, "members"), Allocations: m.export(source, "allocations"), Update: update,
	})
	m.check(err)
	if plan.Count("error") > 0 {
		m.Fatalf("got errors: %v", plan.Rows)
	}
	before := m.access()
	m.check(plan.Apply(m.Context()))
	m.wantPreview(plan.Access, before)
	return plan
}

func (m accessMove) newImporter() *importer {
	im := newImporter()
	im.client, im.warnings = m.centre.Operator(), io.Discard
	im.into, im.users, im.manager, im.top = "/project", "/user", portal.PlaceholderManager, defaultTop
	return im
}

func (m accessMove) importSlurm(accounts ...connector.Account) *importer {
	m.Helper()
	im := m.newImporter()
	m.check(im.importAccounts(m.Context(), "test", accounts))
	for _, a := range im.Accounts {
		m.wantEqual("the problem of "+a.Account, a.Problem, "")
	}
	return im
}

// access is coldFront.access for the roster that the connector reads. No account may have two projects.
func (m accessMove) access() map[string]bool {
	req := &pb.RosterRequest{Resource: "/resource/hpc", Plan: defaultPlan, Measure: connector.Measure, Cluster: "test"}
	roster, err := m.centre.Operator().Usage.Roster(m.Context(), req)
	m.check(err)
	access, projects := make(map[string]bool), make(map[string]string)
	for _, p := range roster.Projects {
		account := path.Base(p.Path)
		m.wantEqual("the namesake of "+p.Path, projects[account], "")
		projects[account] = p.Path
		for _, member := range p.Members {
			if member != portal.PlaceholderManager {
				access[path.Base(member)+" "+account] = true
			}
		}
	}
	return access
}

// wantPreview checks that the changes lead from the earlier access to the present one.
func (m accessMove) wantPreview(changes []imported.AccessChange, access map[string]bool) {
	m.Helper()
	for _, change := range changes {
		key := func(project string) string { return change.User + " " + path.Base(project) }
		for _, project := range change.Gains {
			m.wantEqual("the earlier access of "+key(project), access[key(project)], false)
			access[key(project)] = true
		}
		for _, project := range change.Loses {
			m.wantEqual("the earlier access of "+key(project), access[key(project)], true)
			delete(access, key(project))
		}
	}
	m.wantEqual("the previewed access", access, m.access())
}

func (m accessMove) run(source *coldFront, slurmFirst bool) {
	for _, account := range slices.Sorted(maps.Keys(coldFrontAccounts)) {
		source.addAllocation(account)
		source.addAllocation(account)
	}
	source.change()
	if !slurmFirst {
		m.importPortal(source, false)
	}
	for range 6 {
		stale := source.accounts()
		m.wantPreview(m.importSlurm(stale...).Access, source.access())
		source.change()
		if source.random.IntN(3) == 0 {
			m.importPortal(source, false)
		}
		m.importPortal(source, true)
		m.wantEqual("access", m.access(), source.access())
		m.importSlurm(stale...)
		m.wantEqual("access after slurm import", m.access(), source.access())
	}
	m.wantEqual("changes from the same export", m.importPortal(source, true).Count("change"), 0)
}

func TestAccessFollowsColdFront(t *testing.T) {
	if _, err := exec.LookPath("sqlite3"); err != nil || testing.Short() {
		t.Skip("it runs sqlite3")
	}
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("ACQUIRED_SEED"), "1"), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	for history := range uint64(8) {
		slurmFirst, hasUnixNames := history&1 == 0, history&2 == 0
		t.Run(fmt.Sprint(history), func(t *testing.T) {
			m := startAccessMove(t)
			for _, user := range coldFrontUsers {
				m.centre.Make("/user/uni/" + user)
				if hasUnixNames {
					m.setUnixName("/user/uni/"+user, user)
				}
			}
			m.run(&coldFront{random: rand.New(rand.NewPCG(seed, history))}, slurmFirst)
		})
	}
}

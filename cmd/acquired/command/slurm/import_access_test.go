//go:build !quick

package slurm

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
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

	"acquired/cmd/acquired/importer/imported"
	"acquired/cmd/acquired/importer/portal"
	"acquired/cmd/acquired/slurm/connector"
	"acquired/jepsen/programtest"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

// These are the rows of testdata/coldfront.sql.
var (
	coldFrontUsers     = []string{"ada", "bo", "cy", "di", "ed"}
	coldFrontResources = []string{"HPC", "debug", "Scratch", "Tape", "GPU", "Cloud"}
	coldFrontClusters  = map[string]string{"HPC": "test", "debug": "test", "GPU": "second"}
	coldFrontStatuses  = []string{
		"Active", "Renewal Requested", "Approved", "Denied", "Expired", "New", "Paid", "Payment Declined",
		"Payment Pending", "Payment Requested", "Pending", "Revoked", "Unpaid",
	}
)

// coldFrontAccounts has the project of each Slurm account. A project's PI is the user with its number.
var coldFrontAccounts = map[string]int{"science": 0, "optics": 1, "lasers": 1, "tides": 2, "": 3}

type coldFrontAllocation struct {
	account, resource, status string
	hours, used               int
	// users has the status of each.
	users map[string]string
}

// coldFront is a naive model of a centre with two Slurm clusters, storage and a cloud. Every user is in every project.
type coldFront struct {
	random      *rand.Rand
	allocations []*coldFrontAllocation
	// locked is a user who is not active, and archived the PI of an archived project. Both may be empty.
	locked, archived string
}

func (c *coldFront) pick(choices ...string) string { return choices[c.random.IntN(len(choices))] }

func (a *coldFrontAllocation) pi() string { return coldFrontUsers[coldFrontAccounts[a.account]] }

// project returns the name that the manual promises.
func (a *coldFrontAllocation) project(id int) string {
	lab := fmt.Sprint("coldfront-", coldFrontAccounts[a.account])
	if coldFrontClusters[a.resource] == "" {
		return fmt.Sprint(lab, "-", id)
	}
	return cmp.Or(a.account, lab)
}

func (c *coldFront) addAllocation(account, resource string) {
	a := &coldFrontAllocation{account: account, resource: resource, status: "Active"}
	a.users = map[string]string{a.pi(): "Active"}
	if resource != "Scratch" && resource != "Tape" {
		a.hours = 1000 * c.random.IntN(3)
	}
	c.allocations = append(c.allocations, a)
}

func (c *coldFront) change() {
	c.locked = c.pick("", c.pick(coldFrontUsers...))
	c.archived = c.pick("", c.pick(coldFrontUsers...))
	for _, a := range c.allocations {
		a.status = c.pick(a.status, "Active", c.pick(coldFrontStatuses...), c.pick(coldFrontStatuses...))
		a.users[c.pick(coldFrontUsers...)] = c.pick("Active", "Active", "Active", "Removed", "Error", "PendingEULA")
		a.used += c.random.IntN(100)
	}
}

// access returns "USER PROJECT" for each user of a Slurm cluster or, for "", of storage and the cloud.
func (c *coldFront) access(cluster string) map[string]bool {
	access := make(map[string]bool)
	for id, a := range c.allocations {
		isActive := (a.status == "Active" || a.status == "Renewal Requested") && a.pi() != c.archived
		for user, status := range a.users {
			if isActive && coldFrontClusters[a.resource] == cluster && status == "Active" && user != c.locked {
				access[user+" "+a.project(id)] = true
			}
		}
	}
	return access
}

func (c *coldFront) balances() map[string]int {
	left := make(map[string]int)
	for id, a := range c.allocations {
		isAwarded := slices.Contains([]string{"Active", "Renewal Requested", "Approved", "Paid"}, a.status)
		if isAwarded && a.hours > 0 && a.pi() != c.archived {
			left[a.project(id)] += a.hours - a.used
		}
	}
	return left
}

// accounts returns what Slurm has. The coordinator of tides is not in ColdFront.
func (c *coldFront) accounts() []connector.Account {
	accounts := []connector.Account{
		{Name: "science", Parent: "root"}, {Name: "tides", Parent: "root", Coordinators: []string{"clerk"}},
		{Name: "optics", Parent: "science"}, {Name: "lasers", Parent: "science"}, {Name: "coldfront-3", Parent: "root"},
	}
	access := c.access("test")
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
	fmt.Fprintf(&sql, "UPDATE auth_user SET is_active = false WHERE username = '%s';\n", c.locked)
	fmt.Fprintf(&sql, "UPDATE project_project SET status_id = 2 WHERE id = %d;\n", slices.Index(coldFrontUsers, c.archived))
	for id, a := range c.allocations {
		fmt.Fprintf(&sql, "INSERT INTO allocation_allocation VALUES (%d, %d, %[1]d, '2020-01-01', '2099-12-31');\n", id, coldFrontAccounts[a.account])
		fmt.Fprintf(&sql, "INSERT INTO allocation_allocationstatuschoice VALUES (%d, '%s');\n", id, a.status)
		fmt.Fprintf(&sql, "INSERT INTO allocation_allocation_resources VALUES (%d, %d);\n", id, slices.Index(coldFrontResources, a.resource))
		fmt.Fprintf(&sql, "INSERT INTO allocation_allocationattribute VALUES (%d, %[1]d, 1, '%s');\n", id, a.account)
		if a.hours > 0 {
			fmt.Fprintf(&sql, "INSERT INTO allocation_allocationattribute VALUES (100 + %d, %[1]d, 2, '%d');\n", id, a.hours)
			fmt.Fprintf(&sql, "INSERT INTO allocation_allocationattributeusage VALUES (100 + %d, %d);\n", id, a.used)
		}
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
	for _, name := range []string{"hpc", "gpu", "cloud"} {
		s := setup{
			Resource: "/resource/" + name, Plan: defaultPlan, Asset: "SU", Price: "1", CoreWeight: 1,
			Pool: path.Join(poolDirectory, name), Revenue: "/account/centre/revenue/" + name,
		}
		m.check(s.create(t.Context(), m.centre.Operator()))
	}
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
	file := path.Join("../../../../docs/examples", "coldfront-"+name+".sql")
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
	// Without --update, an award that replaces another stops the import, and is listed as a difference.
	for _, row := range plan.Rows {
		isListed := slices.ContainsFunc(plan.Differences(), func(d portal.Outcome) bool { return d.Place() == row.Place() })
		if row.Result == "error" && (update || !isListed) {
			m.Fatalf("%s: %s", row.Place(), row.Detail)
		}
	}
	if plan.Count("error") > 0 {
		return m.importPortal(source, true)
	}
	first, second := m.access("test"), m.access("second")
	m.check(plan.Apply(m.Context()))
	m.wantPreview(plan.Access, "test", first)
	m.wantPreview(plan.Access, "second", second)
	return plan
}

func (m accessMove) newImporter() *importer {
	im := newImporter()
	im.client, im.warnings = m.centre.Operator(), io.Discard
	im.into, im.users, im.manager, im.top = "/project", "/user", portal.PlaceholderManager, defaultTop
	return im
}

// associationIDs numbers the associations of the accounts' users, as Slurm does.
func associationIDs(accounts ...connector.Account) connector.AssociationIDs {
	ids := connector.AssociationIDs{}
	for _, a := range accounts {
		for _, user := range a.Users {
			id := crc32.ChecksumIEEE([]byte(a.Name + " " + user))
			ids[[2]string{a.Name, user}] = []string{fmt.Sprint(id)}
		}
	}
	return ids
}

func (m accessMove) importSlurm(accounts ...connector.Account) *importer {
	m.Helper()
	im := m.newImporter()
	im.associations = associationIDs(accounts...)
	m.check(im.importAccounts(m.Context(), "test", accounts))
	for _, a := range im.Accounts {
		m.wantEqual("the problem of "+a.Account, a.Problem, "")
	}
	return im
}

// access is coldFront.access for the roster that the connector reads. No account may have two projects.
func (m accessMove) access(cluster string) map[string]bool {
	req := &pb.RosterRequest{Resource: "/resource/hpc", Plan: defaultPlan, Measure: connector.Measure, Cluster: cluster}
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

// wantSameAs compares the users of both clusters, the Unix groups for other resources, and the balances.
func (m accessMove) wantSameAs(source *coldFront) {
	m.Helper()
	for _, cluster := range []string{"test", "second"} {
		m.wantEqual("access to "+cluster, m.access(cluster), source.access(cluster))
	}
	groups := make(map[string]bool)
	for id, a := range source.allocations {
		if coldFrontClusters[a.resource] != "" {
			continue
		}
		listed, err := m.centre.Operator().Project.Members(m.Context(), &pb.ProjectMembersRequest{Project: "/project/" + a.project(id)})
		if !errors.Is(err, fault.NotFound) {
			m.check(err)
		}
		for _, member := range listed.GetMembers() {
			if member.Principal != portal.PlaceholderManager {
				groups[path.Base(member.Principal)+" "+a.project(id)] = true
			}
		}
	}
	m.wantEqual("access to storage and the cloud", groups, source.access(""))
	listed, err := m.centre.Operator().Allocation.List(m.Context(), &pb.ListAllocationsRequest{Current: true, Limit: 1000})
	m.check(err)
	balances := make(map[string]int)
	for _, a := range listed.Allocations {
		left, err := strconv.Atoi(strings.TrimSuffix(a.Left, ".00"))
		m.check(err)
		balances[path.Base(a.Project)] += left
	}
	m.wantEqual("balances", balances, source.balances())
}

// wantPreview checks that the changes lead from the earlier access to the present one.
func (m accessMove) wantPreview(changes []imported.AccessChange, cluster string, access map[string]bool) {
	m.Helper()
	for _, change := range changes {
		for _, through := range slices.Concat(change.Gains, change.Loses) {
			project, on, _ := strings.Cut(through, " on ")
			if on == "" || on == cluster {
				key := change.User + " " + path.Base(project)
				m.wantEqual("the earlier access of "+key, access[key], slices.Contains(change.Loses, through))
				access[key] = !access[key]
			}
		}
	}
	maps.DeleteFunc(access, func(_ string, has bool) bool { return !has })
	m.wantEqual("the previewed access", access, m.access(cluster))
}

func (m accessMove) run(source *coldFront, slurmFirst bool) {
	for _, account := range slices.Sorted(maps.Keys(coldFrontAccounts)) {
		source.addAllocation(account, source.pick("HPC", source.pick(coldFrontResources...)))
		source.addAllocation(account, source.pick(coldFrontResources...))
	}
	source.addAllocation("optics", "HPC")
	source.addAllocation("optics", "GPU")
	source.change()
	if !slurmFirst {
		m.importPortal(source, false)
		m.wantSameAs(source)
	}
	for range 6 {
		stale := source.accounts()
		m.wantPreview(m.importSlurm(stale...).Access, "test", source.access("test"))
		source.change()
		if source.random.IntN(3) == 0 {
			m.importPortal(source, false)
		}
		m.importPortal(source, true)
		m.wantSameAs(source)
		m.importSlurm(stale...)
		m.wantSameAs(source)
	}
	m.wantEqual("changes from the same export", m.importPortal(source, true).Count("change"), 0)
}

func TestAccessFollowsColdFront(t *testing.T) {
	programtest.Need(t, "sqlite3")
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

func TestColdFrontQueriesShareTheirRules(t *testing.T) {
	clauses := make(map[string]bool)
	for _, name := range []string{"projects", "members", "allocations"} {
		query, err := os.ReadFile(path.Join("../../../../docs/examples", "coldfront-"+name+".sql"))
		if err != nil {
			t.Fatal(err)
		}
		_, clause, _ := strings.Cut(string(query), "\nWITH ")
		clause, _, _ = strings.Cut(clause, "\nSELECT")
		clauses[clause] = true
	}
	if len(clauses) != 1 {
		t.Errorf("got %d different WITH clauses, want 1", len(clauses))
	}
}

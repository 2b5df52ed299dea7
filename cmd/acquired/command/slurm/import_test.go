//go:build !quick

package slurm

import (
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"strconv"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"acquired/client"
	"acquired/cmd/acquired/importer/award"
	"acquired/cmd/acquired/importer/portal"
	"acquired/cmd/acquired/slurm/connector"
	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

var (
	portalUsers     = []string{"u0", "u1", "u2", "u3"}
	portalResources = []string{"hpc", "gpu"}
	// These are all the statuses of an allocation in ColdFront.
	activeStatuses   = []string{"Active", "Approved", "Paid", "Renewal Requested"}
	inactiveStatuses = []string{
		"New", "Pending", "Denied", "Expired", "Revoked", "Inactive (Renewed)", "Payment Pending", "Payment Requested", "Payment Declined", "Unpaid",
	}
)

// oldPortal is a naive model of one project in another portal, which copies its members and its
// balance on hpc to Slurm.
type oldPortal struct {
	random           *rand.Rand
	today            time.Time
	project, manager string
	// roles has "User" or "Manager" for each member, and "" for a former one.
	roles  map[string]string
	awards []*oldAward
	status string
	// numbersAwards gives each award a description of its own.
	numbersAwards bool
	runsJobs      bool
	// omitsTime leaves the time of an export empty.
	omitsTime bool
	// running is what a running job on hpc has cost so far. Slurm has counted it, and the portal has not.
	running int
}

type oldAward struct {
	resource, status string
	amount, used     int
	// first and last are days from today.
	first, last int
}

func (a *oldAward) isActive() bool { return slices.Contains(activeStatuses, a.status) && a.last >= 0 }

func (a *oldAward) paysForJobs() bool { return a.isActive() && a.resource == "hpc" && a.first <= 0 }

func (a *oldAward) left() int {
	if !a.isActive() {
		return 0
	}
	return max(0, a.amount-a.used)
}

func (p *oldPortal) pick(choices ...string) string { return choices[p.random.IntN(len(choices))] }

func (p *oldPortal) day(offset int) string {
	return p.today.AddDate(0, 0, offset).Format(time.DateOnly)
}

func (p *oldPortal) addAward() {
	// The last digits keep two rows from being duplicates.
	amount := 1000*(1+p.random.IntN(3)) + len(p.awards)
	p.awards = append(p.awards, &oldAward{resource: p.pick("hpc", "hpc", "gpu"), status: "Active", amount: amount, first: -100, last: 100})
}

func (p *oldPortal) change() {
	a := p.awards[p.random.IntN(len(p.awards))]
	switch p.random.IntN(10) {
	case 0:
		p.addAward()
	case 1, 2:
		a.used = max(0, a.used+p.random.IntN(1500)-300)
	case 3:
		a.amount = a.amount%1000 + 1000*(1+p.random.IntN(5))
	case 4:
		a.status = p.pick(p.pick(activeStatuses...), p.pick(inactiveStatuses...))
	case 5:
		a.first = []int{-200, -100, 110}[p.random.IntN(3)]
		a.last = a.first + 150*(1+p.random.IntN(2))
	case 6:
		a.resource = p.pick(portalResources...)
	case 7:
		p.manager = p.pick(portalUsers...)
	default:
		p.roles[p.pick(portalUsers...)] = p.pick("", "User", "Manager")
	}
	p.roles[p.manager] = "Manager"
}

func (p *oldPortal) export() portal.Config {
	members := "project,user,role,status\n" + p.project + ",graduate,User,Active\n"
	for _, user := range portalUsers {
		status := "Active"
		if p.roles[user] == "" {
			status = "Removed"
		}
		members += fmt.Sprintf("%s,%s,%s,%s\n", p.project, user, p.roles[user], status)
	}
	exported := nextMoment().Format(time.RFC3339Nano)
	if p.omitsTime {
		exported = ""
	}
	awards := "project,resource,status,amount,used,start,end,description,exported\n" + p.project + ",hpc,Expired,5,5,2020-01-01,2020-12-31,,\n"
	for _, i := range p.random.Perm(len(p.awards)) {
		a, text := p.awards[i], ""
		if p.numbersAwards {
			text = fmt.Sprint("Award ", i)
		}
		awards += fmt.Sprintf("%s,%s,%s,%d,%d.001,%s,%s,%s,%s\n", p.project, a.resource, a.status, a.amount, a.used, p.day(a.first), p.day(a.last), text, exported)
	}
	return portal.Config{
		Projects:    portal.File{Name: "projects", Text: "project,pi,status\n" + p.project + "," + p.manager + "," + p.status},
		Members:     portal.File{Name: "members", Text: members},
		Allocations: portal.File{Name: "allocations", Text: awards},
	}
}

func (p *oldPortal) account() connector.Account {
	account := connector.Account{Name: p.project, Parent: "root"}
	for _, user := range portalUsers {
		if _, wasListed := p.roles[user]; wasListed { // Slurm keeps former members
			account.Users = append(account.Users, user)
		}
	}
	left, overdraft := p.balance()
	if p.runsJobs {
		left -= overdraft + p.running
	}
	account.Balance, account.Overdraft = 60*int64(max(0, left)), 60*int64(max(0, -left))
	for _, a := range p.awards {
		if a.paysForJobs() {
			account.Limit += 60 * int64(a.amount)
		}
	}
	account.Uncharged = 3600 * int64(p.running)
	return account
}

// balance returns what the present awards on hpc have left, and by how much others are overdrawn.
func (p *oldPortal) balance() (left, overdraft int) {
	for _, a := range p.awards {
		if a.paysForJobs() {
			left += a.left()
			overdraft += max(0, a.used-a.amount)
		}
	}
	return left, overdraft
}

// facts returns a sorted line for each member and each balance.
func (p *oldPortal) facts() []string {
	facts := []string{"managed by " + p.manager}
	for user, role := range p.roles {
		if role != "" {
			facts = append(facts, user+" "+role)
		}
	}
	for _, a := range p.awards {
		if a.left() > 0 {
			facts = append(facts, fmt.Sprintf("[/resource/%s] %s %s %d.00", a.resource, p.day(a.first), p.day(a.last), a.left()))
		}
	}
	slices.Sort(facts)
	return facts
}

// move imports a portal's project into a real node.
type move struct {
	*testing.T
	client *client.Client
	old    *oldPortal
}

func (m move) check(err error) {
	m.Helper()
	if err != nil {
		m.Fatal(err)
	}
}

func (m move) importPortal(update bool) (changes int) {
	return m.importExport(m.old.export(), update)
}

func (m move) importExport(config portal.Config, update bool) (changes int) {
	config.Update = update
	plan, err := portal.NewPlan(m.Context(), m.client, config)
	m.check(err)
	plan, err = plan.Settled(m.Context(), m.client, config)
	m.check(err)
	m.Logf("project import, update %v:\n%s%v", update, config.Allocations.Text, plan.Rows)
	// An edited award is refused until --update, and listed as a difference.
	for _, row := range plan.Rows {
		isListed := slices.ContainsFunc(plan.Differences(), func(o portal.Outcome) bool { return o.Place() == row.Place() })
		if row.Result == "error" && (update || !isListed) {
			m.Fatalf("%s: %s", row.Place(), row.Detail)
		}
	}
	if plan.Count("error") == 0 {
		m.check(plan.Apply(m.Context()))
	}
	return plan.Count("change") + len(plan.Differences())
}

func (m move) importSlurm(update bool) importedAccount {
	return m.importAccounts(update, m.old.account())
}

// importAccounts returns the result for the first account.
func (m move) importAccounts(update bool, accounts ...connector.Account) importedAccount {
	im := newImporter()
	im.client, im.warnings = m.client, io.Discard
	im.into, im.users, im.manager, im.top = "/project", "/user", portal.PlaceholderManager, defaultTop
	im.grants = balanceGrants{resource: "/resource/hpc", plan: defaultPlan, end: m.old.today.AddDate(0, 0, 70).UnixNano(), update: update}
	m.check(im.grants.checkFlags())
	m.check(im.grants.readPrice(m.Context(), m.client))
	im.grants.setBalances(accounts, nextMoment())
	m.check(im.importAccounts(m.Context(), "test", accounts))
	result := im.Accounts[0]
	m.Logf("slurm import, update %v: %+v", update, result)
	if result.Problem != "" {
		m.Fatal(result.Problem)
	}
	return result
}

// facts is oldPortal.facts for the node. It also returns the present balance on hpc.
func (m move) facts() (facts []string, minutes int64) {
	project := "/project/" + m.old.project
	described, err := m.client.Project.Describe(m.Context(), &pb.DescribeProjectRequest{Path: project})
	m.check(err)
	facts = append(facts, "managed by "+path.Base(described.Manager))
	listed, err := m.client.Project.Members(m.Context(), &pb.ProjectMembersRequest{Project: project})
	m.check(err)
	for _, member := range listed.Members {
		role := "User"
		if slices.Contains(member.Roles, "manager") || slices.Contains(member.Roles, "deputy") {
			role = "Manager"
		}
		facts = append(facts, path.Base(member.Principal)+" "+role)
	}
	allocations, err := award.List(m.Context(), m.client, project)
	m.check(err)
	day := func(nanos int64) string { return time.Unix(0, nanos).UTC().Format(time.DateOnly) }
	for _, a := range allocations {
		left, err := strconv.ParseFloat(a.Left, 64)
		m.check(err)
		if left > 0 {
			facts = append(facts, fmt.Sprintf("%v %s %s %s", a.Resources, day(a.StartUnixNanos), day(a.EndUnixNanos-1), a.Left))
		}
		if a.State == "active" && a.Resources[0] == "/resource/hpc" {
			minutes += int64(60 * left)
		}
	}
	slices.Sort(facts)
	return facts, minutes
}

func (m move) wantBalance() {
	m.Helper()
	if _, got := m.facts(); got != m.old.account().Balance {
		m.Fatalf("got %d minutes on hpc, want %d", got, m.old.account().Balance)
	}
}

// finish imports the last export. After that, neither importer may find anything to do.
func (m move) finish() {
	m.importPortal(true)
	if result := m.importSlurm(m.old.random.IntN(2) == 0); result.Granted+result.Difference != "" {
		m.Fatal("Slurm differs from the last export")
	}
	got, _ := m.facts()
	if diff := gocmp.Diff(m.old.facts(), got); diff != "" {
		m.Fatalf("-portal +cluster:\n%s", diff)
	}
	if changes := m.importPortal(false); changes > 0 {
		m.Fatalf("got %d changes from the same export, want none", changes)
	}
}

func (m move) archiveAndReopen() {
	m.old.status = "Archived"
	m.importPortal(true)
	described, err := m.client.Project.Describe(m.Context(), &pb.DescribeProjectRequest{Path: "/project/" + m.old.project})
	m.check(err)
	if _, minutes := m.facts(); described.ArchivedUnixNanos == 0 || minutes != 0 {
		m.Fatalf("got %v with %d minutes, want it archived with none", described, minutes)
	}
	m.old.status = "Active"
	if m.importPortal(false) == 0 {
		m.Fatal("the import does not report that the project is active again")
	}
	m.finish()
}

func (m move) run() {
	// Following both guides, in either order, grants the balance once.
	if m.old.random.IntN(2) == 0 {
		m.importSlurm(false)
	}
	m.importPortal(false)
	m.importSlurm(false)
	m.wantBalance()
	for range 12 {
		for range 3 {
			m.old.change()
		}
		switch m.old.random.IntN(5) {
		case 0:
			m.importPortal(false)
		case 1:
			if m.importSlurm(false).Difference == "" {
				m.wantBalance()
			}
		case 2:
			m.importSlurm(true)
			m.wantBalance()
		case 3:
			m.finish()
		case 4:
			m.archiveAndReopen()
		}
	}
	m.finish()
}

// startMoves returns the operator of a node with the portal's users and resources.
func startMoves(t *testing.T) *client.Client {
	t.Setenv("SLURM_CONF", os.DevNull) // no host of a cluster
	centre := servertest.StartCentre(t)
	for _, user := range portalUsers {
		centre.Make("/user/" + user)
	}
	for _, name := range portalResources {
		s := setup{
			Resource: "/resource/" + name, Plan: defaultPlan, Asset: "SU", Price: "1", CoreWeight: 1,
			Pool: path.Join(poolDirectory, name), Revenue: "/account/centre/revenue/" + name,
		}
		if err := s.create(t.Context(), centre.Operator()); err != nil {
			t.Fatal(err)
		}
	}
	return centre.Operator()
}

func newOldPortal(seed, history uint64) *oldPortal {
	return &oldPortal{
		random: rand.New(rand.NewPCG(seed, history)), today: time.Now().UTC().Truncate(24 * time.Hour),
		project: fmt.Sprint("p", history), status: "Active", manager: "u0", roles: map[string]string{"u0": "Manager"}, numbersAwards: history%2 == 0,
	}
}

func TestImportsOfAChangingPortal(t *testing.T) {
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("ACQUIRED_SEED"), "1"), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	operator := startMoves(t)
	for history := range uint64(48) {
		old := newOldPortal(seed, history)
		old.addAward()
		old.addAward()
		old.runsJobs = history >= 20
		t.Run(old.project, func(t *testing.T) {
			m := move{t, operator, old}
			switch {
			case history >= 36:
				m.runObservedTrial()
			case old.runsJobs:
				m.runTrial()
			default:
				m.run()
			}
		})
	}
}

//go:build !quick

package slurm

import (
	"cmp"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"acquired/cmd/acquired/importer/award"
	"acquired/cmd/acquired/importer/portal"
	"acquired/cmd/acquired/slurm/connector"
	"acquired/cmd/acquired/slurm/sacct"
	pb "acquired/proto/acquired/v1"
)

// nextMoment waits for the next millisecond, which is the precision of a record, and returns it.
func nextMoment() time.Time {
	next := time.Now().Truncate(time.Millisecond).Add(time.Millisecond)
	<-time.After(time.Until(next))
	return next
}

// recordOf returns the connector's record for a job on hpc. An SU is 3600 seconds.
func recordOf(project string, seconds int, end time.Time) *pb.UsageRecord {
	run := sacct.Run{ID: fmt.Sprint(end.UnixMilli()), Cluster: "test", User: "u0", Start: end, End: end, Elapsed: int64(seconds)}
	run.Billing = 1
	return run.Record("/project/"+project, "/resource/hpc", defaultPlan, nil)
}

func (m move) submit(record *pb.UsageRecord, wantState string) {
	res, err := m.client.Usage.Submit(m.Context(), &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{record}})
	m.check(err)
	if res.Results[0].State != wantState {
		m.Fatalf("got %v, want %s", res.Results[0], wantState)
	}
}

// charge reports a job, which may wait for the hourly settlement.
func (m move) charge(project string, seconds int, end time.Time) {
	m.Logf("a job of %s costs %v", project, float64(seconds)/3600)
	m.submit(recordOf(project, seconds, end), "counted")
	if m.old.random.IntN(2) == 0 {
		m.settle(project)
	}
}

func (m move) settle(project string) {
	_, err := m.client.Usage.Settle(m.Context(), &pb.SettleUsageRequest{Project: "/project/" + project})
	m.check(err)
}

// endJob lets both systems count a job.
func (m move) endJob(a *oldAward, cost int) {
	a.used += cost
	m.charge(m.old.project, 3600*cost, nextMoment())
}

// endRandomJob ends the running job, or a short one. The portal charges it to any of its awards.
func (m move) endRandomJob() (cost int) {
	for _, i := range m.old.random.Perm(len(m.old.awards)) {
		if a := m.old.awards[i]; a.paysForJobs() {
			cost = m.old.running + 1 + m.old.random.IntN(700)
			m.endJob(a, cost)
			m.old.running = 0
			break
		}
	}
	return cost
}

// worth returns what a project has left on hpc, less what it owes.
func (m move) worth(project string) int {
	left, _, due := m.standing(project)
	return left - due
}

// standing returns what the active allocations on hpc have left and have paid, and what the project owes.
func (m move) standing(project string) (left, paid, due int) {
	m.settle(project)
	allocations, err := award.List(m.Context(), m.client, "/project/"+project)
	m.check(err)
	for _, a := range allocations {
		if a.State == "active" && a.Resources[0] == "/resource/hpc" {
			left += m.number(a.Left)
			paid += m.number(a.Used)
		}
	}
	unpaid, err := m.client.Usage.Bills(m.Context(), &pb.UsageBillsRequest{Project: "/project/" + project, Unpaid: true})
	m.check(err)
	for _, bill := range unpaid.Bills {
		due += m.number(bill.Due)
	}
	return left, paid, due
}

func (m move) wantWarning(want string) {
	m.Helper()
	plan, err := portal.NewPlan(m.Context(), m.client, m.old.export())
	m.check(err)
	if !strings.Contains(fmt.Sprint(plan.Warnings), want) {
		m.Fatalf("got the warnings %q, want %q", plan.Warnings, want)
	}
}

func (m move) wantWorth(want int) {
	m.Helper()
	if got := m.worth(m.old.project); got != want {
		m.Fatalf("got %d left less due, want %d", got, want)
	}
}

// free returns the cost of the jobs that will be owed once the project has funds.
func (m move) free() (cost int) {
	listed, err := m.client.Usage.Bills(m.Context(), &pb.UsageBillsRequest{Project: "/project/" + m.old.project})
	m.check(err)
	for _, bill := range listed.Bills {
		if bill.Uncharged {
			cost += m.number(bill.Amount)
		}
	}
	return cost
}

func (m move) number(amount string) int {
	n, err := strconv.ParseFloat(cmp.Or(amount, "0"), 64)
	m.check(err)
	return int(math.Round(n))
}

// wantFigure checks the balance after an import of a figure, since which jobs have cost later.
// An overdraft counts as far as it was charged here, and no import raises a debt.
func (m move) wantFigure(left, overdraft, later int, runImport func()) {
	m.Helper()
	_, _, debt := m.standing(m.old.project)
	debt += m.free()
	runImport()
	debt -= m.free()
	_, paid, due := m.standing(m.old.project)
	overdraft = min(overdraft, max(0, paid+due-later))
	m.wantWorth(max(left-overdraft-later, -debt))
}

// runObservedTrial charges all new usage in both systems, so their balances must be equal, including debts.
func (m move) runObservedTrial() {
	random := m.old.random
	m.old.awards[0].resource, m.old.awards[0].used = "hpc", random.IntN(1000)
	m.importPortal(true)
	for range 12 {
		known := len(m.old.awards)
		switch random.IntN(6) {
		case 0:
			m.old.addAward()
		case 1:
			m.old.awards[random.IntN(len(m.old.awards))].amount += 1000
		}
		for range random.IntN(4) {
			m.endRandomJob()
		}
		// Only the time tells whether a new award was used up before the trial, or by its jobs.
		needsTime := slices.ContainsFunc(m.old.awards[known:], func(a *oldAward) bool { return a.left() == 0 })
		m.old.omitsTime = random.IntN(2) == 0 && !needsTime
		export := m.old.export()
		for range 2 {
			if random.IntN(2) == 0 {
				m.endRandomJob()
			}
			m.importExport(export, true)
			left, overdraft := m.old.balance()
			m.wantWorth(left - overdraft)
		}
	}
}

// runTrial imports from both sources while the connector observes.
func (m move) runTrial() {
	random := m.old.random
	m.createProject()
	for range 12 {
		for range 2 {
			m.old.change()
		}
		for range random.IntN(3) {
			m.endRandomJob()
		}
		m.old.running += random.IntN(2) * random.IntN(300)
		left, overdraft := m.old.balance()
		if random.IntN(3) == 0 {
			m.wantFigure(max(0, left-overdraft), max(0, overdraft-left), 0, func() { m.importSlurm(true) })
			if result := m.importSlurm(false); result.Granted+result.Difference != "" {
				m.Fatal("a repeated import from Slurm finds a difference")
			}
			continue
		}
		export := m.old.export()
		later := 0
		if random.IntN(2) == 0 {
			later = m.endRandomJob()
		}
		if !slices.ContainsFunc(m.old.awards, (*oldAward).paysForJobs) { // the export has no figure, so debts stay
			_, _, overdraft = m.standing(m.old.project)
		}
		m.wantFigure(left, overdraft, later, func() { m.importExport(export, true) })
		if changes := m.importExport(export, false); changes > 0 {
			m.Fatalf("got %d changes from the same export, want none", changes)
		}
	}
}

// createProject imports the account without its balance.
func (m move) createProject() {
	m.importAccounts(false, connector.Account{Name: m.old.project, Parent: "root", Balance: -1})
}

// topUpSlurmBalance imports a file without a time, which includes only the first of two jobs.
func (m move) topUpSlurmBalance(a *oldAward, amount int) {
	m.importSlurm(false)
	m.endJob(a, 64)
	m.old.omitsTime, a.amount = true, amount
	export := m.old.export()
	m.endJob(a, 5)
	for range 2 {
		m.importExport(export, true)
		m.wantWorth(a.amount - a.used)
	}
}

// editDescription changes that of the project's first allocation.
func (m move) editDescription(edit func(old string) string) {
	all, err := award.List(m.Context(), m.client, "/project/"+m.old.project)
	m.check(err)
	_, err = m.client.Allocation.Change(m.Context(), &pb.ChangeAllocationRequest{Allocation: all[0].Id, Description: edit(all[0].Description)})
	m.check(err)
}

// Each trial starts with an award of 100, of which 90 are used.
var trials = []struct {
	name string
	run  func(m move, a *oldAward)
}{
	{"a top-up after an overdraft", func(m move, a *oldAward) {
		m.importPortal(true)
		m.endJob(a, 64)
		m.importPortal(true)
		m.importSlurm(true)
		m.wantWorth(-54)
		for _, a.amount = range []int{120, 500} {
			m.importPortal(true)
			m.wantWorth(a.amount - 154)
		}
	}},
	{"a top-up of a balance from Slurm", func(m move, a *oldAward) { m.topUpSlurmBalance(a, 500) }},
	{"such a top-up that is smaller than the jobs", func(m move, a *oldAward) { m.topUpSlurmBalance(a, 120) }},
	{"a balance from Slurm, and an old file", func(m move, a *oldAward) { m.topUpSlurmBalance(a, 100) }},
	{"a portal that has not counted a job", func(m move, _ *oldAward) {
		m.importPortal(true)
		m.charge(m.old.project, 3600*4, nextMoment())
		m.wantWarning("gets back 4 SU")
	}},
	{"a job that a grant by hand has paid", func(m move, a *oldAward) {
		m.importPortal(true)
		_, err := m.client.Allocation.Grant(m.Context(), &pb.GrantAllocationRequest{
			Project: "/project/" + m.old.project, Source: poolDirectory + "/hpc", Amount: "70", EndUnixNanos: m.old.today.AddDate(1, 0, 0).UnixNano(),
		})
		m.check(err)
		m.endJob(a, 64)
		m.settle(m.old.project)
		a.amount = 500
		m.wantWarning("may pay 54 SU twice")
	}},
	{"jobs that Slurm lists before the connector has charged all", func(m move, _ *oldAward) {
		m.importPortal(true)
		books := award.Books{Project: "/project/" + m.old.project}
		for _, isCharged := range []bool{true, false} {
			end := nextMoment()
			record := recordOf(m.old.project, 3600*32, end)
			books.Expect([]award.EndedJob{{ID: record.Id, Project: record.Project, Resource: record.Resource, End: end, Cost: big.NewRat(32, 1)}})
			if isCharged {
				m.submit(record, "counted")
			}
		}
		m.check(books.Read(m.Context(), m.client))
		old := books.Allocations[0]
		findings, _ := books.Compare([]*award.Award{{
			Project: old.Project, Source: old.Source, Asset: old.Asset, Start: old.StartUnixNanos, End: old.EndUnixNanos,
			Amount: big.NewRat(500, 1), Used: big.NewRat(164, 1), HasUsage: true,
		}}, time.Now())
		m.check(findings[0].Apply(m.Context(), m.client))
		m.wantWorth(500 - 164 + 32)
	}},
	{"edited descriptions", func(m move, a *oldAward) {
		m.old.numbersAwards = true
		m.importSlurm(false)
		m.editDescription(func(string) string { return "ERC 101" })
		if result := m.importSlurm(false); result.Granted+result.Difference != "" {
			m.Fatal("a renamed balance differs")
		}
		m.finish()
		m.editDescription(func(string) string { return "ERC 102" })
		m.finish()
		m.editDescription(func(old string) string { return "Our " + old })
		m.finish()
		m.editDescription(func(old string) string {
			return strings.Repeat("x", award.MaxDescription-len(old)+strings.Index(old, " (imported"))
		})
		a.amount, a.used = 5000, 1000
		m.finish()
		renamed := m.old.export()
		renamed.Allocations.Text = strings.Replace(renamed.Allocations.Text, "Award 0", "Grant 0", 1)
		m.importExport(renamed, true)
		if changes := m.importExport(renamed, false); changes > 0 {
			m.Fatalf("got %d changes after a renaming, want none", changes)
		}
	}},
	{"a second award after an overdraft", func(m move, a *oldAward) {
		m.importPortal(true)
		m.endJob(a, 64)
		m.old.awards = append(m.old.awards, &oldAward{resource: "hpc", status: "Active", amount: 500, first: -50, last: 200})
		for range 2 {
			m.importPortal(true)
			m.wantWorth(446)
		}
	}},
	{"jobs before the first funds", func(m move, a *oldAward) {
		m.createProject()
		m.endJob(a, 4)
		m.importPortal(true)
		m.wantWorth(6)
	}},
	{"an unobserved job, and one after the export", func(m move, a *oldAward) {
		m.importPortal(true)
		a.used += 3
		export := m.old.export()
		m.endJob(a, 3)
		m.importExport(export, true)
		m.wantWorth(4)
	}},
	{"a portal that counts jobs late, and gives no time", func(m move, a *oldAward) {
		m.old.omitsTime = true
		m.importPortal(true)
		m.endJob(a, 3)
		m.charge(m.old.project, 3600*64, nextMoment())
		a.amount = 500
		for range 2 {
			m.importPortal(true)
			m.wantWorth(343)
		}
	}},
	{"a connector that charges jobs late", func(m move, a *oldAward) {
		m.importPortal(true)
		end := nextMoment()
		a.amount, a.used = 500, 154
		m.importPortal(true)
		m.charge(m.old.project, 3600*64, end)
		m.importPortal(true)
		m.wantWorth(346)
	}},
	{"a job before the account had a project", func(m move, a *oldAward) {
		end := nextMoment()
		record := recordOf("+unknown-account", 3600*4, end)
		record.Space = m.old.project
		m.submit(record, "failed")
		a.used += 4
		m.createProject()
		m.wantWarning("before it had a project")
		m.importPortal(true)
		m.charge(m.old.project, 3600*4, end)
		m.importPortal(true)
		m.wantWorth(6)
	}},
	{"a preview before the hourly payment", func(m move, a *oldAward) {
		m.importPortal(true)
		m.submit(recordOf(m.old.project, 3600*4, nextMoment()), "counted")
		a.amount, a.used = 500, 94
		export := m.old.export()
		export.Update = true
		plan, err := portal.NewPlan(m.Context(), m.client, export)
		m.check(err)
		if got, want := fmt.Sprint(plan.Rows), "410 SU left instead of 10; the project has yet to pay 4 SU"; !strings.Contains(got, want) {
			m.Fatalf("got %s, want %q", got, want)
		}
	}},
	{"a new award that the overdraft uses up", func(m move, a *oldAward) {
		m.importPortal(true)
		m.endJob(a, 64)
		m.old.awards = append(m.old.awards, &oldAward{resource: "hpc", status: "Active", amount: 20, first: -50, last: 200})
		for range 4 {
			m.importPortal(true)
			m.wantWorth(-34)
		}
	}},
	{"an old file without a time, from a portal that counts differently", func(m move, a *oldAward) {
		m.old.omitsTime, a.amount = true, 1000
		m.importPortal(true)
		m.endJob(a, 150)
		a.used++
		export := m.old.export()
		m.endJob(a, 150)
		m.importExport(export, true)
		m.wantWorth(610)
	}},
	{"an award that arrives used up", func(m move, _ *oldAward) {
		m.importPortal(true)
		m.old.awards = append(m.old.awards, &oldAward{resource: "hpc", status: "Active", amount: 20, first: -50, last: 200})
		m.endJob(m.old.awards[1], 20)
		m.old.omitsTime = true
		m.wantWarning("keeps 20 SU less")
		m.importPortal(true)
		m.wantWorth(-10)
		m.old.omitsTime = false
		m.importPortal(true)
		m.wantWorth(10)
	}},
	{"usage that is reset to 0", func(m move, a *oldAward) {
		m.importPortal(true)
		m.endJob(a, 8)
		a.used = 0
		export := m.old.export()
		export.Allocations.Text = strings.Replace(export.Allocations.Text, ",0.001,", ",0,", 1)
		m.importExport(export, true)
		m.wantWorth(100)
	}},
	{"a refund in the portal", func(m move, a *oldAward) {
		m.importPortal(true)
		m.endJob(a, 8)
		a.used -= 5
		m.importPortal(true)
		m.wantWorth(7)
	}},
	{"jobs that cost fractions of a cent", func(m move, _ *oldAward) {
		export := m.old.export()
		m.importExport(export, true)
		for range 10 {
			m.charge(m.old.project, 50, nextMoment())
			if changes := m.importExport(export, false); changes > 0 {
				m.Fatalf("got %d changes from the same export, want none", changes)
			}
		}
	}},
	{"a file without usage", func(m move, a *oldAward) {
		export := m.old.export()
		export.Allocations.Text = fmt.Sprintf("project,resource,amount,end\n%s,hpc,100,%s\n", m.old.project, m.old.day(100))
		m.importExport(export, true)
		m.endJob(a, 130)
		m.importExport(export, true)
		m.wantWorth(-30)
	}},
	{"subaccounts with and without a limit", func(m move, _ *oldAward) {
		top, users := m.old.project, []string{"u0"}
		accounts := []connector.Account{
			{Name: top, Parent: "root", Balance: -1},
			{Name: "shares", Parent: top, Users: users, Balance: -1},
			{Name: "limited", Parent: top, Users: users, Balance: -1},
		}
		m.importAccounts(false, accounts...)
		accounts[0].Balance, accounts[2].Balance = 60*100, 60*20
		for round := 1; round <= 4; round++ {
			m.charge(top+"/shares", 3600*7, nextMoment())
			m.charge(top+"/limited", 3600*2, nextMoment())
			accounts[0].Balance -= 60 * 9
			accounts[2].Balance -= 60 * 2
			m.importAccounts(true, accounts...)
			m.settle(top + "/shares")
			if got, want := m.worth(top+"/limited"), 20-2*round; got != want {
				m.Fatalf("got %d for the subaccount, want %d", got, want)
			}
			m.wantWorth(80 - 7*round)
		}
	}},
}

func TestEachJobIsPaidOnce(t *testing.T) {
	operator := startMoves(t)
	for i, trial := range trials {
		old := newOldPortal(1, uint64(i))
		old.runsJobs = true
		old.awards = []*oldAward{{resource: "hpc", status: "Active", amount: 100, used: 90, first: -100, last: 100}}
		t.Run(trial.name, func(t *testing.T) { trial.run(move{t, operator, old}, old.awards[0]) })
	}
}

func TestTheFirstRoundStartsAtTheExport(t *testing.T) {
	m := move{t, startMoves(t), newOldPortal(1, 0)}
	m.createProject()
	midnight := m.old.today
	exportAt := func(exported time.Time, used int) portal.Config {
		text := fmt.Sprintf("project,resource,amount,used,end,exported\np0,hpc,100,%d,%s,%s\n", used, m.old.day(100), exported.Format(time.RFC3339))
		return portal.Config{Allocations: portal.File{Name: "allocations", Text: text}, Update: true}
	}
	progress := connector.Progress{Resource: "/resource/hpc", Plan: defaultPlan}
	for used, exported := range []time.Time{midnight.Add(-2 * time.Hour), midnight.Add(-time.Hour)} {
		m.importExport(exportAt(exported, used), true)
		m.check(progress.Read(m.Context(), m.client))
		if got := progress.ChargedUntil(); !got.Equal(exported.Add(time.Second)) {
			t.Fatalf("the first round starts at %v, want the second after %v", got, exported)
		}
	}

	_, err := m.client.Usage.Allow(m.Context(), &pb.AllowRequest{Resource: progress.Resource, Plan: defaultPlan, Measure: connector.Measure, Connector: "a"})
	m.check(err)
	plan, err := portal.NewPlan(m.Context(), m.client, exportAt(midnight, 9))
	m.check(err)
	m.check(plan.Apply(m.Context()))
	m.check(progress.Read(m.Context(), m.client))
	if !progress.Position().Before(midnight) || !strings.Contains(fmt.Sprint(plan.Warnings), "last ran at") {
		t.Errorf("got the position %v and the warnings %q, want a stopped connector reported and left alone", progress.Position(), plan.Warnings)
	}
}

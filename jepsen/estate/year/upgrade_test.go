package year

import (
	"encoding/csv"
	"flag"
	"fmt"
	"math/big"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"acquired/jepsen/estate"
	"acquired/jepsen/internal/testutil"
)

var upgradeFrom = flag.String("upgrade", "", "upgrade a centre from the release with this commit, which takes minutes")

// An upgrade has three months: the first is closed, the second ends during the rolling restart, and
// cluster upgrade runs in the third. The command line and the connector stay those of the release.
type upgrade struct {
	*year
	services serviceClock
	// ahead is how far all clocks are from the real time.
	ahead time.Duration
	// current is today's program.
	current string

	data driveContent
	// guest has a session that began on the release.
	guest *http.Client
	// answers has the release's output of each of stableQueries.
	answers map[string]string
	// notes are the files that were stored on the way, and jobs the ids of the jobs that ran in Slurm.
	notes, jobs []string
}

func TestUpgrade(t *testing.T) {
	if *upgradeFrom == "" {
		t.Skip("it takes minutes: see make test-centre-upgrade")
	}
	u := openOnRelease(t)
	stopConnector := u.start("acquired slurm run /resource/hpc --interval 2s")
	u.work("on-the-release")
	u.upgradeNode("node1")
	u.lead("node3")
	u.work("under-an-old-leader")

	t.Log("the month ends, and with it the first allocation of physics")
	u.advanceTo(u.month(3).Add(-time.Minute))
	finishLongJob := u.startLongJob()
	u.upgradeNode("node2")
	u.lead("node2")
	u.awaitLogTime(u.month(3))
	u.work("under-a-new-leader")
	u.upgradeNode("node3")
	t.Log(u.run("%s cluster upgrade", u.current))
	finishLongJob()
	u.work("after-the-upgrade")

	t.Log("the month closes")
	u.advanceAllTo(u.month(3).Add(3*24*time.Hour + 12*time.Hour))
	u.login("rosa")
	u.guest = u.loginAtProvider("ana")
	closed := u.awaitMonthlyFile(2)
	u.work("after-the-close")
	stopConnector()

	u.program = u.current
	u.run("acquired slurm run /resource/hpc --once --since %s", day(u.month(2)))
	u.wantEachJobOnce()
	u.wantBooks()
	u.wantEqual("the closed monthly file", u.awaitMonthlyFile(2), closed)
	u.awaitMonthlyFile(1)
	u.verify()
}

// openOnRelease returns a centre with all its services, shortly before the end of the present month.
func openOnRelease(t *testing.T) *upgrade {
	estate.Need(t, "hledger", "git")
	y := &year{calendar: calendar{jobsPerMonth: 200, secondHalf: 3}, books: newBooks(), imported: map[int][]importedJob{}}
	today := time.Now().UTC()
	y.first = time.Date(today.Year(), today.Month()-1, 1, 0, 0, 0, 0, time.UTC)
	eve := y.month(3).Add(-30 * time.Minute)
	u := &upgrade{year: y, ahead: time.Until(eve), services: newServiceClock(t, eve), answers: map[string]string{}}
	u.site = startServices(t, u.first.AddDate(0, 0, 27), estate.StartCentre)
	ignoreClockSkew(t, u.Store)
	u.current = u.program
	u.program = u.clock.Build(unpackCommit(t, *upgradeFrom))
	u.startCluster(threeNodes...)
	u.open()
	u.importJobs(1)

	u.skipTo(time.Now().Add(u.ahead))
	u.wantStatements(monthOf(u.month(1)))
	u.importJobs(2)
	u.run("acquired usage settle /project/biology")
	u.data = u.storeData()
	u.connectProvider()
	u.guest = u.loginAtProvider("ana")
	u.wantOutput(`(?s)ana@example\.org.*rosa@example\.org`, "acquired user list")
	for _, command := range u.stableQueries() {
		u.answers[command] = u.run("%s", command)
	}
	return u
}

// unpackCommit returns a directory with the source of a commit.
func unpackCommit(t *testing.T, commit string) string {
	dir := t.TempDir()
	testutil.Must(testutil.Try(exec.Command("sh", "-c", `git -C ../../.. archive "$0" | tar -x -C "$1"`, commit, dir)))
	return dir
}

// stableQueries must print the same throughout. Biology runs no jobs after the import.
func (u *upgrade) stableQueries() []string {
	return []string{
		"acquired user list",
		"acquired project member list /project/physics",
		"acquired usage statement /project/physics -o csv --month " + monthOf(u.month(1)),
		"acquired usage statement /project/biology -o json --month " + monthOf(u.month(1)),
		"acquired usage recharges -o csv --month " + monthOf(u.month(1)),
	}
}

// advanceTo moves all clocks while everything keeps running.
func (u *upgrade) advanceTo(at time.Time) {
	if time.Until(at) < u.ahead {
		u.t.Fatalf("the test is too slow: %s has passed", at)
	}
	u.now, u.ahead = at, time.Until(at)
	u.services.set(u.ahead)
	u.clock.Set(u.ahead)
	u.awaitLogTime(at)
}

// advanceAllTo also waits for the followers. Until one has accepted the jump, it refuses new tokens.
func (u *upgrade) advanceAllTo(at time.Time) {
	logSizes := make(map[string]int)
	for _, id := range u.nodes {
		logSizes[id] = u.cluster.Node(id).LogSize()
	}
	u.advanceTo(at)
	for _, id := range u.nodes {
		u.cluster.Node(id).WaitLog(logSizes[id], "the clock of this node is right again", patience)
	}
}

// awaitLogTime waits until the cluster dates its writes at or after a time.
func (u *upgrade) awaitLogTime(at time.Time) {
	poll.Await(u.t, func() error {
		path := fmt.Sprint("/data/tick-", time.Now().UnixNano())
		if _, err := testutil.Try(u.command("acquired acl create %s", path)); err != nil {
			return err
		}
		written := u.lastChangeOf(path)
		if written.Before(at) {
			return fmt.Errorf("the cluster's time is %s, want %s", written, at)
		}
		return nil
	})
}

// upgradeNode follows docs/operate/upgrade.md. A job ends and is charged while the node is down.
func (u *upgrade) upgradeNode(id string) {
	u.t.Log(id, "gets the new program")
	job := u.awaitSubmission("man", "physics")
	node := u.cluster.Node(id)
	node.Stop()
	u.awaitPayment(job)
	node.Program = u.current
	node.Start()
	node.WaitReady(patience)
	u.cluster.WaitVoter(id, patience)
}

// lead chooses which release leads. An upgrade does not require that.
func (u *upgrade) lead(id string) {
	poll.Await(u.t, func() error {
		if u.cluster.ActingLeader().ID == id {
			return nil
		}
		_, err := testutil.Try(u.command("acquired cluster transfer-leader %s", id))
		return fmt.Errorf("%s is not the leader; the last transfer returned %v", id, err)
	})
}

// awaitPayment waits until a job has ended and is charged, and enters it in the books.
func (u *upgrade) awaitPayment(job slurmJob) {
	job = u.awaitCompletion(job)
	u.t.Logf("job %s ended at %s, with %d billing-seconds", job.id, job.end, job.billingSeconds)
	u.books.charge(job.bill(), job.billingSeconds)
	u.jobs = append(u.jobs, job.id)
	u.awaitCharge(job)
}

// startLongJob starts a job in the second month that runs until finish is called.
func (u *upgrade) startLongJob() (finish func()) {
	script := filepath.Join(u.Slurm.Dir, "work", "long.sh")
	testutil.NoError(u.t, os.WriteFile(script, fmt.Appendf(nil, "#!/bin/sh\nwhile [ -e %s ]; do sleep 1; done\n", script), 0o644))
	job := u.awaitSubmission("games", "physics", "-t 30", script)
	return func() {
		testutil.NoError(u.t, os.Remove(script))
		u.awaitPayment(job)
		u.wantOutput("^"+monthOf(u.month(2))+`.*\|`+monthOf(u.month(3)), "sacct -XnP -j %s -o Start,End", job.id)
	}
}

// work uses every service, and checks that nothing from before has changed.
func (u *upgrade) work(stage string) {
	u.t.Log("people work", stage)
	job := u.awaitSubmission("games", "physics")
	u.run("acquired identity source sync uni")
	u.login("tomas")
	u.loginAtProvider("ana")
	u.wantSession(u.guest, "ana")

	u.upload(stage, stage)
	u.notes = append(u.notes, stage)
	for _, note := range u.notes {
		u.wantEqual("a file", u.run("acquired --context rosa drive get /drive/physics/data/%s -", note), note)
	}
	u.wantFiles(u.data)
	if body(u.guest.Get(u.webAddress()+u.data.link)) != u.data.spectra {
		u.t.Error("the public link no longer leads to spectra.dat")
	}

	for command, want := range u.answers {
		u.wantEqual(command, u.run("%s", command), want)
	}
	u.awaitPayment(job)
	u.run("acquired usage settle /project/physics")
	u.wantBalance(pool+"/allocation-3", biologyGrant-u.books.total("biology"))
	u.wantBalance("/account/centre/revenue/hpc", u.books.total("physics")+u.books.total("biology"))
}

func (u *upgrade) wantBalance(account string, want int64) {
	u.t.Helper()
	u.wantEqual(account, query[struct{ Balance string }](u.site, "acquired ledger balance %s", account).Balance, amount(want))
}

// awaitMonthlyFile returns a month's file once it has closed, and compares its sums with the books.
func (u *upgrade) awaitMonthlyFile(n int) (file string) {
	month := monthOf(u.month(n))
	poll.Await(u.t, func() error {
		printed, err := u.command("%s usage recharges --final --month %s -o csv", u.current, month).CombinedOutput()
		file = string(printed)
		if err != nil || strings.Contains(file, "provisional") {
			return fmt.Errorf("the file of %s has not closed (%v):\n%s", month, err, file)
		}
		return nil
	})
	rows := testutil.Must(csv.NewReader(strings.NewReader(file)).ReadAll())
	column := func(name string) int { return slices.Index(rows[0], name) }
	for _, project := range u.books.projects {
		sum := new(big.Rat)
		for _, row := range rows[1:] {
			if row[column("project")] == "/project/"+project && row[column("asset")] == "SU" {
				posted, _ := new(big.Rat).SetString(row[column("amount")])
				sum.Add(sum, posted)
			}
		}
		u.wantEqual("the postings of "+project+" in\n"+file, sum.FloatString(2), amount(u.books.cost(bill{project, month})))
	}
	return file
}

func (u *upgrade) wantEachJobOnce() {
	type job struct{ ID, Cluster string }
	var got []string
	for _, listed := range query[struct{ Jobs []job }](u.site, "acquired slurm jobs --all --limit 0 --from %s", day(u.first)).Jobs {
		if listed.Cluster != "old" {
			got = append(got, listed.ID)
		}
	}
	slices.Sort(got)
	u.wantEqual("the charged jobs", got, slices.Sorted(slices.Values(u.jobs)))
}

// wantBooks checks the statements and every account. What was left of the first allocation has been carried over.
func (u *upgrade) wantBooks() {
	u.wantStatements(monthOf(u.month(1)))
	u.wantStatements(monthOf(u.month(2)))
	physics, biology := u.books.total("physics"), u.books.total("biology")
	storage := u.awaitStorageBills()
	u.wantBalances(map[string]string{
		pool:                              amount(-2*halfYearGrant-biologyGrant) + " SU",
		pool + "/allocation-2":            u.leftToPhysics() + " SU",
		pool + "/allocation-3":            amount(biologyGrant-biology) + " SU",
		"/account/centre/revenue/hpc":     amount(physics+biology) + " SU",
		"/account/grant":                  amount(-storage) + " EUR",
		"/account/centre/revenue/storage": amount(storage) + " EUR",
	})
}

func (u *upgrade) verify() {
	u.run("acquired usage verify")
	for _, id := range u.nodes {
		u.run("acquired ledger verify %s", id)
	}
	u.cluster.WantSameHash(u.nodes...)
}

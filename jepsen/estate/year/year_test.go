package year

import (
	"flag"
	"testing"
	"time"

	"acquired/jepsen/cluster"
	"acquired/jepsen/estate"
)

var wholeYear = flag.Bool("year", false, "run the whole year, which takes minutes")

const (
	pool = "/account/centre/pool/hpc"
	// These are in hundredths of an SU, and more than the jobs need.
	halfYearGrant, biologyGrant = 400_000_00, 500_000_00
)

// A calendar has the past months of the story, which are counted from 1.
type calendar struct {
	months, jobsPerMonth int
	// secondHalf is the month in which the second allocation of physics starts.
	secondHalf int
	// events happen late in their month, after its jobs.
	events map[int][]event
}

type event func(y *year, month int)

var (
	elevenMonths = calendar{months: 11, jobsPerMonth: 2000, secondHalf: 7, events: map[int][]event{
		2: {(*year).shareDataset},
		3: {(*year).voidRunawayJob},
		4: {(*year).cancelGrant},
		5: {(*year).creditJobs, (*year).replaceGrant},
		6: {(*year).replaceNode},
		7: {(*year).archiveAuditLog},
		8: {(*year).correctPrice},
	}}
	twoMonths = calendar{months: 2, jobsPerMonth: 50, secondHalf: 2, events: map[int][]event{
		1: {(*year).shareDataset, (*year).cancelGrant},
		2: {(*year).archiveAuditLog, (*year).voidRunawayJob, (*year).creditJobs, (*year).replaceGrant, (*year).correctPrice},
	}}
)

type year struct {
	*site
	calendar
	books *books
	// first is the start of the first month.
	first time.Time
	// imported has the jobs of each past month.
	imported map[int][]importedJob
	// These are the months of events that the story comes back to.
	datasetShared, grantCancelled, priceCorrected int
	// storage has the price of the drive of physics from each time on.
	storage []storagePrice
	// backedUp is a time just after the backup from which the cluster was rebuilt.
	backedUp time.Time
}

// month returns the start of a month of the story.
func (y *year) month(n int) time.Time { return y.first.AddDate(0, n-1, 0) }

func TestYear(t *testing.T) {
	estate.Need(t, "hledger")
	y := &year{calendar: twoMonths, books: newBooks(), imported: map[int][]importedJob{}}
	if *wholeYear {
		y.calendar = elevenMonths
	}
	today := time.Now().UTC()
	y.first = time.Date(today.Year(), today.Month()-time.Month(y.months), 1, 0, 0, 0, 0, time.UTC)
	const lateInTheMonth = 27*24*time.Hour + time.Hour
	y.site = startSite(t, y.first.Add(lateInTheMonth))
	y.open()

	for n := 1; n <= y.months; n++ {
		t.Logf("%s: %d jobs", monthOf(y.month(n)), y.jobsPerMonth)
		if n > 1 {
			y.skipTo(y.month(n).Add(lateInTheMonth))
			y.wantStatements(monthOf(y.month(n - 1)))
		}
		y.importJobs(n)
		if len(y.events[n]) > 0 {
			y.login("omar")
		}
		for _, happen := range y.events[n] {
			happen(y, n)
		}
	}

	last := y.now
	if *wholeYear {
		y.presentMonth()
		last = time.Now().UTC()
	} else {
		y.memberLeaves()
		y.reassignName()
	}
	y.skipTo(time.Date(last.Year(), last.Month()+1, 4, 12, 0, 0, 0, time.UTC))
	y.closeBooks()
	y.auditorAsks()
}

// presentMonth has the events that need Slurm or MinIO. The connector runs through all of them.
func (y *year) presentMonth() {
	y.skipTo(time.Now())
	y.login("omar")
	found := y.adoptSlurm()
	stopConnector := y.start("acquired slurm run /resource/hpc --interval 1s")
	refunded := y.runJobs()
	y.unixNameChangesHands()
	data := y.storeData()
	y.drainStore(data)

	y.backUp()
	y.rehearseRestore(data)
	y.workAfterBackup(refunded)
	y.killNodes()
	stopConnector()
	y.rebuildFromBackup()
	y.recoverLostWork(refunded)

	y.releaseSlurm(found)
	y.managerLogsIn(data)
}

func day(at time.Time) string { return at.Format(time.DateOnly) }

func lastDayBefore(at time.Time) string { return day(at.AddDate(0, 0, -1)) }

// open follows docs/start/set-up-a-centre.md. Omar is the administrator, and Ines the auditor. What physics leaves
// of its first half year is carried over.
func (y *year) open() {
	y.t.Log("the centre opens")
	y.AddUser("omar")
	y.AddUser("ines")
	y.write("bind.txt", "acquired-password")
	y.run("acquired acl load %s/universe.yaml", y.cluster.Dir)
	y.run("acquired identity create /workload/uni --role /role/admin --role /role/cloudadmin")
	y.run("acquired identity source put uni --ldap %s --ca-file ca.pem --bind-dn cn=acquired,dc=example,dc=org --secret-file bind.txt "+
		"--base dc=example,dc=org --into /user/uni --by /workload/uni --member {p}=/project/{p}", y.LDAPURL())
	y.run("acquired identity source sync uni")
	y.run("acquired project create /project/physics --manager /user/uni/rosa")
	y.run("acquired project create /project/biology --manager /user/uni/tomas")
	y.run("acquired identity source sync uni")
	y.run("acquired acl grant /role/admin /user/uni/omar")
	y.run("acquired acl grant /role/cloudadmin /user/uni/omar")
	y.run("acquired acl grant /role/auditor /user/uni/ines")
	y.run("acquired slurm init /resource/hpc --core-weight 100")
	const grant = "acquired allocation grant /project/%s %s --from " + pool + " --start %s --end %s --at-end %s"
	y.run(grant, "physics", amount(halfYearGrant), day(y.month(1)), lastDayBefore(y.month(y.secondHalf)), "carry-over")
	y.run(grant, "physics", amount(halfYearGrant), day(y.month(y.secondHalf)), lastDayBefore(y.month(16)), "return")
	y.run(grant, "biology", amount(biologyGrant), day(y.month(1)), lastDayBefore(y.month(16)), "return")
}

// replaceNode follows docs/runbooks/replace-a-node.md.
func (y *year) replaceNode(int) {
	y.t.Log("node3 fails, and node4 replaces it")
	y.cluster.Node("node3").Kill()
	y.run("acquired cluster remove node3")
	y.run("acquired cluster join node4 --files %s --base-port %d", y.cluster.Dir, cluster.FreePorts(y.t, 5))
	node := y.cluster.Add("node4")
	node.Program, y.nodes = y.program, []string{"node1", "node2", "node4"}
	node.Start()
	y.cluster.WaitVoter("node4", patience)
}

package slurm_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"acquired/jepsen/estate"
	"acquired/jepsen/internal/testutil"
	"acquired/jepsen/programtest"
)

// TestConnector runs its cases at once, whatever -parallel is, because they mostly wait. They share one
// Slurm, in which each has its own top account, and each has its own acquired cluster.
func TestConnector(t *testing.T) {
	shared := estate.StartSlurm(t)
	serializeTreeChanges(t)
	var cases sync.WaitGroup
	for name, test := range map[string]func(*testing.T, *estate.Server){
		"01 members": members, "02 waiting for money": waitingForMoney, "03 one record for each run": oneRecordForEachRun,
		"04 held, suspended and overrun": heldSuspendedAndOverrun, "05 connector killed": connectorKilled, "06 acquired down": acquiredDown,
		"07 slurmdbd down": slurmdbdDown, "08 late rows": lateRows, "09 one payer for several clusters": severalClusters,
		"10 changes by hand": changesByHand, "11 members leave": membersLeave, "12 frozen or over budget": frozenOrOverBudget,
		"13 odd jobs": oddJobs, "14 check, import and watch": checkImportAndWatch, "15 least privilege": leastPrivilege,
		"16 projects change": projectsChange, "17 backup restored": backupRestored, "18 adopt and release": adoptAndRelease,
		"19 many leave": manyLeave, "20 names": names, "21 site settings": siteSettings, "22 member cap": memberCap,
		"23 fair share": fairShare, "24 members only": membersOnly, "25 Slurm 26.05": slurm2605, "26 faculty balance": facultyBalance,
		"27 member dropped by a restore": memberDropped, "28 low disk": lowDisk, "29 changing labs": changingLabs, "30 last jobs": lastJobs,
		"31 joining labs": joiningLabs, "32 no jobs": noJobs, "33 release flags": releaseFlags, "34 release without Read": releaseWithoutRead,
		"35 release interrupted": releaseInterrupted, "36 site rules": siteRules, "37 hidden reasons": hiddenReasons,
		"38 several partitions": severalPartitions, "39 missing billing": missingBilling, "40 subproject without caps": subprojectWithoutCaps,
		"41 doubted jobs": doubtedJobs, "42 idle margin": idleMargin, "43 announced price": announcedPrice,
		"44 account of the console": accountOfTheConsole,
	} {
		cases.Go(func() { t.Run(name, func(t *testing.T) { test(t, shared) }) })
	}
	cases.Wait()
}

// serializeTreeChanges puts a lock around the real sacctmgr. Slurm 22.05 loses accounts that are added
// concurrently, which only happens here because many connectors share one cluster.
func serializeTreeChanges(t *testing.T) {
	t.Setenv("PATH", wrap(t, "sacctmgr", `case " $* " in
*" show "*) ;;
*" add "* | *" delete "* | *" parent="*) exec 9>"$SLURM_CONF.lock"; flock 9 ;;
*) exec 9>"$SLURM_CONF.lock"; flock --shared 9 ;;
esac`))
}

// wrap returns a PATH in which a program first runs some shell code.
func wrap(t *testing.T, program, code string) string {
	dir := t.TempDir()
	actual := programtest.Need(t, program)
	if err := os.WriteFile(filepath.Join(dir, program), fmt.Appendf(nil, "#!/bin/sh\n%s\nexec %s \"$@\"\n", code, actual), 0o700); err != nil {
		t.Fatal(err)
	}
	return dir + ":" + os.Getenv("PATH")
}

func members(t *testing.T, slurm *estate.Server) {
	b := newFundedBank(t, slurm, "members", 6000)
	b.do("identity create --parents /user/uni/man")
	b.do("identity create --parents /user/nosuchuser")
	b.do("project create /project/members/lab --manager /user/uni/man")
	b.do("project member add /project/members /user/nosuchuser")
	b.do("project create /project/Members --manager /user/uni/man")
	testutil.WantContains(t, b.setUp(""), "nosuchuser is not added", `/project/Members cannot have the account \"members\"`)

	const show = "show associations account=members-top,members,members.lab format=Account,User,ParentName,GrpTRESMins"
	before := b.sacctmgr(show)
	wantEqual(t, "the associations", before, "members-top||root|\nmembers||members-top|billing=1093\nmembers|games||\nmembers.lab||members|\nmembers.lab|man||")
	if log := b.once(""); strings.Contains(log, "changed Slurm") || strings.Contains(log, "set a limit") {
		t.Errorf("a second round changed something:\n%s", log)
	}
	wantEqual(t, "the associations after a second round", b.sacctmgr(show), before)
	b.awaitState("COMPLETED", b.submit("members", 1, "true"), b.submitAs("man", "members.lab", 1, "true"))
	b.wantRefused("man", "members")
	b.wantRefused("games", "members.lab")
}

func waitingForMoney(t *testing.T, slurm *estate.Server) {
	b := newFundedBank(t, slurm, "waiting", 25*60)
	c := b.connect("")
	var ids []string
	for _, minutes := range []int{10, 10, 10, 5} {
		ids = append(ids, b.submit(b.name, minutes, forever))
	}
	b.awaitState(running, ids[0], ids[1], ids[3])
	c.settle()
	b.awaitState(waiting, ids[2])
	testutil.WantContains(t, b.do("slurm balance"), "Job "+ids[2]+" of games in /project/waiting waits for 600.00 SU")
	wantEqual(t, "jobs that wait for money", c.metric("jobs_waiting_for_money"), 1)

	b.deposit(600)
	c.settle()
	if limit, _, _ := b.share(b.name); limit < 35*125-2 && !strings.Contains(c.log(), "slurmdbd is behind") { // Slurm's count is rounded down
		t.Errorf("the limit two rounds after a deposit is %d, want %d", limit, 35*125)
	}
	b.awaitState(running, ids[2])

	srun := b.Command("runuser", "-u", "games", "--", "srun", "-A", b.name, "-t", "1", "true")
	srun.Dir = filepath.Join(b.Dir, "work")
	if err := srun.Start(); err != nil {
		t.Fatal(err)
	}
	poll.Await(t, func() error { return differs("pending jobs", len(b.jobs(b.name, "PD")), 1) })
	b.awaitState(waiting, b.jobs(b.name, "PD")...)
	b.deposit(61)
	if err := srun.Wait(); err != nil {
		t.Errorf("srun: %v", err)
	}
}

func oneRecordForEachRun(t *testing.T, slurm *estate.Server) {
	b := newFundedBank(t, slurm, "runs", 100_000)
	c := b.connect("")
	b.submit(b.name, 1, "sleep 1", "--array=1-30")
	b.submit(b.name, 1, "srun sleep 1; srun sleep 1")
	b.run("scancel", b.submit(b.name, 1, "true", "--hold"))
	requeued := b.submit(b.name, 5, `[ -n "$SLURM_RESTART_COUNT" ] || `+forever)
	b.awaitUse(requeued, 2)
	poll.Await(t, func() error { // Slurm loses the start of a run that is requeued before it is in the database
		return differs("the stored state", b.run("sacct", "-XnP", "-j", requeued, "-o", "State"), "RUNNING")
	})
	b.control("root", "requeue", requeued)
	b.wantAllPaid(33)
	c.settle()
	b.wantAllPaid(33)
	for _, r := range b.records() {
		wantEqual(t, "the partition of "+r.Id, r.Instance, "main")
	}
}

func heldSuspendedAndOverrun(t *testing.T, slurm *estate.Server) {
	b := newFundedBank(t, slurm, "odd-times", 100_000)
	b.connect("")
	overrun := b.submit(b.name, 1, "trap '' TERM; sleep 64")
	held, suspended := b.submit(b.name, 5, forever), b.submit(b.name, 5, forever)
	b.awaitUse(held, 2)
	b.awaitUse(suspended, 2)
	b.control("games", "hold", held)
	b.control("root", "suspend", suspended)
	b.awaitState("SUSPENDED", suspended)
	time.Sleep(5 * time.Second) // the time that must not be charged
	b.control("root", "resume", suspended)
	b.run("scancel", held, suspended)
	b.awaitRecords(3)

	elapsed := func(id string) int {
		n, _ := strconv.Atoi(b.run("sacct", "-XnP", "-j", id, "-o", "ElapsedRaw"))
		return n
	}
	for _, r := range b.records() {
		if wall := int((r.EndUnixNanos - r.StartUnixNanos) / 1e9); strings.HasPrefix(r.Id, suspended+"-") && elapsed(suspended) > wall-4 {
			t.Errorf("the suspended job ran for %d of %d seconds", elapsed(suspended), wall)
		}
	}
	b.wantPaid(3, float64(elapsed(held)+elapsed(suspended)+min(60, elapsed(overrun))))
}

func connectorKilled(t *testing.T, slurm *estate.Server) {
	b := newFundedBank(t, slurm, "killed", 400)
	c := b.connect("")
	testutil.WantContains(t, b.fail(b.runLine("--once")), "already has the connector")
	standby := b.launch(b.runLine(""))
	standby.awaitRounds("standby", 1)
	standby.awaitLog("standing by")
	standby.kill()
	const jobs = 16
	b.submit(b.name, 1, "sleep 3", "--array=1-"+strconv.Itoa(jobs))
	random := rand.New(rand.NewPCG(1, 2))
	for kills := 0; kills < 10; kills++ {
		for until := time.Now().Add(time.Duration(random.IntN(4000)) * time.Millisecond); time.Now().Before(until); time.Sleep(200 * time.Millisecond) {
			before, held, after := b.jobs(b.name, "R"), b.held(), b.jobs(b.name, "R")
			if all := slices.DeleteFunc(before, func(id string) bool { return !slices.Contains(after, id) }); float64(60*len(all)) > held {
				t.Fatalf("%d jobs of a minute run, and %.2f is held", len(all), held)
			}
		}
		c.kill()
		c = b.launch(b.runLine(""))
	}
	b.wantAllPaid(jobs)
}

func acquiredDown(t *testing.T, slurm *estate.Server) {
	b := newFundedBank(t, slurm, "down", 600)
	b.setUp("--ahead 50")
	c := b.connect("--ahead 50")
	wantEqual(t, "held", b.held(), 300)
	node := b.cluster.Node("node1")
	node.Kill()
	var ids []string
	for range 3 {
		ids = append(ids, b.submit(b.name, 2, forever))
	}
	b.awaitUse(ids[0], 2)
	b.awaitUse(ids[1], 2)
	b.awaitState(waiting, ids[2])
	b.run("scancel", ids[2])
	b.run("scancel", ids[0], ids[1])
	b.elapsed(b.name, 2)
	node.Start()
	node.WaitReady(time.Minute)
	c.settle()
	b.wantAllPaid(2)
}

func slurmdbdDown(t *testing.T, _ *estate.Server) {
	b := newFundedBank(t, estate.StartSlurm(t, "MinJobAge=2"), "dbd", 180)
	c := b.connect("")
	first := b.submit(b.name, 2, forever)
	b.awaitUse(first, 3)
	second := b.submit(b.name, 3, forever) // it starts only if the first is forgotten
	b.awaitState(waiting, second)

	pidFile := filepath.Join(b.Dir, "slurmdbd.pid")
	pid, _ := strconv.Atoi(b.run("cat", pidFile))
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	c.awaitRounds("failed", 1)
	b.run("scancel", first)
	poll.Await(t, func() error { return differs("jobs that slurmctld remembers", len(b.jobs(b.name, "all")), 1) })

	dbd := b.Command("unshare", "--uts", "sh", "-c", "hostname localhost && PATH=$PATH:/usr/sbin exec slurmdbd -D")
	dbd.Env = append(dbd.Env, "MYSQL_UNIX_PORT="+filepath.Join(b.Dir, "db.sock"))
	if err := dbd.Start(); err != nil {
		t.Fatal(err)
	}
	go dbd.Wait()
	if err := os.WriteFile(pidFile, []byte(strconv.Itoa(dbd.Process.Pid)), 0o644); err != nil { // for stop.sh
		t.Fatal(err)
	}
	b.awaitRecords(1)
	c.settle()
	b.wantAllPaid(1)
	wantEqual(t, "the second job", b.state(second), waiting)
}

func lateRows(t *testing.T, slurm *estate.Server) {
	b := newFundedBank(t, slurm, "late", 100_000)
	payerStart := time.Now().UTC().AddDate(0, 0, -40).Format(time.DateOnly)
	b.do("project payer set " + b.project + " --account " + b.account + " --resource /resource --start " + payerStart)
	b.setUp("--since -39d")
	// Berlin's time, except that daylight saving time ended three days ago: 02:30 was at 00:30 and 01:30 UTC.
	day := time.Now().UTC().Truncate(24*time.Hour).AddDate(0, 0, -3)
	zone := fmt.Sprintf("TZ=CET-1CEST,%d/2,%d/3", (day.YearDay()+200)%365, day.YearDay()-1)
	ends := []time.Time{time.Now().AddDate(0, 0, -1), day.Add(30 * time.Minute), day.Add(90 * time.Minute), time.Now().AddDate(0, 0, -35)}
	var ids []string
	for range ends {
		ids = append(ids, b.submit(b.name, 1, "true"))
	}
	b.elapsed(b.name, len(ends))
	for i, end := range ends {
		b.sql(fmt.Sprintf("update test_job_table set time_submit=%d, time_eligible=%[1]d, time_start=%[1]d, time_end=%d where id_job=%s", end.Unix()-10, end.Unix(), ids[i]))
	}
	c := b.connect("--rescan 1s", zone)
	b.awaitRecords(len(ends))
	poll.Await(t, func() error {
		return differs("a second rescan has found them all", c.metric(`records_total{result="duplicate"}`) >= float64(len(ends)), true)
	})
	for _, r := range b.records() {
		id, _, _ := strings.Cut(r.Id, "-")
		wantEqual(t, "the end of job "+id, r.EndUnixNanos/1e9, ends[slices.Index(ids, id)].Unix())
	}
	b.wantPaid(len(ends), float64(10*len(ends)))
}

func severalClusters(t *testing.T, slurm *estate.Server) {
	b := newFundedBank(t, slurm, "both", 3000)
	other := *b
	other.site = site{estate.StartSlurm(t), t}
	b.do("slurm init /resource/other --core-weight 125 --price 3600")
	plan := filepath.Join(t.TempDir(), "plan.yaml")
	if err := os.WriteFile(plan, []byte(`{resource: /resource/own, name: basic, revenue: [/account/centre/revenue/hpc], without_price: fail,
metrics: [{name: seconds, function: sum, per: 1000000, terms: [{measures: [core]}], prices: {SU: 1}}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	b.do("claim put-resource /resource/own")
	b.do("usage plan put " + plan)
	b.do("job create-queue /queue/own --resource /resource/own --plan basic")
	const submit = "job submit /queue/own --project /project/both --cores 1 --time 10m -- true"
	testutil.WantContains(t, b.do(submit), "600.00")

	first, second := b.connect("--ahead 0"), other.launch("slurm run /resource/other --interval 2s --ahead 0")
	second.awaitLog("the connector is running")
	for range 3 {
		b.submit(b.name, 10, forever)
		other.submit(b.name, 10, forever)
	}
	started := func() int { return len(b.jobs(b.name, "R")) + len(other.jobs(b.name, "R")) }
	poll.Await(t, func() error { return differs("running jobs", started(), 4) })
	first.settle()
	second.settle()
	wantEqual(t, "running jobs", started(), 4)
	b.fail(submit)
}

func changesByHand(t *testing.T, slurm *estate.Server) {
	b := newFundedBank(t, slurm, "hand", 6000)
	c := b.connect("")
	b.awaitLimit(b.name, 1093)
	b.sacctmgr("modify account hand set GrpTRESMins=billing=999999")
	c.awaitLog("correcting a limit that was changed in Slurm")
	b.awaitLimit(b.name, 1093)

	b.submit(b.name, 1, "sleep 3")
	b.wantAllPaid(1)
	c.settle()
	b.sacctmgr("modify account hand set RawUsage=0")
	c.awaitLog("correcting a limit because usage was reset in Slurm")
	b.awaitLimit(b.name, (6000-b.elapsed(b.name, 1))*125/10*7/8/60)
}

func membersLeave(t *testing.T, slurm *estate.Server) {
	b := newFundedBank(t, slurm, "leave", 100_000)
	users := []string{"lp", "news"} // no other case uses them
	for _, user := range users {
		b.do("identity create --parents /user/" + user)
		b.do("project member add /project/leave /user/" + user)
	}
	c := b.connect("")
	b.do("project create /project/leave-other --manager /user/lp")
	b.submitAs("lp", "leave-other", 1, "true", "--hold")
	var runs, waits []string
	for _, user := range users {
		runs = append(runs, b.submitAs(user, b.name, 5, forever))
		waits = append(waits, b.submitAs(user, b.name, 5, forever, "--begin=now+1hour"))
	}
	b.awaitState(running, runs...)
	b.do("project member rm /project/leave /user/lp")
	b.do("identity disable /user/news")
	b.awaitState("CANCELLED", waits...)
	c.settle()
	for i, user := range users {
		b.wantRefused(user, b.name)
		wantEqual(t, "the running job of "+user, b.state(runs[i]), running)
	}
	poll.Await(t, func() error {
		return differs("the default account", b.sacctmgr("show user lp format=DefaultAccount"), "leave-other")
	})
	b.run("scancel", runs...)
	b.wantAllPaid(2)
	testutil.WantContains(t, b.sacctmgr("show associations account=leave format=User,MaxSubmitJobs"), "lp|0", "news|0")
	b.do("identity enable /user/news")
	b.do("project member add /project/leave /user/lp")
	b.submitAs("news", b.name, 1, "true")
	poll.Await(t, func() error {
		return differs("the default account", b.sacctmgr("show user lp format=DefaultAccount"), "leave")
	})
}

func frozenOrOverBudget(t *testing.T, slurm *estate.Server) {
	b := newFundedBank(t, slurm, "frozen", 100_000)
	c := b.connect("")
	limit := func(impose, reason string, runs int) {
		first := b.submit(b.name, 5, forever)
		b.awaitUse(first, 2)
		b.do(impose)
		c.settle()
		second := b.submit(b.name, 5, forever)
		b.awaitState(waiting, second)
		b.run("scancel", first)
		b.wantAllPaid(runs)
		c.settle()
		wantEqual(t, "the second job", b.state(second), waiting)
		testutil.WantContains(t, b.do("slurm balance"), reason, "Job "+second)
		b.run("scancel", second)
	}
	limit("ledger freeze "+b.account, "is frozen", 1)
	wantEqual(t, "held on the frozen account", b.held(), 0)
	b.do("ledger unfreeze " + b.account)
	limit("project payer set "+b.project+" --account "+b.account+" --resource /resource --most 300", "monthly budget is 300.00 SU", 2)
}

func oddJobs(t *testing.T, slurm *estate.Server) {
	b := newFundedBank(t, slurm, "odd", 100_000)
	c := b.connect("")
	b.sacctmgr("add qos half UsageFactor=0.5")
	b.sacctmgr("modify account odd set QOS+=half")
	b.sacctmgr("add account stranger")
	b.sacctmgr("add user games account=stranger")
	unknown := b.submit("stranger", 1, "true")
	half, named := b.submit(b.name, 1, "sleep 4", "--qos=half"), b.submit(b.name, 1, "sleep 1", "--job-name=a|b", "--comment=c|d")
	b.awaitRecords(2)
	seconds := func(id string) int {
		n, _ := strconv.Atoi(b.run("sacct", "-XnP", "-j", id, "-o", "ElapsedRaw"))
		return n
	}
	cents := (125*seconds(half)/2 + 125*seconds(named)) * 100 / 125
	b.wantPaid(2, float64(cents)/100)
	c.awaitLog("id=" + unknown + "-")
	testutil.WantContains(t, b.do("usage failed "+resource+" --limit 1000 -o json"), `"id": "`+unknown+"-", "no-project", "stranger")

	// The run is charged as soon as its account has a project.
	b.do("project create /project/stranger --manager /user/games")
	c.awaitLog("acquired slurm bind /project/stranger stranger")
	b.do("slurm bind /project/stranger stranger")
	b.awaitRecords(3)
}

func checkImportAndWatch(t *testing.T, slurm *estate.Server) {
	b := newBank(t, estate.StartSlurm(t, "AccountingStorageEnforce=associations,limits", `PartitionName=rough Nodes=localhost TRESBillingWeights="CPU=1,Mem=0.25G"`), "chem")
	testutil.WantContains(t, b.fail("slurm check"), "AccountingStorageEnforce=associations,limits,safe", "partition rough has no DefaultTime", `"CPU=100,Mem=25G"`)
	b.sacctmgr("add account science Fairshare=7")
	b.sacctmgr("add account chem parent=science GrpTRESMins=billing=5000")
	b.sacctmgr("add user games,man account=chem")
	b.sacctmgr("add coordinator account=chem names=man")
	dump := func() string {
		file := filepath.Join(t.TempDir(), "dump")
		b.sacctmgr("dump test file=" + file)
		return b.run("cat", file)
	}
	before := dump()

	plan := b.do("slurm import --into /project --dry-run")
	b.fail("project show /project/science")
	wantEqual(t, "the import", b.do("slurm import --into /project")+"Dry run: nothing was changed\n", plan)
	testutil.WantContains(t, plan, "5000 min", "--allocations")
	const grant = "slurm import --allocations " + resource + " --end 2200-01-01"
	testutil.WantContains(t, b.do(grant), "2400.00 SU")
	b.do(grant)
	wantEqual(t, "allocations after a second import", strings.Count(b.do("allocation list"), "/project/science/chem"), 1)
	testutil.WantContains(t, b.do("project show /project/science/chem"), "/user/man")
	testutil.WantContains(t, b.do("slurm import -o csv"), "chem,/project/science/chem,false,0")

	c := b.connect("--observe")
	b.submit("chem", 1, "sleep 1")
	b.awaitRecords(1)
	wantEqual(t, "the project", b.records()[0].Project, "/project/science/chem")
	c.kill()
	testutil.WantContains(t, b.once("--top root"), "lacks safe")
	wantEqual(t, "the dump", dump(), before)

	b.Server = slurm
	b.do("slurm check")
}

func leastPrivilege(t *testing.T, slurm *estate.Server) {
	b := newFundedBank(t, slurm, "least", 6000)
	dir := t.TempDir()
	key := filepath.Join(dir, "key")
	b.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key)
	for _, line := range []string{
		"acl clause / --op View --everyone", "acl create /role/slurm --parents", "acl create /role/itsec --parents",
		"identity create --parents /workload/slurm --role /role/slurm --role /role/itsec", "acl clause " + resource + " --op Meter --to /role/slurm",
		"identity ssh-key add /workload/slurm " + key + ".pub", "identity create --parents /user/uucp", "project member add /project/least /user/uucp",
		"identity login /workload/slurm --key " + key + " --context-file " + key + ".context",
	} {
		b.do(line)
	}
	b.fail("--context " + key + ".context ledger transfer " + b.account + " " + pool + " 1")

	// While the file "broken" exists, the real sacct gets an option that it refuses.
	path := wrap(t, "sacct", "[ -e "+dir+"/broken ] && set -- --no-such-option")
	c := b.connect("--principal /workload/slurm --key "+key, "PATH="+path, "SQUEUE_USERS=root")
	job := b.submit(b.name, 20, forever)
	b.awaitUse(job, 1)
	c.settle()

	b.run("touch", filepath.Join(dir, "broken"))
	c.awaitRounds("failed", 1)
	const show = "show associations account=least format=User,GrpTRESMins,MaxSubmitJobs"
	associations, held := b.sacctmgr(show), b.held()
	b.run("scancel", job)
	b.do("project member rm /project/least /user/uucp")
	c.awaitRounds("failed", 3)
	wantEqual(t, "the associations", b.sacctmgr(show), associations)
	wantEqual(t, "held", b.held(), held)

	b.run("rm", filepath.Join(dir, "broken"))
	b.wantAllPaid(1)
	poll.Await(t, func() error { return differs("money was released", b.held() < 1200, true) })
}

// projectsChange: a subproject gets an allocation, another account name, and is removed, while jobs run.
func projectsChange(t *testing.T, slurm *estate.Server) {
	b := newFundedBank(t, slurm, "moving", 1)
	b.do("project create /project/moving/lab --manager /user/games")
	c := b.connect("")
	job := b.submit("moving.lab", 10, forever)
	b.awaitState(waiting, job)
	b.do("allocation grant /project/moving/lab 1000 --from " + pool + " --end 2200-01-01")
	b.awaitUse(job, 2)
	wantEqual(t, "the parent", b.sacctmgr("show associations account=moving.lab user= format=ParentName"), "moving")
	b.awaitState(waiting, b.submit("moving", 5, forever)) // the subproject's funds are not its parent's

	b.do("acl annotate /project/moving/lab slurm-account=moving-renamed")
	c.awaitLog("the account moving.lab has no project")
	c.kill()
	c = b.connect("")
	b.wantRefused("games", "moving.lab")
	testutil.WantContains(t, b.fail("project rm /project/moving/lab"), "has running jobs")
	b.run("scancel", job)
	b.wantPaid(1, float64(b.elapsed("moving.lab", 1)))
	c.settle()
	b.do("project rm /project/moving/lab")
	c.awaitLog("the account moving-renamed has no project")
	c.settle()
	b.wantRefused("games", "moving-renamed")
}

func backupRestored(t *testing.T, slurm *estate.Server) {
	b := newFundedBank(t, slurm, "restored", 6000)
	beforeConnector, beforeJob := filepath.Join(t.TempDir(), "1.tar"), filepath.Join(t.TempDir(), "2.tar")
	b.do("cluster snapshot save " + beforeConnector)
	c := b.connect("")
	b.do("cluster snapshot save " + beforeJob)
	b.submit(b.name, 1, "sleep 2")
	b.wantAllPaid(1)
	for _, backup := range []string{beforeJob, beforeConnector} {
		b.do("cluster snapshot restore --yes " + backup)
		c.settle()
		b.wantAllPaid(1)
	}
	c.awaitLog("a backup was restored")
}

func memberDropped(t *testing.T, slurm *estate.Server) {
	b := newFundedBank(t, slurm, "dropped", 6000)
	b.do("identity create /user/www-data")
	backup := filepath.Join(t.TempDir(), "backup.tar")
	b.do("cluster snapshot save " + backup)
	b.do("project member add /project/dropped /user/www-data")
	b.setUp("")
	job := b.submitAs("www-data", b.name, 1, "true", "--begin=now+1hour")
	b.do("cluster snapshot restore --yes " + backup)
	testutil.WantContains(t, b.once(""), `are not cancelled until you run acquired cluster resume`)
	b.once("")
	b.wantRefused("www-data", b.name)
	testutil.WantContains(t, b.state(job), "PENDING")
	testutil.WantContains(t, b.do("slurm plan "+resource+" --top dropped-top"), "back until acquired cluster resume")
	testutil.WantContains(t, b.do("cluster resume --dry-run"), resource+": the jobs of www-data in the account dropped")
	b.do("cluster resume")
	b.once("")
	b.awaitState("CANCELLED", job)
}

func lowDisk(t *testing.T, slurm *estate.Server) {
	b := newFundedBank(t, slurm, "lowdisk", 6000)
	restart := func(minFreeBytes int64) {
		node := b.cluster.Node("node1")
		node.Stop()
		node.Configure(func(config map[string]any) { config["limits"] = map[string]any{"min_free_bytes": minFreeBytes} })
		node.Start()
		node.WaitReady(time.Minute)
	}
	b.setUp("")
	b.submit(b.name, 1, "sleep 2")
	b.elapsed(b.name, 1)
	b.do("project create /project/lowdisk/unnamed --manager /user/games") // the name of its account cannot be stored
	restart(1 << 60)
	b.do("identity disable /user/games")
	testutil.WantContains(t, b.fail(b.runLine("--once")), "disk space is low")
	b.wantRefused("games", b.name)
	restart(1)
	b.connect("")
	b.wantAllPaid(1)
}

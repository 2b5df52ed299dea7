package slurm_test

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"acquired/jepsen/estate"
	"acquired/jepsen/internal/testutil"
)

// lastJobs releases a cluster just after some jobs have ended, while another one runs.
func lastJobs(t *testing.T, slurm *estate.Server) {
	b := newFundedBank(t, slurm, "last", 100_000)
	b.setUp("")
	b.sacctmgr("add account last-sub parent=last") // without a project of its own
	b.sacctmgr("add user games account=last-sub")
	unfinished := b.submit(b.name, 10, forever)
	b.awaitState(running, unfinished)
	b.awaitState("COMPLETED", b.submit("last-sub", 1, "sleep 1"), b.submit(b.name, 1, "sleep 1"))

	said := b.do("slurm release " + resource)
	wantEqual(t, "records", len(b.records()), 2)
	b.wantPaid(2, float64(b.elapsed("last,last-sub", 2)))
	testutil.WantContains(t, said, "cannot charge 1 job yet", "--observe --once")

	b.run("scancel", unfinished)
	seconds := b.elapsed("last,last-sub", 3)
	b.once("--observe")
	b.wantPaid(3, float64(seconds))
}

// releaseFlags releases after an observing connector, first without its flags and then with them.
func releaseFlags(t *testing.T, slurm *estate.Server) {
	b := newFundedBank(t, slurm, "flags", 100_000)
	b.sacctmgr("add account flags-top")
	b.sacctmgr("add account flags parent=flags-top")
	b.sacctmgr("add account flags-sub parent=flags")
	b.sacctmgr("add user games account=flags,flags-sub")
	b.do("slurm bind /project/flags flags --cluster test")
	runJobs := func(total int) {
		b.submit("flags-sub", 1, "sleep 1")
		unbilled := b.submit("flags", 1, "sleep 1")
		b.elapsed("flags,flags-sub", total)
		b.sql("update test_job_table set tres_alloc='1=125,4=1' where id_job=" + unbilled) // 125 cores, and no billing
	}
	b.once("--observe")
	runJobs(2)
	testutil.WantContains(t, b.do("slurm release "+resource), "jobs may be left to charge", "--missing-billing", "--top")
	wantEqual(t, "records", len(b.records()), 0)

	b.once("--observe --missing-billing cpus")
	runJobs(4)
	b.do("slurm release " + resource + " --top flags-top --missing-billing cpus")
	b.wantPaid(4, float64(b.elapsed("flags,flags-sub", 4)))

	b.catchUp("--observe --missing-billing cpus --since -1d")
	b.sql("update test_job_table set time_start=time_start-600, time_end=time_end-600 where account='flags'")
	if said := b.do("slurm release " + resource); strings.Contains(said, "--missing-billing") {
		t.Errorf("got a warning of jobs that the connector has charged:\n%s", said)
	}

	b.once("--observe")
	elsewhere := b.command("slurm release " + resource)
	elsewhere.Env = append(elsewhere.Env, "PATH="+t.TempDir())
	said, err := elsewhere.CombinedOutput()
	wantEqual(t, "the error", err, nil)
	testutil.WantContains(t, string(said), "the Slurm commands are not installed on this host")
}

// releaseWithoutRead releases as somebody who may Read a project, but not its subproject.
func releaseWithoutRead(t *testing.T, slurm *estate.Server) {
	b := newFundedBank(t, slurm, "unread", 100_000)
	key := filepath.Join(t.TempDir(), "key")
	b.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key)
	for _, line := range []string{
		"project create /project/unread/lab --manager /user/games", "acl clause / --op View --everyone", "acl create /role/itsec --parents",
		"identity create /user/omar --role /role/itsec", "identity ssh-key add /user/omar " + key + ".pub",
		"acl clause " + resource + " --op Meter --to /role/itsec", "acl clause " + resource + " --op Admin --to /role/itsec",
		"acl clause /project/unread/lab --op Read --nobody", "identity login /user/omar --key " + key + " --context-file " + key + ".context",
	} {
		b.do(line)
	}
	b.setUp("")
	b.awaitState("COMPLETED", b.submit("unread.lab", 1, "sleep 1"), b.submit(b.name, 1, "sleep 1"))
	seconds := b.elapsed("unread,unread.lab", 2)

	said := b.do("--context " + key + ".context slurm release " + resource)
	wantEqual(t, "records", len(b.records()), 1)
	testutil.WantContains(t, said, "jobs may be left to charge", "Read")
	b.once("--observe")
	b.wantPaid(2, float64(seconds))
}

// releaseInterrupted kills a release when it starts to search for late jobs, which can take long.
func releaseInterrupted(t *testing.T, slurm *estate.Server) {
	b := newFundedBank(t, slurm, "exit", 100_000)
	since := time.Now().UTC().AddDate(0, 0, -3).Format(time.DateOnly)
	b.setUp("--since " + since)
	release := b.command("slurm release " + resource)
	release.Env = append(release.Env, "PATH="+wrap(t, "sacct", `case "$*" in *starttime=`+since+`*) kill -9 $PPID ;; esac`))
	wantEqual(t, "the release was killed", release.Run() != nil, true)
	wantEqual(t, "the limits", b.sacctmgr("show associations account=exit format=GrpTRESMins"), "")
	wantEqual(t, "money is still reserved", b.held() > 0, true)
	testutil.WantContains(t, b.do("slurm release "+resource), "Released the reservations of 1 project")
}

package year

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"acquired/jepsen/internal/testutil"
)

// chemistryBalance is the billing limit of the account chemistry, in hundredths of an SU.
const chemistryBalance = 1000_00

// siteSettings are those of a Slurm that was run by hand. lp and news are in no directory.
var siteSettings = []string{
	"add account physics Fairshare=30 GrpTRESMins=cpu=70000",
	"add account chemistry Fairshare=20 GrpTRESMins=billing=6000000",
	"add user games account=physics,chemistry DefaultAccount=physics",
	"add user man account=physics MaxJobs=3 MaxSubmitJobs=7",
	"add user lp account=chemistry MaxWall=20",
	"add user news account=chemistry GrpJobs=2",
	"add coordinator account=chemistry names=games",
}

// associations returns the settings of Slurm's associations, a line for each.
func (s *site) associations() []string {
	const format = "Account,User,ParentName,Fairshare,GrpTRESMins,MaxWall,MaxSubmitJobs,GrpSubmitJobs,MaxJobs,GrpJobs"
	return strings.Fields(s.run("sacctmgr -nP show associations WOPLimits format=%s", format))
}

// submit returns the id of a new job, or Slurm's refusal.
func (s *site) submit(user, account string, flags ...string) (id string, err error) {
	cmd := s.command("runuser -u %s -- sbatch --parsable -A %s -c 32 -t 1 -o /dev/null %s", user, account, strings.Join(flags, " "))
	cmd.Dir, cmd.Stdin = filepath.Join(s.Slurm.Dir, "work"), strings.NewReader("#!/bin/sh\nsleep 2\n")
	id, err = testutil.Try(cmd)
	return strings.TrimSpace(id), err
}

// A slurmJob has what Slurm has recorded of a completed job.
type slurmJob struct {
	id             string
	account        string
	end            time.Time
	billingSeconds int64
}

func (j slurmJob) bill() bill { return bill{j.account, monthOf(j.end)} }

var completedJob = regexp.MustCompile(`^COMPLETED\|(.*)\|(\d+)\|billing=(\d+)`)

// complete runs a job, as soon as Slurm accepts it.
func (s *site) complete(user, account string) slurmJob {
	s.t.Helper()
	return s.awaitCompletion(s.awaitSubmission(user, account))
}

// awaitSubmission submits a job until Slurm accepts it.
func (s *site) awaitSubmission(user, account string, flags ...string) slurmJob {
	s.t.Helper()
	job := slurmJob{account: account}
	poll.Await(s.t, func() (err error) {
		job.id, err = s.submit(user, account, flags...)
		return err
	})
	return job
}

// awaitCompletion returns a submitted job with its end and its cost.
func (s *site) awaitCompletion(job slurmJob) slurmJob {
	s.t.Helper()
	var fields []string
	poll.Await(s.t, func() error {
		row := s.run("sacct -XnP -j %s -o State,End,ElapsedRaw,AllocTRES", job.id)
		if fields = completedJob.FindStringSubmatch(row); fields == nil {
			return fmt.Errorf("job %s in %s is %q", job.id, job.account, row)
		}
		return nil
	})
	job.end = testutil.Must(time.Parse("2006-01-02T15:04:05", fields[1]))
	job.billingSeconds = int64(testutil.Must(strconv.Atoi(fields[2])) * testutil.Must(strconv.Atoi(fields[3])))
	return job
}

// runJob completes a job that its project must pay for.
func (y *year) runJob(user, account string) slurmJob {
	y.t.Helper()
	job := y.complete(user, account)
	y.books.charge(job.bill(), job.billingSeconds)
	return job
}

// awaitCharge waits until the connector has reported a job.
func (y *year) awaitCharge(job slurmJob) {
	y.t.Helper()
	poll.Await(y.t, func() error {
		if listed := y.run("acquired slurm jobs --job %s", job.id); !strings.Contains(listed, " finished ") {
			return fmt.Errorf("job %s is not charged:\n%s", job.id, listed)
		}
		return nil
	})
}

// awaitBlock waits until Slurm refuses a user's jobs in an account.
func (y *year) awaitBlock(user, account string) {
	y.t.Helper()
	poll.Await(y.t, func() error {
		id, err := y.submit(user, account, "--hold")
		if err == nil {
			_, _ = testutil.Try(y.command("scancel %s", id)) // the connector may have cancelled it
			return fmt.Errorf("%s can still submit jobs to %s", user, account)
		}
		if !strings.Contains(err.Error(), "SubmitJob") {
			return err
		}
		return nil
	})
}

// adoptSlurm follows docs/connect/slurm-adopt.md, and returns the associations as they were. Physics is already
// a project, and chemistry becomes one.
func (y *year) adoptSlurm() (found []string) {
	y.t.Log("a Slurm with accounts is adopted")
	for _, line := range siteSettings {
		y.run("sacctmgr -i %s", line)
	}
	found = y.associations()
	earlier := y.complete("games", "physics")
	poll.Await(y.t, func() error { // Slurm's times are whole seconds
		if time.Since(earlier.end) < time.Second {
			return errors.New("the earlier job has only just ended")
		}
		return nil
	})

	y.run("acquired slurm check")
	y.wantOutput(`^chemistry +/project/chemistry +yes `, "acquired slurm import --into /project --dry-run")
	y.wantOutput(`^chemistry .* `+amount(chemistryBalance)+` SU`,
		"acquired slurm import --into /project --allocations /resource/hpc --end %s", lastDayBefore(y.month(16)))
	y.books.projects = append(y.books.projects, "chemistry")
	y.wantOutput(`/user/uni/games +manager`, "acquired project member list /project/chemistry")
	y.run("acquired slurm run /resource/hpc --observe --once")
	observed := y.runJob("news", "chemistry")
	stop := y.start("acquired slurm run /resource/hpc --observe --interval 1s")
	y.awaitCharge(observed)
	stop()

	y.run("acquired project member rm /project/chemistry /user/news")
	y.run("acquired --context omar slurm enforce /project/chemistry")
	y.run("acquired --context omar slurm enforce /project/physics")
	y.wantOutput(`^block +chemistry +news `, "acquired slurm plan /resource/hpc")
	y.wantEqual("the associations after observing and planning", y.associations(), found)
	return found
}

// runJobs runs jobs under the connector's limits, and refunds one. It returns another, to refund later.
func (y *year) runJobs() slurmJob {
	y.t.Log("jobs run in Slurm")
	y.awaitBlock("news", "chemistry")
	hung, kept := y.runJob("lp", "chemistry"), y.runJob("man", "physics")
	y.awaitCharge(hung)
	y.refund(hung)
	y.books.charge(hung.bill(), -hung.billingSeconds)
	y.awaitCharge(kept)
	return kept
}

func (y *year) refund(job slurmJob) {
	y.t.Helper()
	y.wantOutput("^Refunded 1 run", "acquired --context omar slurm refund %s --reason hung", job.id)
}

// unixNameChangesHands shows that the newcomer, a chemist, does not get his predecessor's place in Slurm.
func (y *year) unixNameChangesHands() {
	y.memberLeaves()
	y.awaitBlock("man", "physics")
	y.reassignName()
	y.ChangeDirectory(`dn: cn=chemistry,ou=groups,dc=example,dc=org
changetype: add
objectClass: groupOfNames
cn: chemistry
member: uid=man,ou=people,dc=example,dc=org
`)
	y.run("acquired identity source sync uni")
	job := y.runJob("man", "chemistry")
	y.awaitCharge(job)
	y.awaitBlock("man", "physics")
	type listed struct{ ID, Project string }
	got := query[struct{ Jobs []listed }](y.site, "acquired --context man slurm jobs").Jobs
	y.wantEqual("the jobs of the newcomer", got, []listed{{job.id, "/project/chemistry"}})
}

// releaseSlurm gives the cluster back as it was found, from settings that have been through a backup.
func (y *year) releaseSlurm(found []string) {
	y.t.Log("Slurm is given back")
	if len(y.accountsWithHolds()) == 0 {
		y.t.Error("the connector has reserved no money")
	}
	y.run("acquired slurm release /resource/hpc")
	var kept []string
	for _, line := range y.associations() {
		fields := strings.Split(line, "|")
		name := fields[0] + "|" + fields[1] + "|"
		if slices.ContainsFunc(found, func(was string) bool { return strings.HasPrefix(was, name) }) {
			kept = append(kept, line)
		} else if limits := strings.Join(fields[4:], ""); limits != "" {
			y.t.Errorf("the connector has added %s, and left limits on it", line)
		}
	}
	y.wantEqual("the associations after the release", kept, found)
	y.complete("news", "chemistry") // nobody pays for it

	if held := y.accountsWithHolds(); len(held) > 0 {
		y.t.Errorf("money is still reserved in %v", held)
	}
}

// accountsWithHolds returns the accounts of the two projects' allocations in which money is reserved.
func (y *year) accountsWithHolds() (held []string) {
	type allocation struct{ Account string }
	type balance struct {
		DebitsPending string `json:"debits_pending"`
	}
	for _, project := range []string{"physics", "chemistry"} {
		for _, a := range query[struct{ Allocations []allocation }](y.site, "acquired allocation list /project/%s", project).Allocations {
			if query[balance](y.site, "acquired ledger balance %s", a.Account).DebitsPending != "0.00" {
				held = append(held, a.Account)
			}
		}
	}
	return held
}

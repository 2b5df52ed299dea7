package slurm_test

import (
	"testing"

	"acquired/jepsen/estate"
)

// changingLabs moves two students through adopted accounts. The second is confined to a partition at first.
func changingLabs(t *testing.T, slurm *estate.Server) {
	b := newBank(t, slurm, "labs")
	students := []string{"daemon", "sys"} // no other case uses them
	b.sacctmgr("add account lab-a,lab-b,lab-c,lab-0")
	b.sacctmgr("add user daemon account=lab-a")
	b.sacctmgr("add user sys account=lab-a partition=main")
	b.sacctmgr("add user daemon account=lab-0") // which has no project
	b.sacctmgr("add user daemon,sys account=lab-b,lab-c")
	for _, lab := range []string{"lab-a", "lab-b", "lab-c"} {
		b.do("project create /project/" + lab + " --manager /user/games")
		b.do("slurm bind /project/" + lab + " " + lab + " --cluster test")
		b.do("slurm enforce /project/" + lab + " --members-only --cluster test")
	}
	for _, student := range students {
		b.do("identity create /user/" + student)
		b.do("project member add /project/lab-a /user/" + student)
	}
	b.fail(b.runLine("--once")) // they are the only users, so blocking them in the other labs needs confirmation
	b.do("slurm confirm " + resource)
	b.once("")

	labs := []string{"lab-a", "lab-b", "lab-c", "lab-a", "lab-c"}
	for i, lab := range labs[1:] {
		for _, student := range students {
			b.do("project member add /project/" + lab + " /user/" + student)
			b.do("project member rm /project/" + labs[i] + " /user/" + student)
			b.once("")
			b.wantDefault(student, lab)
		}
	}
	b.do("slurm release " + resource)
	for _, student := range students {
		b.wantDefault(student, "lab-a")
	}
}

// wantDefault checks which account a job gets if it names none.
func (s site) wantDefault(user, account string) {
	s.t.Helper()
	wantEqual(s.t, "the default account of "+user, s.sacctmgr("show user "+user+" format=DefaultAccount"), account)
	await(s.t, func() error {
		id, err := s.try("runuser", "-u", user, "--", "sbatch", "--parsable", "--hold", "--wrap", "true")
		if err != nil {
			return err
		}
		defer s.run("scancel", id)
		return differs("the account of a job of "+user, s.run("squeue", "-h", "-j", id, "-o", "%a"), account)
	})
}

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
	wantContains(t, said, "not charged: 1 job", "--observe --once")

	b.run("scancel", unfinished)
	seconds := b.elapsed("last,last-sub", 3)
	b.once("--observe")
	b.wantPaid(3, float64(seconds))
}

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
	poll.Await(s.t, func() error {
		id, err := s.try("runuser", "-u", user, "--", "sbatch", "--parsable", "--hold", "--wrap", "true")
		if err != nil {
			return err
		}
		defer s.run("scancel", id)
		return differs("the account of a job of "+user, s.run("squeue", "-h", "-j", id, "-o", "%a"), account)
	})
}

// newLabs returns a bank with the enforced projects NAME-a to NAME-c, which have no funds, and the observed
// project NAME-old. The student is a member of NAME-a, their default account, and can also submit to NAME-old.
func newLabs(t *testing.T, slurm *estate.Server, name, student string) *bank {
	b := newBank(t, slurm, name)
	for _, lab := range []string{name + "-a", name + "-b", name + "-c", name + "-old"} {
		b.sacctmgr("add account " + lab)
		b.do("project create /project/" + lab + " --manager /user/games")
		b.do("slurm bind /project/" + lab + " " + lab + " --cluster test")
		if lab != name+"-old" {
			b.do("slurm enforce /project/" + lab + " --cluster test")
		}
	}
	b.sacctmgr("add user " + student + " account=" + name + "-a")
	b.sacctmgr("add user " + student + " account=" + name + "-old")
	b.do("identity create /user/" + student)
	b.do("project member add /project/" + name + "-a /user/" + student)
	b.once("")
	return b
}

// joiningLabs moves a student to labs in which the connector has yet to add them.
func joiningLabs(t *testing.T, slurm *estate.Server) {
	b := newLabs(t, slurm, "join", "bin")
	b.sacctmgr("add account join-general") // which has no project
	b.sacctmgr("add user bin account=join-general")

	b.do("project member add /project/join-b /user/bin")
	b.do("project member rm /project/join-a /user/bin")
	b.once("")
	b.wantDefault("bin", "join-b")

	b.do("project member rm /project/join-b /user/bin")
	b.once("")
	b.wantDefault("bin", "join-general")
	for _, lab := range []string{"join-old", "join-c"} {
		b.do("project member add /project/" + lab + " /user/bin")
		b.once("")
		b.wantDefault("bin", lab)
	}

	b.sacctmgr("modify user bin set DefaultAccount=join-general") // the site's choice stays
	b.once("")
	b.wantDefault("bin", "join-general")
}

// noJobs keeps a member off the cluster with the annotation slurm-no-jobs, in one project after another.
func noJobs(t *testing.T, slurm *estate.Server) {
	const student = "sync" // no other case uses this user
	b := newLabs(t, slurm, "off", student)
	annotate := func(lab, text string) {
		cmd := b.command("acl annotate /project/" + lab)
		cmd.Args = append(cmd.Args, "slurm-no-jobs="+text)
		if output, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, output)
		}
	}
	for lab, cluster := range map[string]string{"off-b": "*", "off-c": "another", "off-old": "test"} {
		b.do("project member add /project/" + lab + " /user/" + student)
		annotate(lab, cluster+" /user/"+student)
	}
	annotate("off-a", "test /user/"+student)
	b.once("")
	b.wantDefault(student, "off-c")
	b.wantRefused(student, "off-a")
	b.wantRefused(student, "off-b")
	b.submit("off-a", 1, "true", "--hold") // other members still can

	annotate("off-c", "* /user/"+student)
	b.once("")
	wantEqual(t, "the default account", b.sacctmgr("show user "+student+" format=DefaultAccount"), "off-c")
	poll.Await(t, func() error {
		_, err := b.trySubmit(student, "off-c", 1, "true", "--hold")
		return differs("the job is refused", err != nil, true)
	})

	b.do("acl rm /project/off-a#slurm-no-jobs-1")
	b.once("")
	b.wantDefault(student, "off-a")
}

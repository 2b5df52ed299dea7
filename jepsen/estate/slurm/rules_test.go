package slurm_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"acquired/jepsen/estate"
	"acquired/jepsen/internal/testutil"
)

// siteRules has a Slurm of its own, because it imports all accounts, bans a user and drains the node.
func siteRules(t *testing.T, _ *estate.Server) {
	b := newBank(t, estate.StartSlurm(t), "rules")
	b.sacctmgr("add qos long,short")
	b.sacctmgr("modify account root set QOS+=short")
	b.sacctmgr("add account rules,closed")
	b.sacctmgr("add user games,man account=rules partition=main Fairshare=parent Priority=5 QOS=+long,-short DefaultQOS=normal " +
		"GrpTRES=cpu=64,mem=1536G GrpTRESMins=billing=900000,cpu=8000 GrpTRESRunMins=cpu=7000 GrpWall=9-00:00:00 GrpJobsAccrue=3 GrpJobs=9 " +
		"MaxTRES=mem=2560M,node=1 MaxTRESPerNode=mem=100001M MaxTRESMins=cpu=6000 MaxWall=01:30:00 MaxJobsAccrue=2 MaxJobs=7")
	b.sacctmgr("add user mail account=closed MaxJobs=0")
	b.sacctmgr("add coordinator account=rules names=games")
	b.do("slurm import")
	b.do("allocation grant rules 6000 --end +30d")
	b.do("slurm enforce /project/rules")
	b.setUp("")

	b.wantNoFreerMembers()
	b.wantNoExceptionToSpread()
	b.wantMissingPrivilegesToBeNamed()
	b.wantMoneyReservedDuringMaintenance()
	b.wantEndDatesToNeedNoConfirmation()
	b.wantCoordinatorToFollowManager()
}

func (s site) settingsOf(user, account string) string {
	return s.sacctmgr("show associations user=" + user + " account=" + account + " format=Partition,Share,Priority,QOS,DefaultQOS," +
		"GrpTRES,GrpTRESMins,GrpTRESRunMins,GrpWall,GrpJobsAccrue,GrpJobs,MaxTRES,MaxTRESPerNode,MaxTRESMins,MaxWall,MaxJobsAccrue,MaxJobs")
}

func (b *bank) wantNoFreerMembers() {
	want := b.settingsOf("games", "rules")
	b.do("identity create /user/lp")
	b.do("project member add /project/rules /user/lp")
	b.do("project member add /project/rules /user/mail")
	b.do("project create /project/rules/thesis --manager /user/man")
	testutil.WantContains(b.t, b.do("slurm plan "+resource), "/user/lp, with ", "Fairshare=parent")
	b.setUp("")
	wantEqual(b.t, "an existing member", b.settingsOf("games", "rules"), want)
	ordinary := strings.Replace(want, "|5|long,normal|", "||normal|", 1)
	wantEqual(b.t, "a new member", b.settingsOf("lp", "rules"), ordinary)
	wantEqual(b.t, "a subproject's member", b.settingsOf("man", "rules.thesis"), want)
	wantEqual(b.t, "a banned member", b.settingsOf("mail", "rules"), strings.TrimSuffix(ordinary, "7")+"0")
}

func (b *bank) wantNoExceptionToSpread() {
	b.sacctmgr("add account head MaxWall=02:00:00")
	b.sacctmgr("add user games,man account=head MaxWall=14-00:00:00 Priority=100 QOS=long,short DefaultQOS=long")
	b.do("slurm import")
	b.do("slurm enforce /project/head --members-only")
	b.do("identity create /user/list")
	b.do("project member add /project/head /user/list")
	b.do("project member add /project/head /user/lp")
	b.sacctmgr("add user list account=head MaxWall=14-00:00:00 Priority=100 QOS=long,short DefaultQOS=long") // as format 7 did
	b.setUp("")
	wantEqual(b.t, "the student", b.sacctmgr("show associations user=lp account=head format=MaxWall,Priority,QOS,DefaultQOS"), "02:00:00||short|short")
	b.run("scancel", b.submitAs("lp", "head", 1, "true", "--hold"))

	plan := b.do("slurm plan " + resource)
	testutil.WantContains(b.t, plan, "list in head has Priority=100 and the QOS long, which an earlier connector may have copied")
	wantEqual(b.t, "members whom the plan names", strings.Count(plan, "may have copied"), 1)
}

func (b *bank) wantMissingPrivilegesToBeNamed() {
	b.sacctmgr("add account condo MaxWall=02:00:00")
	b.sacctmgr("add user games,man account=condo MaxWall=14-00:00:00 QOS=long,normal,short DefaultQOS=long")
	b.do("slurm import")
	b.do("slurm enforce /project/condo --members-only")
	b.do("project member add /project/condo /user/lp")
	const note = "lp in condo lacks DefaultQOS=long MaxWall=14-00:00:00 QOS+=long, which all other users of condo have. Add that to the account, or grant it to this user with: "
	testutil.WantContains(b.t, b.do("slurm plan "+resource), note)
	wantEqual(b.t, "notes in the log", strings.Count(b.setUp("")+b.once(""), note), 1)

	_, rest, isNamed := strings.Cut(b.do("slurm plan "+resource), note)
	wantEqual(b.t, "the plan names the member who was added", isNamed, true)
	command, _, _ := strings.Cut(rest, "\n")
	b.run("sh", "-c", command+" --immediate")
	wantEqual(b.t, "the member after the command", b.settingsOf("lp", "condo"), b.settingsOf("man", "condo"))
	wantEqual(b.t, "the plan still names the member", strings.Contains(b.do("slurm plan "+resource), "lp in condo lacks"), false)
}

func (b *bank) wantMoneyReservedDuringMaintenance() {
	tooLong := b.submit(b.name, 61, forever)
	b.awaitState("PENDING PartitionTimeLimit", tooLong)
	later := b.submit(b.name, 10, forever, "--begin=now+30days")
	b.run("scontrol", "update", "nodename=localhost", "state=drain", "reason=repair")
	job := b.submit(b.name, 60, forever)
	held := b.submit(b.name, 30, forever, "--hold")
	poll.Await(b.t, func() error {
		return differs("the job waits for the node", strings.Contains(b.state(job), "Node"), true)
	})
	poll.Await(b.t, func() error {
		b.once("--ahead 0")
		return differs("the reserved money", b.held(), 3600)
	})
	b.run("scancel", job, held, tooLong, later)
}

func (b *bank) wantEndDatesToNeedNoConfirmation() {
	// The date is near enough to count as reached, so that the test need not wait for it.
	end := time.Now().Add(4 * time.Minute).UTC().Format(time.RFC3339)
	students := []string{"news", "uucp", "proxy"}
	for _, student := range students {
		b.do("identity create /user/" + student)
		b.do(fmt.Sprintf("project member add /project/rules /user/%s --end %s", student, end))
	}
	b.setUp("")
	for _, student := range students {
		b.do("project member rm /project/rules /user/" + student)
	}
	testutil.WantContains(b.t, b.once("--max-blocks 1"), `action=block association="news in rules on main"`)
}

func (b *bank) wantCoordinatorToFollowManager() {
	coordinators := func() string { return b.sacctmgr("show account rules WithCoord format=Coordinators") }
	b.do("project change /project/rules --manager /user/man")
	b.do("project member rm /project/rules /user/games")
	b.once("")
	wantEqual(b.t, "coordinators after the removal", coordinators(), "")
	b.do("project member add /project/rules /user/games")
	b.once("")
	wantEqual(b.t, "coordinators after a return as a member", coordinators(), "")
	b.do("slurm release " + resource)
	wantEqual(b.t, "coordinators after the release", coordinators(), "games")
}

package slurm_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"acquired/jepsen/estate"
	"acquired/jepsen/internal/testutil"
	pb "acquired/proto/acquired/v1"
)

// fairShare adopts a site that has faculties and labs, lacks safe, and grants no funds.
func fairShare(t *testing.T, _ *estate.Server) {
	slurm := estate.StartSlurm(t, "AccountingStorageEnforce=associations,limits", `PartitionName=rough Nodes=localhost TRESBillingWeights="CPU=1,Mem=0.25G"`)
	b := newBank(t, slurm, "fair")
	for _, line := range []string{
		"add account science", "add account optics,chem parent=science", "add account laser parent=optics", "add account dye parent=chem",
		"add user games,lp account=science", "add user mail account=root", "add user man,news account=optics",
		"add coordinator account=science,chem names=games", "add coordinator account=optics names=lp,mail,man",
	} {
		b.sacctmgr(line)
	}
	b.checkListsLimits()

	b.do("identity create /user/mail")
	b.do("identity set-unix-name /user/mail postmaster")
	testutil.WantContains(t, b.do("slurm import"), "the coordinator mail does not become a deputy")
	ofChem := "/user/games []"
	if !strings.Contains(b.run("sinfo", "--version"), " 22.05.") { // later, an inherited role hides the account's own
		ofChem = "/workload/slurm-import []"
	}
	for project, want := range map[string]string{
		"science": "/user/games []", "science/chem": ofChem, "science/optics": "/user/man [/user/lp]",
		"science/optics/laser": "/workload/slurm-import []", "science/chem/dye": "/workload/slurm-import []",
	} {
		found, err := b.client.Project.Describe(t.Context(), &pb.DescribeProjectRequest{Path: "/project/" + project})
		if err != nil {
			t.Fatal(err)
		}
		wantEqual(t, "the manager and deputies of "+project, fmt.Sprint(found.Manager, " ", found.Deputies), want)
	}

	const enforce = "slurm enforce /project/science --cluster test"
	testutil.WantContains(t, b.do(enforce), "has no connector")
	b.once("") // without safe
	testutil.WantContains(t, b.do(enforce), "only observes")

	b.do("project create /project/fair --manager /user/games")
	b.do("project member rm /project/science/optics /user/news")
	c := b.connect("--members-only")
	testutil.WantContains(t, b.do(enforce), "runs with --members-only")
	b.awaitState("COMPLETED", b.submit("fair", 60, "sleep 1"), b.submitAs("man", "optics", 60, "sleep 1"))
	b.wantPaid(2, 0)
	c.settle()
	b.wantRefused("news", "optics")
	b.awaitLimit("optics", 60000)
	testutil.WantContains(t, b.do("usage report /project/fair --by consumer,metric"), "games")
}

// checkListsLimits gives the site of fairShare limits of every kind.
func (b *bank) checkListsLimits() {
	b.sacctmgr("modify account chem set GrpTRES=billing=50")
	testutil.WantContains(b.t, b.fail("slurm check"), "keep the weights")
	for _, line := range []string{
		"modify account optics set GrpTRESMins=billing=60000,cpu=7000", "modify account laser set GrpTRESMins=billing=500",
		"modify user man set MaxTRESMins=cpu=900", "add qos award GrpTRESMins=billing=1200 GrpWall=60",
	} {
		b.sacctmgr(line)
	}
	var advice string
	poll.Await(b.t, func() error {
		advice = b.fail("slurm check")
		return differs("limits whose rest slurmctld knows", strings.Count(advice, "minutes left"), 4)
	})
	for limit, outcome := range map[string]string{
		"account optics: GrpTRESMins=billing=60000 (60000 minutes left)": "becomes an allocation",
		"account optics: GrpTRESMins=cpu=7000 (7000 minutes left)":       "beside the project's funds",
		"account laser: GrpTRESMins=billing=500":                         "no users of its own",
		"user man in optics: MaxTRESMins=cpu=900":                        "unchanged",
		"QOS award: GrpTRESMins=billing=1200 (1200 minutes left)":        "instead of the project's funds",
		"QOS award: GrpWall=01:00:00":                                    "beside the project's funds",
	} {
		testutil.WantContains(b.t, advice, limit)
		before, _, _ := strings.Cut(advice, limit)
		testutil.WantContains(b.t, before[strings.LastIndex(before, "Each of"):], outcome)
	}
	for _, harmful := range []string{"TRESBillingWeights=", "billing=-1"} {
		wantEqual(b.t, "the advice has "+harmful, strings.Contains(advice, harmful), false)
	}
	testutil.WantContains(b.t, b.do("slurm check --members-only"), "is ready")
}

// membersOnly switches one project between needing funds and not, and imports jobs of its former account.
func membersOnly(t *testing.T, slurm *estate.Server) {
	b := newBank(t, slurm, "open")
	b.do("project create /project/open --manager /user/games")
	b.do("acl annotate /project/open slurm-account=open-first")
	b.once("--observe")
	testutil.WantContains(t, b.do("slurm enforce /project/open"), "only observes")
	c := b.connect("")
	job := b.submit("open-first", 5, "sleep 1")
	b.awaitState(waiting, job)
	wantEqual(t, "enforce warns", strings.Contains(b.do("slurm enforce /project/open --members-only"), "warning"), false)
	b.wantPaid(1, 0)
	b.do("slurm enforce /project/open")
	c.awaitLog("none -> 0 billing minutes")
	c.kill()

	b.do("slurm bind /project/open open-second")
	file := filepath.Join(t.TempDir(), "import.csv")
	if err := os.WriteFile(file, []byte("project,manager\nopen-first,games\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	b.do("project import --projects " + file)
	b.do("project show /project/open-first")
	if err := os.WriteFile(file, fmt.Appendf(nil, "Group,End,Use\nopen-first,%d,60\n", time.Now().Unix()), 0o600); err != nil {
		t.Fatal(err)
	}
	const flags = " --format table --plan basic --map account=Group,end=End --measure billing=Use --dry-run --resource " + resource
	testutil.WantContains(t, b.do("usage import "+file+flags), "/project/open ")
	testutil.WantContains(t, b.fail("usage import "+file+flags+" --cluster retired"), "could be /project/open or /project/open-first") // by annotation or by name
}

// facultyBalance enforces a lab, whose new limit must not change the balance of its faculty.
func facultyBalance(t *testing.T, _ *estate.Server) {
	b := newBank(t, estate.StartSlurm(t), "labs")
	b.sacctmgr("add account faculty GrpTRESMins=billing=100000")
	b.sacctmgr("add account lab parent=faculty GrpTRESMins=billing=30000")
	b.sacctmgr("add user games account=faculty,lab")
	testutil.WantContains(t, b.do("slurm import"), "70000 min")

	b.do("allocation grant /project/faculty/lab 100 --end 2200-01-01 --from " + pool)
	b.do("slurm enforce /project/faculty/lab")
	b.connect("").awaitLog("30000 -> ")
	testutil.WantContains(t, b.do("slurm import --dry-run"), "70000 min")
}

// slurm2605 gives the installed Slurm the version of 26.05, and its fields OverSubscribe and Exclusive.
func slurm2605(t *testing.T, slurm *estate.Server) {
	b := newFundedBank(t, slurm, "newer", 100)
	check := b.command("slurm check")
	check.Env = append(check.Env, "PATH="+wrap(t, "scontrol", `PATH=${PATH#*:} scontrol "$@" | sed 's/^SLURM_VERSION.*/SLURM_VERSION = 26.05.3/'; exit`))
	findings, _ := check.CombinedOutput()
	testutil.WantContains(t, string(findings), "not tested with Slurm 26.05.3")

	c := b.connect("", "PATH="+wrap(t, "squeue", `PATH=${PATH#*:}
case "$*" in
--version) echo slurm 26.05.3 ;;
*Exclusive*) squeue $(echo "$*" | sed s/Exclusive/OverSubscribe/) | sed 's/|NO|/|NODE|/; s/|OK|/|NO|/' ;;
*) squeue "$@" | sed 's/|OK|/|NO|/' ;;
esac
exit`))
	b.awaitState("COMPLETED", b.submit(b.name, 1, "true"))
	whole := b.submit(b.name, 1, "true", "--exclusive", "--hold")
	poll.Await(t, func() error {
		listed := b.do("slurm jobs --all --state waiting -o json")
		return differs("job "+whole+" costs a whole node in "+listed, strings.Contains(listed, `"6144.00"`), true)
	})
	c.kill()

	// The installed squeue refuses the field Exclusive.
	round := b.command(b.runLine("--once"))
	round.Env = append(round.Env, "PATH="+wrap(t, "squeue", `[ "$1" = --version ] && exec echo slurm 26.05.3`))
	output, err := round.CombinedOutput()
	if err != nil {
		t.Errorf("a round without the field Exclusive: %v\n%s", err, output)
	}
}

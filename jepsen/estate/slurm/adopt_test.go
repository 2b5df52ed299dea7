package slurm_test

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"acquired/jepsen/estate"
	"acquired/jepsen/internal/testutil"
)

var (
	adoptSeed  = flag.Uint64("seed", 1, "the seed of the random changes between adopting and releasing a Slurm")
	adoptSteps = flag.Int("steps", 12, "the number of those changes")
)

// handMade is a Slurm with years of settings.
var handMade = []string{
	"add qos long MaxWall=60", "add qos short Priority=10",
	"add account science Fairshare=70 GrpTRES=cpu=12 MaxWall=50 QOS=normal,long GrpTRESMins=billing=900000",
	"add account physics parent=science Fairshare=30 GrpTRESMins=billing=5000,cpu=70000 MaxJobs=9",
	"add account optics parent=physics Fairshare=parent",
	"add account chem parent=science QOS=normal,short DefaultQOS=short",
	"add account arts GrpTRESMins=billing=8000", "add account music parent=arts GrpTRESMins=billing=3000",
	"add account condo GrpJobs=4",
	"add user games account=physics,chem,condo DefaultAccount=chem",
	"add user man account=physics partition=debug MaxJobs=1 MaxSubmitJobs=3",
	"add user man account=physics partition=main GrpJobs=2 Fairshare=5",
	"add user lp account=optics,chem,music MaxWall=20 GrpTRESMins=billing=7777",
	"add user news account=chem MaxSubmitJobs=0 GrpSubmitJobs=0",
	"add coordinator account=physics names=games",
}

// centre is the model of adoptAndRelease.
type centre struct {
	*bank
	random *rand.Rand
	// projects has the project of each account, and principals the principal of each Unix user.
	projects, principals map[string]string
	// members has "ACCOUNT USER", and managers those of them who cannot be removed.
	members, managers  map[string]bool
	disabled, observed map[string]bool
	// found has the settings of each association before the connector ran, by "ACCOUNT USER PARTITION".
	found map[string]string
	// expected also has those of the added ones, and previous has what Slurm had before the step.
	expected, previous map[string]string
	kills              int
}

// adoptAndRelease takes over a hand-made Slurm, changes projects at random, and releases it. Before each
// round that completes, one is killed at a random change, before or after Slurm has made it.
func adoptAndRelease(t *testing.T, _ *estate.Server) {
	slurm := estate.StartSlurm(t, `PartitionName=debug Nodes=localhost MaxTime=10 DefaultTime=1 TRESBillingWeights="CPU=100"`)
	c := &centre{
		bank: newBank(t, slurm, "adopted"), random: rand.New(rand.NewPCG(*adoptSeed, 0)),
		projects: map[string]string{
			"physics": "/project/science/physics", "optics": "/project/science/physics/optics", "chem": "/project/science/chem",
			"music": "/project/arts/music",
		},
		principals: map[string]string{"games": "/user/games", "man": "/user/man", "lp": "/user/lp", "uucp": "/user/uucp"},
		members:    setOf("physics games", "physics man", "optics lp", "chem games", "chem lp", "music lp"),
		managers:   setOf("physics games"),
		disabled:   setOf(), observed: setOf(),
	}
	for _, line := range handMade {
		c.sacctmgr(line)
	}
	const long = "sleep 1200"
	jobs := []string{c.submit("physics", 20, long), c.submitAs("lp", "chem", 20, long), c.submit("condo", 20, long)}
	c.awaitState(running, jobs...)
	before := c.dump()
	c.found = c.settings()
	c.expected, c.previous = maps.Clone(c.found), c.found

	c.do("identity create /user/uucp")
	c.do("slurm import --allocations " + resource + " --end 2200-01-01")
	c.once("--observe")
	c.do("slurm enforce /project/science")
	c.do("slurm enforce /project/arts")
	testutil.WantContains(t, c.do("slurm plan "+resource+" --top adopted-top"), "set limit", "5000 -> ")
	wantEqual(t, "the dump after observing and planning", c.dump(), before)
	for step := range *adoptSteps {
		t.Logf("step %d: %s", step, c.change(step))
		c.killedAt(c.random.IntN(2), c.runLine("--once"))
		c.settle()
		c.checkSettings()
		c.checkDefaults()
	}
	c.do("identity disable " + c.principals["man"])
	c.settle()
	c.killedAt(1, "slurm release "+resource)
	c.do("slurm release " + resource)

	if added := c.withoutAdded(c.dump()); added != before {
		t.Errorf("without what was added, the dump is\n%s\nand was\n%s", added, before)
	}
	for key, settings := range c.settings() {
		wantEqual(t, "the released settings of "+key, settings, c.expected[key])
	}
	wantEqual(t, "a command was killed", c.kills > 0, true)
	t.Logf("%d commands were killed", c.kills)
	wantEqual(t, "running jobs", len(c.jobs("physics,chem,condo", "R")), len(jobs))
}

func setOf(items ...string) map[string]bool {
	set := make(map[string]bool)
	for _, item := range items {
		set[item] = true
	}
	return set
}

func pick(random *rand.Rand, from map[string]string) string {
	return slices.Sorted(maps.Keys(from))[random.IntN(len(from))]
}

// change makes one random change in acquired, and returns its command.
func (c *centre) change(step int) (command string) {
	account, user := pick(c.random, c.projects), pick(c.random, c.principals)
	kind := c.random.IntN(10)
	if step == 1 || step == 4 { // in every history, the user with the most settings leaves and returns
		account, user, kind = "physics", "man", 0
	}
	if step == 2 { // and somebody leaves their default account
		account, user, kind = "chem", "games", 0
	}
	project, principal, pair := c.projects[account], c.principals[user], account+" "+user
	switch {
	case kind < 3 && !c.managers[pair] && c.members[pair]:
		command, c.members[pair] = "project member rm "+project+" "+principal, false
	case kind < 3 && !c.members[pair] && !c.disabled[user]:
		command, c.members[pair] = "project member add "+project+" "+principal, true
	case kind < 5 && c.disabled[user]:
		command, c.disabled[user] = "identity enable "+principal, false
	case kind < 5:
		command, c.disabled[user] = "identity disable "+principal, true
	case kind == 5 && user != "uucp": // who is in no project at first, and so has no Unix name yet
		c.principals[user] = "/user/renamed" + strconv.Itoa(step)
		command = "acl mv " + principal + " " + filepath.Base(c.principals[user])
	case kind == 6 && account == "chem" && c.observed[account]:
		command, c.observed[account] = "slurm enforce "+project, false
	case kind == 6 && account == "chem":
		command, c.observed[account] = "slurm enforce --off "+project, true
	case kind == 7 && account != "chem" && !c.disabled[user]:
		name := "new" + strconv.Itoa(step)
		command = "project create " + project + "/" + name + " --manager " + principal + " && acl annotate " + project + "/" + name + " slurm-account=" + name
		c.projects[name], c.members[name+" "+user], c.managers[name+" "+user] = project+"/"+name, true, true
	default:
		command = fmt.Sprintf("allocation grant %s %d --from %s --end 2200-01-01", project, 1000+c.random.IntN(9000), pool)
	}
	for line := range strings.SplitSeq(command, " && ") {
		c.do(line)
	}
	return command
}

// killedAt runs a command, and kills it at a change to Slurm if it makes so many.
func (c *centre) killedAt(change int, line string) {
	dir := c.t.TempDir()
	kill := "kill -KILL $PPID; exit 1"
	if c.random.IntN(2) == 0 {
		kill = `PATH=${PATH#*:} sacctmgr "$@"; ` + kill
	}
	cmd := c.command(line)
	// The lock lets the test wait for the changes that outlive the command.
	path := wrap(c.t.(*testing.T), "sacctmgr", fmt.Sprintf(`case " $* " in *" show "*) ;; *)
	exec 8>%[1]s/lock; flock 8; [ /proc/$PPID/exe -ef %[4]s ] || exit 1
	echo >>%[1]s/count; if [ "$(wc -l <%[1]s/count)" -gt %[2]d ]; then %[3]s; fi
esac`, dir, change, kill, cmd.Path))
	cmd.Env = append(cmd.Env, "PATH="+path)
	if _ = cmd.Run(); cmd.ProcessState.ExitCode() == -1 {
		c.kills++
	}
	c.run("flock", filepath.Join(dir, "lock"), "true")
}

// settle runs rounds until one has nothing to do, and confirms what they hold back.
func (c *centre) settle() {
	poll.Await(c.t, func() error {
		output, err := c.command(c.runLine("--once")).CombinedOutput()
		if strings.Contains(string(output), "wait for confirmation") {
			c.do("slurm confirm " + resource)
		}
		if err != nil || strings.Contains(string(output), "changed Slurm") {
			return fmt.Errorf("the round is not the last one: %v\n%s", err, output)
		}
		return nil
	})
}

// settings returns the limits on jobs of each association, and then all others.
func (c *centre) settings() map[string]string {
	all := make(map[string]string)
	const format = "format=Account,User,Partition,MaxSubmitJobs,GrpSubmitJobs,MaxJobs,GrpJobs,GrpTRESMins,Fairshare,GrpTRES,MaxWall,QOS,DefaultQOS"
	for line := range strings.Lines(c.sacctmgr("show associations WOPLimits " + format)) {
		fields := strings.SplitN(strings.TrimSpace(line), "|", 4)
		all[strings.Join(fields[:3], " ")] = fields[3]
	}
	return all
}

// checkSettings checks that exactly the members can submit, and have the settings that the site gave them.
func (c *centre) checkSettings() {
	c.t.Helper()
	now, present := c.settings(), setOf()
	for key, settings := range now {
		account, rest, _ := strings.Cut(key, " ")
		user, _, _ := strings.Cut(rest, " ")
		present[account+" "+user] = true
		if c.expected[key] == "" {
			c.expected[key] = c.settingsOfNew(key)
		}
		want := c.expected[key]
		got, wanted := strings.Split(settings, "|"), strings.Split(want, "|")
		// science has users below it without a limit, so its balance becomes funds. That of arts is only a cap.
		if enforced := c.projects[account] != "" && !c.observed[account]; enforced || account == "science" {
			got[4], wanted[4] = billing.ReplaceAllString(got[4], ""), billing.ReplaceAllString(wanted[4], "")
			got[4], wanted[4] = strings.Trim(got[4], ","), strings.Trim(wanted[4], ",")
			if user != "" && (!c.members[account+" "+user] || c.disabled[user]) {
				copy(wanted, []string{"0", "0", "0", "0"})
			}
		}
		wantEqual(c.t, "the settings of "+key, strings.Join(got, "|"), strings.Join(wanted, "|"))
	}
	c.previous = now
	for key := range c.found {
		wantEqual(c.t, key+" exists", now[key] != "", true)
	}
	for pair, isMember := range c.members {
		if account, user, _ := strings.Cut(pair, " "); isMember && !c.disabled[user] && !c.observed[account] {
			wantEqual(c.t, pair+" is in Slurm", present[pair], true)
		}
	}
}

// settingsOfNew returns what the neighbours of a new association share. In handMade, no two have different values for a limit.
func (c *centre) settingsOfNew(key string) string {
	want := strings.Split("|||||1||||", "|")
	names := strings.Split(key, " ")
	neighbours := c.neighboursOf(names[0], names[1])
	for i := range want {
		values := setOf()
		for _, neighbour := range neighbours {
			if strings.HasSuffix(neighbour, " "+names[2]) {
				values[strings.Split(c.expected[neighbour], "|")[i]] = true
			}
		}
		if len(values) == 1 {
			want[i] = slices.Collect(maps.Keys(values))[0]
		}
	}
	return strings.Join(want, "|")
}

// neighboursOf returns the user's own associations, or else the unblocked ones, in the nearest account that had users.
func (c *centre) neighboursOf(account, user string) []string {
	for project := c.projects[account]; user != "" && project != "/project"; project = filepath.Dir(project) {
		var own, unblocked, all []string
		for key, settings := range c.previous {
			names := strings.Split(key, " ")
			if c.projects[names[0]] != project || names[1] == "" {
				continue
			}
			all = append(all, key)
			if names[1] == user {
				own = append(own, key)
			}
			if !strings.HasPrefix(settings, "0|0|0|0|") {
				unblocked = append(unblocked, key)
			}
		}
		for _, found := range [][]string{own, unblocked, all} {
			if len(found) > 0 {
				return found
			}
		}
	}
	return nil
}

// checkDefaults checks that everybody who can submit to some account can submit to their default one.
// The account of a project that they have left does not count: it must not become their default.
func (c *centre) checkDefaults() {
	c.t.Helper()
	open, hasChoice := make(map[string][]string), setOf()
	for key, settings := range c.settings() {
		names := strings.Split(key, " ")
		account, user := names[0], names[1]
		hasLeft := c.disabled[user] || c.projects[account] != "" && !c.members[account+" "+user]
		if user != "" && !strings.HasPrefix(settings, "0|") {
			open[user] = append(open[user], account)
			hasChoice[user] = hasChoice[user] || !hasLeft
		}
	}
	for line := range strings.Lines(c.sacctmgr("show users format=User,DefaultAccount")) {
		user, account, _ := strings.Cut(strings.TrimSpace(line), "|")
		if hasChoice[user] && !slices.Contains(open[user], account) {
			c.t.Fatalf("the default account of %s: got %s, want one of %v", user, account, open[user])
		}
	}
}

// dump returns the lines of sacctmgr dump, each with its parent, in order.
func (s site) dump() string {
	file := filepath.Join(s.t.TempDir(), "dump")
	s.sacctmgr("dump test file=" + file)
	content, err := os.ReadFile(file)
	if err != nil {
		s.t.Fatal(err)
	}
	var parent string
	var lines []string
	for line := range strings.Lines(string(content)) {
		if name, ok := strings.CutPrefix(strings.TrimSpace(line), "Parent - "); ok {
			parent = strings.Trim(name, "'")
		} else if !strings.HasPrefix(line, "#") {
			lines = append(lines, parent+" "+line)
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}

// withoutAdded removes the accounts and users that were not there at first from a dump.
func (c *centre) withoutAdded(dump string) string {
	original := setOf()
	for key := range c.found {
		account, rest, _ := strings.Cut(key, " ")
		user, _, _ := strings.Cut(rest, " ")
		original[account+" "+user] = true
	}
	var kept strings.Builder
	for line := range strings.Lines(dump) {
		parent, entry, _ := strings.Cut(line, " ")
		kind, name, _ := strings.Cut(entry, " - '")
		name, _, _ = strings.Cut(name, "'")
		if kind == "Account" && original[name+" "] || kind == "User" && original[parent+" "+name] || kind != "Account" && kind != "User" {
			kept.WriteString(line)
		}
	}
	return kept.String()
}

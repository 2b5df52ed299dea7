// Package slurm_test runs the Slurm connector against a real Slurm.
package slurm_test

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"acquired/client"
	"acquired/jepsen/cluster"
	"acquired/jepsen/estate"
	"acquired/jepsen/internal/testutil"
	pb "acquired/proto/acquired/v1"
)

func TestMain(m *testing.M) { os.Exit(cluster.Main(m)) }

const resource = "/resource/hpc"

var poll = testutil.Poller{Timeout: 4 * time.Minute, Interval: 500 * time.Millisecond}

func differs[T comparable](what string, got, want T) error {
	if got != want {
		return fmt.Errorf("%s: got %v, want %v", what, got, want)
	}
	return nil
}

func wantEqual[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if err := differs(what, got, want); err != nil {
		t.Fatal(err)
	}
}

// site is a Slurm cluster, as one test uses it.
type site struct {
	*estate.Server
	t testing.TB
}

func (s site) try(name string, args ...string) (string, error) {
	cmd := s.Command(name, args...)
	cmd.Dir = filepath.Join(s.Dir, "work")
	output, err := testutil.Try(cmd)
	return strings.TrimSpace(output), err
}

func (s site) run(name string, args ...string) string {
	s.t.Helper()
	output, err := s.try(name, args...)
	if err != nil {
		s.t.Fatal(err)
	}
	return output
}

func (s site) sacctmgr(command string) string {
	s.t.Helper()
	return s.run("sacctmgr", append([]string{"-inP"}, strings.Fields(command)...)...)
}

// control runs scontrol as a user. It retries, because Slurm refuses changes to a job while it stores it.
func (s site) control(user string, args ...string) {
	s.t.Helper()
	poll.Await(s.t, func() error {
		_, err := s.try("runuser", append([]string{"-u", user, "--", "scontrol"}, args...)...)
		return err
	})
}

func (s site) sql(statement string) string {
	s.t.Helper()
	return s.run("mariadb", "--no-defaults", "--socket="+filepath.Join(s.Dir, "db.sock"), "-N", "slurm_acct_db", "-e", statement)
}

// trySubmit submits a job of one core and one GiB, whose billing is 125.
func (s site) trySubmit(user, account string, minutes int, script string, flags ...string) (string, error) {
	return s.try("runuser", slices.Concat([]string{"-u", user, "--", "sbatch", "--parsable", "-o", "/dev/null", "-A", account, "-t", strconv.Itoa(minutes)},
		flags, []string{"--wrap", script})...)
}

// forever is a job that runs until it is cancelled.
const forever = "sleep 600"

// submit submits a job as the user games, as soon as slurmctld knows the account.
func (s site) submit(account string, minutes int, script string, flags ...string) string {
	s.t.Helper()
	return s.submitAs("games", account, minutes, script, flags...)
}

func (s site) submitAs(user, account string, minutes int, script string, flags ...string) (id string) {
	s.t.Helper()
	poll.Await(s.t, func() (err error) {
		id, err = s.trySubmit(user, account, minutes, script, flags...)
		return err
	})
	s.t.Cleanup(func() { _, _ = s.try("scancel", id) })
	return id
}

func (s site) wantRefused(user, account string) {
	s.t.Helper()
	if id, err := s.trySubmit(user, account, 1, "true"); err == nil {
		s.t.Fatalf("%s could submit the job %s to %s", user, id, account)
	}
}

const (
	running = "RUNNING None"
	waiting = "PENDING AssocGrpBillingMinutes"
)

func (s site) state(id string) string {
	s.t.Helper()
	return s.run("squeue", "-h", "-t", "all", "-j", id, "-o", "%T %r")
}

// awaitState waits until the state and reason of each job start with a text.
func (s site) awaitState(want string, ids ...string) {
	s.t.Helper()
	for _, id := range ids {
		poll.Await(s.t, func() error {
			got := s.state(id)
			return differs("the state of job "+id, got[:min(len(got), len(want))], want)
		})
	}
}

// awaitUse waits until a job has run for so many seconds.
func (s site) awaitUse(id string, seconds int) {
	s.t.Helper()
	poll.Await(s.t, func() error {
		var m, sec int
		_, _ = fmt.Sscanf(s.run("squeue", "-h", "-j", id, "-o", "%M"), "%d:%d", &m, &sec)
		return differs("job "+id+" has run long enough", 60*m+sec >= seconds, true)
	})
}

func (s site) jobs(account, state string) []string {
	s.t.Helper()
	return strings.Fields(s.run("squeue", "-h", "-A", account, "-t", state, "-o", "%A"))
}

var billing = regexp.MustCompile(`billing=(\d+)`)

// share returns an account's limit, usage and reservation for running jobs, in billing minutes.
func (s site) share(account string) (limit, used, running int) {
	s.t.Helper()
	line, _, _ := strings.Cut(s.run("sshare", "-nP", "-A", account, "-o", "GrpTRESMins,GrpTRESRaw,TRESRunMins"), "\n")
	var numbers [3]int
	for i, field := range strings.Split(line, "|") {
		if found := billing.FindStringSubmatch(field); found != nil {
			numbers[i], _ = strconv.Atoi(found[1])
		}
	}
	return numbers[0], numbers[1], numbers[2]
}

func (s site) awaitLimit(account string, want int) {
	s.t.Helper()
	poll.Await(s.t, func() error {
		limit, _, _ := s.share(account)
		return differs("the limit of "+account, limit, want)
	})
}

// elapsed waits until sacct lists so many ended runs of an account, and returns their seconds up to
// the time limit.
func (s site) elapsed(account string, runs int) (seconds int) {
	s.t.Helper()
	poll.Await(s.t, func() error {
		var ended int
		seconds = 0
		for line := range strings.Lines(s.run("sacct", "-aXDnP", "-A", account, "-S", "now-1hour", "-E", "now+1hour", "-s", "CD,F,CA,TO,RQ", "-o", "ElapsedRaw,TimelimitRaw,AllocTRES")) {
			var used, minutes int
			var tres string
			if _, err := fmt.Sscanf(line, "%d|%d|%s", &used, &minutes, &tres); err == nil {
				seconds, ended = seconds+min(used, 60*minutes), ended+1
			}
		}
		return differs("ended runs of "+account, ended, runs)
	})
	return seconds
}

// bank is an acquired cluster with one project, whose Slurm account has the bank's name. A second of
// a job costs 1 SU.
type bank struct {
	site
	name, project, account string
	cluster                *cluster.Cluster
	client                 *client.Client
}

func newBank(t testing.TB, slurm *estate.Server, name string) *bank {
	t.Helper()
	b := &bank{site: site{slurm, t}, name: name, project: "/project/" + name, account: "/account/" + name}
	b.cluster = cluster.Start(t, cluster.Options{Nodes: 1})
	b.client = b.cluster.Dial()
	b.do("slurm init " + resource + " --core-weight 125 --price 3600")
	b.do("identity create --parents /user/games")
	return b
}

// newFundedBank also creates the project, with games as its manager, and a payer.
func newFundedBank(t testing.TB, slurm *estate.Server, name string, funds int) *bank {
	t.Helper()
	b := newBank(t, slurm, name)
	b.do("project create " + b.project + " --manager /user/games")
	b.do("ledger open-account " + b.account + " --asset SU")
	b.do("project payer set " + b.project + " --account " + b.account + " --resource /resource")
	b.deposit(funds)
	return b
}

const pool = "/account/centre/pool/hpc"

func (b *bank) deposit(amount int) {
	b.t.Helper()
	b.do(fmt.Sprintf("ledger transfer %s %s %d", pool, b.account, amount))
}

func (b *bank) command(line string) *exec.Cmd {
	cmd := b.cluster.Command(b.t.Context(), strings.Fields(line)...)
	cmd.Env = append(cmd.Environ(), b.Env...)
	return cmd
}

func (b *bank) do(line string) string {
	b.t.Helper()
	output, err := b.command(line).CombinedOutput()
	if err != nil {
		b.t.Fatalf("acquired %s: %v\n%s", line, err, output)
	}
	return string(output)
}

func (b *bank) fail(line string) string {
	b.t.Helper()
	output, err := b.command(line).CombinedOutput()
	if err == nil {
		b.t.Fatalf("acquired %s succeeded:\n%s", line, output)
	}
	return string(output)
}

func (b *bank) runLine(flags string) string {
	return "slurm run " + resource + " --top " + b.name + "-top --interval 2s " + flags
}

func (b *bank) once(flags string) string {
	b.t.Helper()
	return b.do(b.runLine("--once " + flags))
}

// setUp runs single rounds until the project has its members and a limit, and returns their logs. One round
// may not be enough, because other cases can keep slurmdbd behind.
func (b *bank) setUp(flags string) (logs string) {
	b.t.Helper()
	poll.Await(b.t, func() error {
		log := b.once(flags)
		logs += log
		limit, _, _ := b.share(b.name)
		return differs("Slurm is set up", limit > 0 && !strings.Contains(log, "changed Slurm"), true)
	})
	return logs
}

// catchUp runs single rounds until one has moved the connector's position to the present. A round leaves the position
// alone while other cases keep slurmdbd behind.
func (b *bank) catchUp(flags string) {
	b.t.Helper()
	begin := time.Now().Truncate(time.Second).UnixNano()
	poll.Await(b.t, func() error {
		b.once(flags)
		roster, err := b.client.Usage.Roster(b.t.Context(), &pb.RosterRequest{Resource: resource, Plan: "basic", Measure: "billing"})
		if err != nil {
			return err
		}
		return differs("the position is current", roster.Position.GetUntilUnixNanos() >= begin, true)
	})
}

func (b *bank) records() []*pb.CountedUsage {
	b.t.Helper()
	res, err := b.client.Usage.Records(b.t.Context(), &pb.UsageRecordsRequest{Resource: resource, Limit: 1000})
	if err != nil {
		b.t.Fatal(err)
	}
	return res.Records
}

func (b *bank) awaitRecords(count int) {
	b.t.Helper()
	poll.Await(b.t, func() error { return differs("records", len(b.records()), count) })
}

func (b *bank) allowance() *pb.Allowance {
	b.t.Helper()
	res, err := b.client.Usage.Allowances(b.t.Context(), &pb.AllowancesRequest{Project: b.project, Resource: resource})
	if err != nil || len(res.Allowances) == 0 {
		b.t.Fatalf("allowances: got %v, %v", res, err)
	}
	return res.Allowances[0]
}

func (b *bank) held() float64 {
	b.t.Helper()
	held, _ := strconv.ParseFloat(b.allowance().Held, 64)
	return held
}

// wantPaid waits for so many records, and checks what the revenue account has received for them.
func (b *bank) wantPaid(records int, amount float64) {
	b.t.Helper()
	b.awaitRecords(records)
	res, err := b.client.Ledger.Balance(b.t.Context(), &pb.BalanceRequest{Path: "/account/centre/revenue/hpc"})
	if err != nil {
		b.t.Fatal(err)
	}
	wantEqual(b.t, "the revenue", res.Balance, fmt.Sprintf("%.2f", amount))
	b.do("usage verify")
	b.do("ledger verify")
}

// wantAllPaid checks that the project's runs, once they have ended, were paid for the time that sacct gives.
func (b *bank) wantAllPaid(runs int) {
	b.t.Helper()
	b.wantPaid(runs, float64(b.elapsed(b.name, runs)))
}

// connector is a running "slurm run".
type connector struct {
	t                testing.TB
	cmd              *exec.Cmd
	logFile, metrics string
}

func (b *bank) launch(line string, env ...string) *connector {
	b.t.Helper()
	c := &connector{t: b.t, logFile: filepath.Join(b.t.TempDir(), "log"), metrics: fmt.Sprint("127.0.0.1:", cluster.FreePorts(b.t, 1))}
	log, err := os.Create(c.logFile)
	if err != nil {
		b.t.Fatal(err)
	}
	defer log.Close()
	c.cmd = b.command(line + " --metrics " + c.metrics)
	c.cmd.Stderr, c.cmd.Env = log, append(c.cmd.Env, env...)
	if err := c.cmd.Start(); err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() {
		if c.kill(); b.t.Failed() {
			others := regexp.MustCompile(`(?m)^.*unknown-account.*\n`) // the jobs of other tests
			b.t.Logf("the connector's log:\n%s", others.ReplaceAllString(c.log(), ""))
		}
	})
	return c
}

// connect starts a connector, and waits until it has set up Slurm.
func (b *bank) connect(flags string, env ...string) *connector {
	b.t.Helper()
	c := b.launch(b.runLine(flags), env...)
	c.awaitLog("the connector is running")
	return c
}

func (c *connector) kill() {
	_ = c.cmd.Process.Kill()
	_ = c.cmd.Wait()
}

func (c *connector) log() string {
	content, _ := os.ReadFile(c.logFile)
	return string(content)
}

func (c *connector) awaitLog(text string) {
	c.t.Helper()
	poll.Await(c.t, func() error { return differs("the log has "+text, strings.Contains(c.log(), text), true) })
}

func (c *connector) metric(name string) (value float64) {
	c.t.Helper()
	poll.Await(c.t, func() error {
		res, err := http.Get("http://" + c.metrics + "/metrics")
		if err != nil {
			return err
		}
		defer res.Body.Close()
		body, err := io.ReadAll(res.Body)
		_, rest, _ := strings.Cut(string(body), "\nacquired_slurm_"+name+" ")
		text, _, _ := strings.Cut(rest, "\n")
		var invalid error
		value, invalid = strconv.ParseFloat(cmp.Or(text, "0"), 64)
		return errors.Join(err, invalid)
	})
	return value
}

// awaitRounds waits until so many more rounds have ended with a result.
func (c *connector) awaitRounds(result string, rounds float64) {
	c.t.Helper()
	name := `rounds_total{result="` + result + `"}`
	want := c.metric(name) + rounds
	poll.Await(c.t, func() error { return differs("enough rounds are "+result, c.metric(name) >= want, true) })
}

// settle waits for a round that began after the call.
func (c *connector) settle() {
	c.t.Helper()
	c.awaitRounds("ok", 2)
}

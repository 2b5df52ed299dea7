package slurm_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"path/filepath"
	"syscall"
	"testing"

	"acquired/jepsen/estate"
	"acquired/jepsen/internal/testutil"
	pb "acquired/proto/acquired/v1"
)

// office is an administrator who is logged in to the console.
type office struct {
	t       testing.TB
	console string
	browser *http.Client
}

func (b *bank) logInOffice() office {
	b.t.Helper()
	const principal, password = "/user/office", "four-or-five-long-words"
	ctx := b.t.Context()
	b.do("identity create --parents " + principal)
	operations := []string{"View", "Read", "Write", "Admin", "Spend"}
	testutil.Must(b.client.Permission.Grant(ctx, &pb.GrantPermissionRequest{Path: "/", Operations: operations, To: []string{principal}}))
	testutil.Must(b.client.Identity.SetPassword(ctx, &pb.SetPasswordRequest{Principal: principal, Password: password}))
	o := office{b.t, fmt.Sprint("http://localhost:", b.cluster.BasePort+4), &http.Client{Jar: testutil.Must(cookiejar.New(nil))}}
	o.submit("/login", url.Values{"principal": {principal}, "password": {password}}, "Log out")
	return o
}

// submit sends a form, and checks the page that follows.
func (o office) submit(address string, form url.Values, want string) {
	o.t.Helper()
	res := testutil.Must(o.browser.PostForm(o.console+address, form))
	defer res.Body.Close()
	testutil.WantContains(o.t, string(testutil.Must(io.ReadAll(res.Body))), want)
}

// runQueuedJob runs a job of games on a worker of a new queue, and returns it once it has ended.
func (b *bank) runQueuedJob() *pb.JobDescription {
	b.t.Helper()
	ctx, files := b.t.Context(), b.cluster.Dir
	workerContext, userContext := filepath.Join(files, "worker.context"), filepath.Join(files, "games.context")
	b.do("identity create --parents /workload/other") // for the directory, in which the worker gets its identity
	b.cluster.Run("queue", "create", "batch", "--price", "3600 SU per core-hour", "--worker-context", workerContext, "--files", files)
	b.cluster.Run("identity", "certificate", "/user/games", "--files", files, "--context-file", userContext)
	users := []string{"/user/games", "/workload/batch-worker"}
	testutil.Must(b.client.Permission.Grant(ctx, &pb.GrantPermissionRequest{Path: "/", Operations: []string{"View"}, To: users}))
	testutil.Must(b.client.Permission.Grant(ctx, &pb.GrantPermissionRequest{Path: "/queue/batch", Operations: []string{"Submit"}, To: users[:1]}))

	worker := b.cluster.Command(ctx, "--context", workerContext, "worker", "run", "batch", "--uid-range", "200000-200999")
	worker.Cancel = func() error { return worker.Process.Signal(syscall.SIGTERM) }
	if err := worker.Start(); err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() { _ = worker.Wait() }) // the test's context has ended by then

	b.cluster.Run("--context", userContext, "job", "submit", "batch", "--project", b.project, "--time", "1m", "--", "sleep", "1")
	var job *pb.JobDescription
	poll.Await(b.t, func() error {
		job = testutil.Must(b.client.Job.List(ctx, &pb.JobsRequest{Queue: "/queue/batch"})).Jobs[0]
		return differs("the outcome of the queued job", job.Outcome, "succeeded")
	})
	return job
}

// accountOfTheConsole: an account that is opened and made a payer in the console pays for both kinds of job.
func accountOfTheConsole(t *testing.T, slurm *estate.Server) {
	b := newBank(t, slurm, "console")
	office := b.logInOffice()
	b.do("project create " + b.project + " --manager /user/office")
	b.do("project member add " + b.project + " /user/games")
	office.submit("/do/open-account", url.Values{"account": {b.name}, "asset": {"su"}, "overdraft": {"6000"}}, "Opened "+b.account)
	office.submit("/do/set-payer", url.Values{"project": {b.project}, "source": {b.name}}, "as a payer")
	balance := func(account string) string {
		return testutil.Must(b.client.Ledger.Balance(t.Context(), &pb.BalanceRequest{Path: account})).Balance
	}

	job := b.runQueuedJob()
	wantEqual(t, "the payer of the queued job", job.Payer, b.account)
	poll.Await(t, func() error {
		return differs("the queued job is paid", balance("/account/centre/revenue/batch") != "0.00", true)
	})
	wantEqual(t, "the balance after the queued job", balance(b.account), "-"+balance("/account/centre/revenue/batch"))

	b.connect("")
	b.awaitState("COMPLETED", b.submit(b.name, 1, "sleep 2"))
	b.wantAllPaid(1)
}

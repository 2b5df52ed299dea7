package console_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

// startOffice is startCentre with an administrator who may create resources and name roles.
func startOffice(t *testing.T) (*servertest.Cluster, *browser) {
	t.Helper()
	cluster := startCentre(t)
	check(t)(cluster.Operator().Claim.PutResource(t.Context(), &pb.PutResourceRequest{Path: "/resource/cores"}))
	cluster.Clause("/resource", "Write", "/role/admin")
	cluster.Clause("/resource", "Admin", "/role/admin")
	cluster.Clause("/role", "UseRole", "/role/admin")
	return cluster, logIn(t, cluster, "/user/admin")
}

func (b *browser) newResource(name, kind string, more ...string) page {
	b.t.Helper()
	typed := []string{"resource", name, "kind", kind, "price", "2", "asset", "EUR"}
	return b.submit(b.get("/do/create-resource"), append(typed, more...)...)
}

func TestNewResource(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, admin := startOffice(t)
		manager := logIn(t, cluster, "/user/manager")
		manager.newResource("hpc", "slurm").want(t, 403, "requires Write on /resource", "<button>Save</button>")
		for _, mistake := range [][]string{{"price", "cheap"}, {"price", "0.0000000000001"}, {"weight", "0"}, {"asset", "a b"}, {"resource", "a b"}, {"resource", "/data/a"}} {
			admin.newResource("hpc", "slurm", mistake...).want(t, 400, `aria-invalid="true"`)
		}
		admin.newResource("hpc", "free").says(t, "has no prices")
		manager.get("/do/grant-allocation?project=/project/p").says(t, "There is no pool")

		admin.newResource("hpc", "slurm").says(t, "2 EUR per billed core-hour", "the pool hpc")
		admin.newResource("hpc/tape", "service").says(t, "2 EUR per unit", "the pool hpc-tape")
		admin.newResource("hpc-tape", "service").want(t, 409, "already exists for other resources")
		check(t)(cluster.Operator().Ledger.OpenAccount(t.Context(), &pb.OpenAccountRequest{Path: "/account/centre/pool/old", Asset: "EUR"}))
		manager.get("/do/request-project").says(t, "hpc (in EUR) hpc-tape (in EUR), for hpc/tape old (in EUR), for all resources")
	})
}

func TestRefusedResourceChangesNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, admin := startOffice(t)
		api, must := cluster.Operator(), check(t)
		admin.newResource("hpc", "slurm").says(t, "Created")
		must(api.Ledger.OpenAccount(t.Context(), &pb.OpenAccountRequest{Path: "/account/centre/revenue/tape", Asset: "EUR"}))
		cluster.Make("/role/finance")
		cluster.Clause("/account/centre/revenue/tape", "Spend", "/role/finance")
		must(api.Ledger.OpenAccount(t.Context(), &pb.OpenAccountRequest{Path: "/account/centre/revenue/gpu", Asset: "EUR"}))
		state := func() string {
			accounts, err := api.Ledger.Accounts(t.Context(), &pb.AccountsRequest{})
			must(accounts, err)
			plans, err := api.Usage.Plans(t.Context(), &pb.PlansRequest{Resource: "/resource/hpc"})
			must(plans, err)
			return fmt.Sprint(len(accounts.Accounts), plans.Plans)
		}
		want := state()
		for name, status := range map[string]int{"hpc": 409, "gpu": 409, "tape": 403, strings.Repeat("long/", 13) + "name": 400} {
			admin.newResource(name, "slurm", "asset", "SU").want(t, status)
			if got := state(); got != want {
				t.Fatalf("%s: got %s, want %s", name, got, want)
			}
		}
		must(api.Ledger.CreateAsset(t.Context(), &pb.CreateAssetRequest{Code: "SU"})) // refused if a form has created it
	})
}

func TestFormsGrantForTheResourceWithThePoolsName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, admin := startOffice(t)
		const source = "/account/centre/pool/cores"
		check(t)(cluster.Operator().Ledger.OpenAccount(t.Context(), &pb.OpenAccountRequest{Path: source, Asset: "EUR", Overdraft: "unlimited"}))
		typed := []string{"source", source, "amount", "100", "end", "2099-12-31"}
		admin.submit(admin.get("/do/grant-allocation?project=/project/p"), typed...).says(t, "for cores")

		manager := logIn(t, cluster, "/user/manager")
		form := manager.get("/do/request-project")
		form.says(t, "cores (in EUR)", "!all resources")
		manager.submit(form, append(typed, "title", "Größe")...).says(t, "Only for", "grosse")
	})
}

func TestNewAccountSubmittedTwice(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, admin := startOffice(t)
		form := admin.get("/do/open-account")
		typed := []string{"account", "erc", "asset", "EUR", "overdraft", "unlimited", "role", "admin"}
		admin.submit(form, append(typed, "role", "amdin")...).want(t, 404, `aria-invalid="true"`)
		admin.submit(form, append(typed, "role", "/user/admin")...).want(t, 400, `aria-invalid="true"`)
		admin.submit(form, append(typed, "cost-code", strings.Repeat("7", 9000))...).want(t, 400, `aria-invalid="true"`)
		admin.submit(form, append(typed, "role", "/role")...).want(t, 400, `aria-invalid="true"`)
		for range 2 {
			admin.submit(form, typed...).says(t, "Opened /account/erc", "!not saved")
		}
		admin.submit(admin.get("/do/open-account"), typed...).want(t, 409, `aria-invalid="true"`)
	})
}

func TestRefundAJobOfAQueue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, admin := startOffice(t)
		ctx, must := t.Context(), check(t)
		admin.newResource("farm", "queue", "price", "3600").says(t, "per core-hour")
		grant := admin.get("/do/grant-allocation?project=/project/p")
		admin.submit(grant, "source", "farm", "amount", "100", "end", "2099-12-31").says(t, "for farm")
		must(cluster.Operator().Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: "/queue/q", Resource: "/resource/farm", Plan: "basic"}))
		cluster.Clause("/queue", "Submit")
		cluster.Clause("/queue", "Work")

		size, worker := &pb.JobSize{CoreThousandths: 1000}, cluster.As("/user/other").Job
		spec := &pb.JobSpec{Queue: "/queue/q", Project: "/project/p", Command: []string{"true"}, Size: size, TimeLimitSeconds: 10}
		must(cluster.As("/user/member").Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}}))
		joined, err := worker.Join(ctx, &pb.JoinWorkersRequest{Queues: []string{"/queue/q"}, Size: size, LeaseSeconds: 60})
		must(joined, err)
		taken, err := worker.Take(ctx, &pb.TakeJobsRequest{Worker: joined.Worker, Free: size, Max: 1})
		must(taken, err)
		job := taken.Jobs[0]
		time.Sleep(10 * time.Second) // in virtual time
		must(worker.Complete(ctx, &pb.CompleteJobRequest{Id: job.Id, Token: job.Token, Milliseconds: 10_000}))

		logIn(t, cluster, "/user/member").get("/jobs/"+job.Id).says(t, "Cost 10.00 EUR", "!Refund")
		admin.get("/jobs/"+job.Id).want(t, 200, "/do/refund-job?")
		form := admin.get("/do/refund-job?asset=EUR&id=" + job.Id)
		form.want(t, 200, `name="preview"`)
		tooMuch := admin.submit(form, "amount", "40 EUR", "reason", "slow disk", "preview", "on")
		tooMuch.want(t, 409, ">Cannot refund 40.00 EUR")
		tooMuch.refusesField(t, "amount", "Cannot refund")
		const table = "Effect Account Project Amount refunded /account/centre/pool/farm/allocation-1 /project/p 4.00 EUR"
		preview := admin.submit(form, "amount", "4 EUR", "reason", "slow disk", "preview", "on")
		preview.says(t, table, "Already refunded 0")
		admin.submit(preview, "amount", "4 EUR", "reason", "slow disk").says(t, table, "Refunded 4 EUR of the job's cost.")
		admin.get("/jobs/"+job.Id).says(t, "!"+table)
		admin.get("/do/refund-job?id="+job.Id).says(t, "Already refunded 4")
		admin.get("/projects/p").says(t, "Left 94.00 EUR")
	})
}

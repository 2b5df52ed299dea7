package console_test

import (
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
)

func TestAnAccountFromTheFormPaysFromItsOverdraft(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, admin := startOffice(t)
		api, ctx, must := cluster.Operator(), t.Context(), check(t)
		admin.newResource("farm", "queue", "price", "3600").says(t, "per core-hour")
		admin.newResource("tape", "service").says(t, "2 EUR per unit")
		must(api.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: "/queue/q", Resource: "/resource/farm", Plan: "basic"}))
		cluster.Clause("/queue", "Submit")
		admin.submit(admin.get("/do/open-account"), "account", "erc", "asset", "EUR", "overdraft", "100").says(t, "Opened /account/erc")
		must(api.Project.SetPayer(ctx, &pb.SetPayerRequest{Project: "/project/p", Accounts: []string{"/account/erc"}, Resources: []string{"/resource"}}))

		spec := &pb.JobSpec{Queue: "/queue/q", Project: "/project/p", Command: []string{"true"}, TimeLimitSeconds: 10}
		must(cluster.As("/user/member").Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}}))
		balance, err := api.Ledger.Balance(ctx, &pb.BalanceRequest{Path: "/account/erc"})
		if err != nil || balance.DebitsPending != "10.00" {
			t.Errorf("got %v and %v, want 10.00 reserved for the job", balance, err)
		}

		// Usage that waits for its settlement is a debt only if the rest of the overdraft cannot pay it.
		plans, err := api.Usage.Plans(ctx, &pb.PlansRequest{Resource: "/resource/tape"})
		must(plans, err)
		use := func(id, units string) {
			measures := []*pb.UsageMeasure{{Name: plans.Plans[0].Metrics[0].Name, Quantity: units}}
			must(api.Usage.Submit(ctx, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{{
				Id: id, Project: "/project/p", Resource: "/resource/tape", Plan: "basic", Instance: "a", EndUnixNanos: time.Now().UnixNano(), Measures: measures,
			}}}))
		}
		use("within", "45")
		admin.get("/projects/p").says(t, "!owes")
		admin.get("/").says(t, "No project is in debt", "Every project can pay its bills")
		use("beyond", "1")
		admin.get("/projects/p").says(t, "owes")
		admin.get("/").says(t, "Projects in trouble 1")
	})
}

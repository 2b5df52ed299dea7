package console_test

import (
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
)

func TestGiveACreditAndTakeItBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, admin := startOffice(t)
		ctx, must := t.Context(), check(t)
		admin.newResource("farm", "queue", "price", "1").says(t, "per core-hour")
		admin.submit(admin.get("/do/grant-allocation?project=/project/p"), "source", "farm", "amount", "100", "end", "2099-12-31").says(t, "for farm")
		time.Sleep(time.Second) // in virtual time
		now := time.Now().UTC()
		must(cluster.Operator().Usage.Submit(ctx, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{{
			Id: "ten-hours", Project: "/project/p", Resource: "/resource/farm", Plan: "basic", Instance: "one",
			StartUnixNanos: now.UnixNano(), EndUnixNanos: now.UnixNano(), Measures: []*pb.UsageMeasure{{Name: "core", Quantity: "36000000000"}},
		}}}))
		must(cluster.Operator().Usage.Settle(ctx, &pb.SettleUsageRequest{Project: "/project/p"}))

		logIn(t, cluster, "/user/member").get("/statements/p").says(t, "!Give a credit")
		admin.get("/statements/p").want(t, 200, "/do/give-credit?", "/do/undo-credit?")
		of := "?project=/project/p&month=" + now.Format("2006-01") + "-01"
		const row = " /account/centre/pool/farm/allocation-1 /project/p 9.00 EUR"
		preview := admin.submit(admin.get("/do/give-credit"+of), "resource", "farm", "amount", "9", "reason", "outage", "preview", "on")
		preview.says(t, "refunded"+row, "!Gave the credit")
		admin.submit(preview, "resource", "farm", "amount", "9", "reason", "outage").says(t, "refunded"+row, "Gave the credit", "Left 99.00 EUR")
		admin.submit(admin.get("/do/undo-credit"+of), "resource", "farm", "amount", "10", "reason", "typo").want(t, 422, "total only 9.00 EUR")
		preview = admin.submit(admin.get("/do/undo-credit"+of), "resource", "farm", "reason", "typo", "preview", "on")
		preview.says(t, "charged"+row, "!Took back")
		admin.submit(preview, "resource", "farm", "reason", "typo").says(t, "charged"+row, "Took back the credit", "Left 90.00 EUR")
	})
}

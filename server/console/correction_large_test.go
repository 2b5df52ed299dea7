//go:build !quick

package console_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/correction"
)

func TestACorrectionOfTooManyBillsSaysSoAndSucceeds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, admin := startOffice(t)
		ctx, must, operator := t.Context(), check(t), cluster.Operator()
		admin.newResource("farm", "queue", "price", "1").says(t, "per core-hour")
		admin.submit(admin.get("/do/grant-allocation?project=/project/p"), "source", "farm", "amount", "100", "end", "2099-12-31").says(t, "for farm")
		time.Sleep(time.Second) // in virtual time
		void := &pb.VoidUsageRequest{Resource: "/resource/farm", Reason: "a faulty meter"}
		var records []*pb.UsageRecord
		for i := range 300 {
			id := fmt.Sprint("team", i)
			must(operator.Project.Create(ctx, &pb.CreateProjectRequest{Path: "/project/p/" + id, Manager: "/user/member"}))
			now := time.Now().UnixNano()
			void.Ids = append(void.Ids, id)
			records = append(records, &pb.UsageRecord{
				Id: id, Project: "/project/p/" + id, Resource: void.Resource, Plan: "basic", Instance: id,
				StartUnixNanos: now, EndUnixNanos: now, Measures: []*pb.UsageMeasure{{Name: "core", Quantity: "3600000000"}},
			})
		}
		must(operator.Usage.Submit(ctx, &pb.SubmitUsageRequest{Records: records}))

		previewed, err := correction.Preview(ctx, operator, pb.Usage_Void_FullMethodName, void)
		must(previewed, err)
		preview := correction.Summarize(previewed)
		if len(preview.Effects) == 0 || !strings.Contains(preview.Incomplete, "too large to show whole") {
			t.Fatalf("the preview has %d effects and says %q, want a first part and a warning", len(preview.Effects), preview.Incomplete)
		}
		res, err := operator.Usage.Void(ctx, void)
		must(res, err)
		result := correction.Summarize(res)
		if int(res.Voided) != len(records) || result.Incomplete == "" || !slices.Contains(result.Effects, preview.Effects[0]) {
			t.Errorf("voided %d of %d records with the result %+v, want all, the previewed effects and a warning", res.Voided, len(records), result)
		}
	})
}

package billing_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// TestAListCountsAsItsRecordsDo compares lists, whose writes are buffered, with one command for each record.
func TestAListCountsAsItsRecordsDo(t *testing.T) {
	t.Parallel()
	count := func(listLength int) []*pb.Recharge {
		e, draw := centre(t), rand.New(rand.NewPCG(1, 2))
		e.grant(grantOf("40", "03-01", "03-13"))
		e.pays(physics, "1000", "/account/physics")
		e.at("2026-03-20T00:00:00Z")
		var records []*pb.UsageRecord
		for i := range 200 {
			records = append(records, e.record(fmt.Sprintf("%s 2026-03-%dT%d:00:00Z gib=%d calls=%d instance=%d space=%d",
				[]string{"store", "store", "vm"}[draw.IntN(3)], 10+draw.IntN(6), 10+draw.IntN(9), draw.IntN(1+i/4), draw.IntN(9999), draw.IntN(4), draw.IntN(2))))
		}
		var commands []*statev1.Command
		for list := range slices.Chunk(records, listLength) {
			commands = append(commands, fsmtest.Command(e.cloud, billing.Submit, &pb.SubmitUsageRequest{Records: list}))
		}
		e.Apply(commands...)
		e.settle()
		e.verify()
		return e.wantSpendingToAddUp()
	}
	want := count(1)
	if diff := cmp.Diff(want, count(50), protocmp.Transform()); diff != "" || len(want) < 100 {
		t.Errorf("the %d rows (-one by one +in lists):\n%s", len(want), diff)
	}
}

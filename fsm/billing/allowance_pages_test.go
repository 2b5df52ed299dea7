package billing_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/billing"
	"acquired/fsm/billing/internal/slurm"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
)

// TestAllowancesDoNotDependOnThePageSize checks that a long page, which skips settled bills, misses no debt or payment.
func TestAllowancesDoNotDependOnThePageSize(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	e := withCluster(newEstate(t))
	resize := allowRequest()
	for i := range 40 {
		p := fmt.Sprint("/project/lab", i)
		e.project(p)
		e.project(p + "/team")
		e.pays(p, "5", "/account/physics")
		resize.Sizes = append(resize.Sizes, &pb.AllowanceSize{Project: p})
	}
	fsmtest.Must(e.Operator, billing.Allow, resize)
	random := rand.New(rand.NewPCG(1, 1))
	for _, now := range []string{"2026-03-10T00:00:00Z", "2026-04-10T00:00:00Z", "2026-05-10T00:00:00Z"} {
		e.at(now)
		for _, size := range resize.Sizes {
			user := size.Project + []string{"", "/team"}[random.IntN(2)]
			e.ran(fmt.Sprintf("%s billing=%d project=%s", now, random.IntN(9), user))
		}
		e.wantSameAllowancesOneByOne(len(resize.Sizes))
	}
}

func (e *estate) wantSameAllowancesOneByOne(count int) {
	e.t.Helper()
	all, err := fsmtest.Ask(e.Operator, slurm.Allowances, &pb.AllowancesRequest{Limit: 1000})
	if err != nil || len(all.Allowances) != count {
		e.t.Fatalf("got %d allowances and %v, want %d", len(all.GetAllowances()), err, count)
	}
	req := &pb.AllowancesRequest{Limit: 1}
	for _, got := range all.Allowances {
		alone, err := fsmtest.Ask(e.Operator, slurm.Allowances, req)
		if err != nil || !proto.Equal(got, alone.Allowances[0]) {
			e.t.Fatalf("got %v, want %v (%v)", got, alone.GetAllowances(), err)
		}
		req.Cursor = alone.Cursor
	}
}

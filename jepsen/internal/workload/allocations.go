package workload

import (
	"cmp"
	"context"
	"strconv"
	"sync/atomic"
	"time"

	"acquired/jepsen/internal/history"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	allocationAccounts = "/account/allocations"
	allocationPool     = allocationAccounts + "/pool"
	allocationRevenue  = allocationAccounts + "/revenue"
	allocatedProject   = "/project/allocated"
	allocatedResource  = "/resource/allocated"
	// maxGrants keeps all allocations, and all their accounts, on one page.
	maxGrants, wholePage = 900, 1000
)

// allocations grants allocations that end within seconds, and charges them for usage that is often
// reported after their end.
func allocations() Workload {
	var grants atomic.Int64
	return Workload{
		Name:  "allocations",
		Model: &allocationModel{},
		Setup: func(ctx context.Context, p *Process) error {
			if err := cmp.Or(createProject(ctx, p, allocatedProject), openAccounts(ctx, p, "", allocationPool, allocationRevenue)); err != nil {
				return err
			}
			if _, err := pb.NewClaimClient(p).PutResource(ctx, &pb.PutResourceRequest{Path: allocatedResource}); err != nil {
				return err
			}
			_, err := pb.NewUsageClient(p).PutPlan(ctx, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
				Resource: allocatedResource, Name: "basic", WithoutPrice: "fail", Revenue: []string{allocationRevenue},
				Metrics: []*pb.UsageMetric{{Name: "calls", Function: "sum", Prices: []*pb.UsagePrice{{Asset: asset, Amount: "1"}}}},
			}})
			return err
		},
		Write: func(ctx context.Context, p *Process) {
			now := time.Now().Truncate(time.Millisecond)
			switch choice := p.IntN(6); {
			case choice == 0:
				_, _ = pb.NewLedgerClient(p).Transfer(ctx, transfers(transfer(p, source, allocationPool, 50)))
			case choice == 1 && grants.Add(1) <= maxGrants:
				_, _ = pb.NewAllocationClient(p).Grant(ctx, &pb.GrantAllocationRequest{
					Project: allocatedProject, Source: allocationPool, Amount: strconv.Itoa(20 + p.IntN(40)), AtEnd: oneOf(p, "return", "carry-over"),
					StartUnixNanos: now.UnixNano(), EndUnixNanos: now.Add(time.Duration(1+p.IntN(4)) * time.Second).UnixNano(),
				})
			default:
				_, _ = pb.NewUsageClient(p).Submit(ctx, &pb.SubmitUsageRequest{OnlyIfFunded: true, Records: []*pb.UsageRecord{{
					Source: "meter", Id: p.Name(), Project: allocatedProject, Resource: allocatedResource, Plan: "basic", Instance: "one",
					EndUnixNanos: now.Add(-time.Duration(p.IntN(3)) * time.Second).UnixNano(),
					Measures:     []*pb.UsageMeasure{{Name: "calls", Quantity: strconv.Itoa(1 + p.IntN(9))}},
				}}})
			}
		},
		Read: func(ctx context.Context, p *Process) {
			if p.IntN(2) == 0 && grants.Load() > 0 {
				_, _ = pb.NewAllocationClient(p).List(ctx, &pb.ListAllocationsRequest{Project: allocatedProject, Limit: wholePage})
				return
			}
			_, _ = pb.NewLedgerClient(p).Accounts(ctx, &pb.AccountsRequest{Under: allocationAccounts, Limit: wholePage})
		},
	}
}

// allocationModel has no clock, so it cannot know which allocations have ended. It knows where all
// money must be in total.
type allocationModel struct {
	deposited, granted, charged int
	// restored is set from a restore until the next write. A restore keeps the cluster's time, and
	// allocations that have ended since the backup return their money only with the next log entry.
	restored bool
}

func (m *allocationModel) Clone() history.Model { return new(*m) }

func (m *allocationModel) Restore(backup history.Model) history.Model {
	restored := *backup.(*allocationModel)
	restored.restored = true
	return &restored
}

func (m *allocationModel) Step(op *history.Op) error {
	if op.Write() {
		m.restored = false
	}
	switch req := op.Request.(type) {
	case *pb.TransferRequest:
		m.deposited += number(req.Transfers[0].Amount)
		return op.Expect()
	case *pb.GrantAllocationRequest:
		if op.Refusal == fault.Insufficient || op.Refusal == fault.Invalid { // the end passed during a fault
			return nil
		}
		m.granted += number(req.Amount)
		return op.Expect()
	case *pb.SubmitUsageRequest:
		if op.Refusal == fault.Insufficient {
			return nil
		}
		m.charged += number(req.Records[0].Measures[0].Quantity)
		return op.Expect()
	case *pb.AccountsRequest:
		var total, revenue int
		for _, a := range response[pb.AccountsResponse](op).GetAccounts() {
			if total += number(a.GetBalance().GetBalance()); a.Path == allocationRevenue {
				revenue = number(a.GetBalance().GetBalance())
			}
		}
		return expect(op, "all money, and the revenue", [2]int{total, revenue}, [2]int{m.deposited, m.charged})
	case *pb.ListAllocationsRequest:
		var granted, used, stranded int
		for _, a := range response[pb.ListAllocationsResponse](op).GetAllocations() {
			if granted, used = granted+number(a.Granted), used+number(a.Used); a.State == "ended" && a.AtEnd == "return" && !m.restored {
				stranded += number(a.Left)
			}
		}
		return expect(op, "granted, used, and left after the end", [3]int{granted, used, stranded}, [3]int{m.granted, m.charged, 0})
	}
	return unexpected(op)
}

package bench

import (
	"context"
	"fmt"
	"io"
	"time"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A sale reserves reservedTokens and uses usedTokens, at a price of 1 each.
const reservedTokens, usedTokens = 100, 7

func (b *books) salesFolder() string  { return b.folder + "-sales" }
func (b *books) salesRevenue() string { return b.salesFolder() + "/revenue" }

// sales returns a call that reserves a sale with a user's access key, and finishes it.
func sales(ctx context.Context, b *books) (call, error) {
	b.records = true
	if _, err := claims(1)(ctx, b); err != nil { // creates the user, the project and the resource
		return nil, err
	}
	user, resource := "/user/bench/"+b.run, "/resource/bench/"+b.run
	if err := b.fundSales(ctx, resource); err != nil {
		return nil, err
	}
	// A buyer needs View, which a cluster without access rules gives to nobody.
	if _, err := b.client.Permission.Grant(ctx, &pb.GrantPermissionRequest{Path: resource, Operations: []string{"View"}, To: []string{user}}); err != nil {
		return nil, err
	}
	key, err := b.client.Identity.CreateAccessKey(ctx, &pb.CreateAccessKeyRequest{Principal: user, Project: b.project(), Resource: resource})
	if err != nil {
		return nil, err
	}
	authorization := "Bearer " + key.Id + ":" + key.Secret
	atMost := []*pb.SaleMeasure{{Name: "tokens", Quantity: fmt.Sprint(reservedTokens)}}
	used := []*pb.SaleMeasure{{Name: "tokens", Quantity: fmt.Sprint(usedTokens)}}
	return func(ctx context.Context, caller, n int) (uint64, error) {
		c := pb.NewUsageClient(b.conn)
		reserved, err := c.Reserve(ctx, &pb.ReserveRequest{
			Id: b.id(caller, n), Authorization: authorization, Resource: resource, Project: b.project(), AtMost: atMost,
		})
		if err != nil {
			return 0, err
		}
		_, err = c.Finish(ctx, &pb.FinishRequest{Id: reserved.Sale.Id, Measures: used})
		return 0, err
	}, nil
}

// fundSales gives the resource a price, and the project an allocation.
func (b *books) fundSales(ctx context.Context, resource string) error {
	pool := b.salesFolder() + "/pool"
	for _, account := range []string{pool, b.salesRevenue()} {
		if _, err := b.client.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: account, Asset: asset, Overdraft: "unlimited"}); err != nil {
			return err
		}
	}
	_, err := b.client.Usage.PutPlan(ctx, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: resource, Name: "basic", WithoutPrice: "fail", Revenue: []string{b.salesRevenue()},
		Metrics: []*pb.UsageMetric{{Name: "tokens", Function: "sum", Prices: []*pb.UsagePrice{{Asset: asset, Amount: "1"}}}},
	}})
	if err != nil {
		return err
	}
	_, err = b.client.Allocation.Grant(ctx, &pb.GrantAllocationRequest{
		Project: b.project(), Source: pool, Amount: "1000000000000", EndUnixNanos: time.Now().AddDate(1, 0, 0).UnixNano(),
	})
	return err
}

// verifySales checks that each sale was paid once.
func (b *books) verifySales(ctx context.Context, count uint64) error {
	revenue, err := b.client.Ledger.Balance(ctx, &pb.BalanceRequest{Path: b.salesRevenue()})
	if err != nil {
		return err
	}
	want := fmt.Sprint(count * usedTokens)
	if revenue.Balance != want {
		return fault.Internal.New("%s has a balance of %s, but the %d sales add up to %s", b.salesRevenue(), revenue.Balance, count, want)
	}
	return nil
}

// measureTransfers runs the load with single transfers, to compare sales with.
func (f flags) measureTransfers(ctx context.Context, b *books) (*result, error) {
	before, err := usageOf(ctx, b.client, "")
	if err != nil {
		return nil, err
	}
	m, err := f.load.run(ctx, b.transfer(1))
	if err != nil {
		return nil, err
	}
	after, err := usageOf(ctx, b.client, "")
	if err != nil {
		return nil, err
	}
	f.workload = "transfer"
	r, err := f.result(m, before, after)
	return &r, err
}

// compareWithTransfers prints how many transfers cost as much as one sale.
func (r result) compareWithTransfers(w io.Writer) {
	t := r.Transfers
	cli.Row(w, "transfers", fmt.Sprintf("%.0f a second, p50 %s, CPU of the nodes %s",
		t.PerSecond, t.P50.Round(time.Microsecond), t.NodesCPU.Round(time.Microsecond)))
	cli.Row(w, "a sale costs", fmt.Sprintf("%.1f transfers by throughput, %.1f by p50 latency, %.1f by CPU of the nodes",
		t.PerSecond/r.PerSecond, float64(r.P50)/float64(t.P50), float64(r.NodesCPU)/float64(t.NodesCPU)))
}

package bench

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// workloads has the workloads by name. Each function creates anything that its workload needs besides the
// accounts, and returns the call to measure.
var workloads = map[string]func(context.Context, *books) (call, error){
	"transfer": func(_ context.Context, b *books) (call, error) { return b.transfer(1), nil },
	"list":     func(_ context.Context, b *books) (call, error) { return b.transfer(b.list), nil },
	"hold":     func(_ context.Context, b *books) (call, error) { return b.hold, nil },
	"read":     func(_ context.Context, b *books) (call, error) { return b.read, nil },
	"check":    checks,
	"claim":    claims(1),
	"claims":   claims(claimList),
	"mixed":    mixed,
	"record":   records(1),
	"records":  records(recordList),
	"sale":     sales,
	"workers":  workers,
}

func workloadNames() []string { return slices.Sorted(maps.Keys(workloads)) }

// describeLeftovers describes the data that a workload leaves in a cluster.
func (b *books) describeLeftovers(workload string) string {
	left := fmt.Sprintf("%d accounts in %s, with what they paid each other", accounts, b.folder)
	if workload == "check" || workload == "mixed" {
		left += ", " + b.program() + " and " + b.role()
	}
	if strings.HasPrefix(workload, "claim") {
		left += ", " + b.project() + " with claims, and a user and a resource for it"
	}
	if strings.HasPrefix(workload, "record") {
		left += ", " + b.project() + " with usage, and a user and a resource for it"
	}
	if workload == "sale" {
		left += ", " + b.project() + " with sales, a user and a resource for it, and accounts in " + b.salesFolder()
	}
	return left
}

func (b *books) program() string { return "/workload/bench/" + b.run }
func (b *books) role() string    { return "/role/bench/" + b.run }

// transfer returns a call that makes count transfers.
func (b *books) transfer(count int) call {
	return func(ctx context.Context, caller, n int) (uint64, error) {
		req := &pb.TransferRequest{Transfers: make([]*pb.Transfer, count)}
		for i := range req.Transfers {
			from, to := b.pair(caller, n+i)
			req.Transfers[i] = &pb.Transfer{Id: fmt.Sprintf("%s:%d", b.id(caller, n), i), Debit: from, Credit: to, Amount: "1"}
		}
		_, err := pb.NewLedgerClient(b.conn).Transfer(ctx, req)
		return uint64(count), err
	}
}

// store makes count transfers, in lists of the maximum size.
func (b *books) store(ctx context.Context, count int) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(concurrentStores)
	for n := 0; count > 0; n++ {
		list := min(count, ledger.MaxTransfers)
		count -= list
		group.Go(func() error {
			_, err := b.transfer(list)(ctx, maxCallers, n) // no caller has this number
			return err
		})
	}
	return group.Wait()
}

// hold places a hold and, with the next call, captures it.
func (b *books) hold(ctx context.Context, caller, n int) (moved uint64, err error) {
	placed := b.id(caller, n/2) + ":hold"
	if n%2 == 1 {
		capture := &pb.CaptureHold{Id: b.id(caller, n/2) + ":capture", Hold: placed}
		_, err := pb.NewLedgerClient(b.conn).Op(ctx, &pb.OpRequest{Steps: []*pb.Step{{Step: &pb.Step_Capture{Capture: capture}}}})
		return 1, err
	}
	from, to := b.pair(caller, n)
	place := &pb.PlaceHold{Id: placed, Debit: from, Credit: to, Amount: "1", LifetimeSeconds: 3600}
	_, err = pb.NewLedgerClient(b.conn).Op(ctx, &pb.OpRequest{Steps: []*pb.Step{{Step: &pb.Step_Hold{Hold: place}}}})
	return 0, err
}

func (b *books) read(ctx context.Context, caller, n int) (moved uint64, err error) {
	path, _ := b.pair(caller, n)
	_, err = pb.NewLedgerClient(b.conn).Balance(ctx, &pb.BalanceRequest{Path: path})
	return 0, err
}

// checks creates a workload principal that may spend from the accounts, and returns a call that checks this
// permission. A clause higher in the tree may deny it, which is fine because a denial takes as long.
func checks(ctx context.Context, b *books) (call, error) {
	if err := b.createSpender(ctx); err != nil {
		return nil, err
	}
	program := b.program()
	ask := func(ctx context.Context, path string) (bool, error) {
		res, err := pb.NewAclClient(b.conn).Check(ctx, &pb.CheckRequest{Principal: program, Operation: "Spend", Path: path})
		return res.GetAllowed(), err
	}
	want, err := ask(ctx, b.account(0))
	return func(ctx context.Context, caller, n int) (uint64, error) {
		path, _ := b.pair(caller, n)
		got, err := ask(ctx, path)
		if err == nil && got != want {
			err = fault.Internal.New("permission check of %s for Spend on %s returned %t, but expected %t, as for %s", program, path, got, want, b.account(0))
		}
		return 0, err
	}, err
}

// mixed returns a call that cycles through transfer, hold, read and check.
func mixed(ctx context.Context, b *books) (call, error) {
	check, err := checks(ctx, b)
	turns := []call{b.transfer(1), b.hold, b.read, check}
	return func(ctx context.Context, caller, n int) (uint64, error) {
		return turns[n%len(turns)](ctx, caller, n/len(turns))
	}, err
}

package bookkeeping

import (
	"context"
	"errors"
	"fmt"
	"io"

	"golang.org/x/sync/errgroup"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// EachHold calls do for every hold that matches the request.
func EachHold(ctx context.Context, c *client.Client, request *pb.HoldsRequest, do func(*pb.HoldResponse)) error {
	request.Limit = PageSize
	for page, err := range client.Pages(ctx, c.Ledger.Holds, request) {
		if err != nil {
			return err
		}
		for _, h := range page.Holds {
			do(h)
		}
	}
	return nil
}

// AskAccounts returns the accounts that exist and that the caller may read.
func AskAccounts(ctx context.Context, c *client.Client, paths []string) ([]*pb.AccountResponse, error) {
	answers := make([]*pb.AccountResponse, len(paths))
	calls, ctx := errgroup.WithContext(ctx)
	calls.SetLimit(ParallelCalls)
	for i, path := range paths {
		calls.Go(func() error {
			answer, err := c.Ledger.Account(ctx, &pb.AccountRequest{Path: path})
			if errors.Is(err, fault.NotFound) || errors.Is(err, fault.Denied) {
				return nil
			}
			answers[i] = answer
			return err
		})
	}
	err := calls.Wait()
	found := answers[:0]
	for _, answer := range answers {
		if answer != nil && err == nil {
			found = append(found, answer)
		}
	}
	return found, err
}

// ClosedUntil returns the end of the last closed period.
func ClosedUntil(ctx context.Context, c *client.Client) (until int64, err error) {
	answer, err := c.Ledger.Periods(client.WithRead(ctx, client.Latest), &pb.PeriodsRequest{})
	for _, period := range answer.GetPeriods() {
		until = max(until, period.UntilUnixNanos)
	}
	return until, err
}

// CreateAsset creates an asset, or accepts an identical one that a concurrent import has created.
func CreateAsset(ctx context.Context, c *client.Client, notes io.Writer, code string, scale uint32) error {
	_, err := c.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: code, Scale: scale})
	if errors.Is(err, fault.Exists) {
		if there, missing := AssetOf(ctx, c, code); missing == nil && there != nil && there.Scale == scale {
			return nil
		}
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(notes, "created asset %s with scale %d\n", code, scale)
	return nil
}

// AssetOf returns the totals of an asset, or nil if it does not exist.
func AssetOf(ctx context.Context, c *client.Client, code string) (*pb.AssetTotals, error) {
	all, err := c.Ledger.TrialBalance(client.WithRead(ctx, client.Latest), &pb.TrialBalanceRequest{})
	for _, totals := range all.GetAssets() {
		if totals.Asset == code {
			return totals, nil
		}
	}
	return nil, err
}

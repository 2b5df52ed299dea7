package main

import (
	"context"
	"fmt"
	"strings"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

func usePermissions(ctx context.Context, name, contextFile string) error {
	c, err := client.Open(ctx, contextFile)
	if err != nil {
		return err
	}
	defer c.Close()

	if err := changeAccess(ctx, c); err != nil {
		return err
	}
	return payTwice(ctx, c, name)
}

// changeAccess grants, denies and revokes an operation that no clause covers, and checks the access after each step.
func changeAccess(ctx context.Context, c *client.Client) error {
	const user, dataset = "/user/tomas", "/data/telescope"
	share, to := []string{client.OperationShare}, []string{user}
	wantAccess := func(step string, err error, want bool) error {
		if err != nil {
			return fmt.Errorf("%s: %w", step, err)
		}
		res, err := c.Acl.Check(ctx, &pb.CheckRequest{Principal: user, Operation: client.OperationShare, Path: dataset})
		if err != nil {
			return fmt.Errorf("check after %s: %w", step, err)
		}
		if res.Allowed != want {
			return fmt.Errorf("access after %s: got %t, want %t", step, res.Allowed, want)
		}
		return nil
	}

	_, err := c.Permission.Grant(ctx, &pb.GrantPermissionRequest{Path: dataset, Operations: share, To: to})
	if err := wantAccess("grant", err, true); err != nil {
		return err
	}
	_, err = c.Permission.Deny(ctx, &pb.DenyPermissionRequest{Path: dataset, Operations: share, To: to})
	if err := wantAccess("deny", err, false); err != nil {
		return err
	}
	_, err = c.Permission.Deny(ctx, &pb.DenyPermissionRequest{Path: dataset, Operations: share, To: to, Remove: true})
	if err := wantAccess("remove the denial", err, true); err != nil {
		return err
	}
	_, err = c.Permission.Revoke(ctx, &pb.RevokePermissionRequest{Path: dataset, Operations: share, To: to})
	return wantAccess("revoke", err, false)
}

// payTwice commits the same payment in two transactions, of which the second must be reported as repeated.
func payTwice(ctx context.Context, c *client.Client, name string) error {
	asset := strings.ToUpper(name) + "-R"
	buyer, seller := "/account/buyer-"+name, "/account/seller-"+name
	setup := client.NewTransaction(c)
	setup.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: asset})
	setup.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: buyer, Asset: asset, Overdraft: "100"})
	setup.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: seller, Asset: asset})
	if err := setup.Commit(ctx); err != nil {
		return err
	}
	for _, wantRepeated := range []bool{false, true} {
		tx := client.NewTransaction(c)
		payment := &pb.Transfer{Id: "order-" + name, Debit: buyer, Credit: seller, Amount: "42"}
		tx.Ledger.Transfer(ctx, &pb.TransferRequest{Transfers: []*pb.Transfer{payment}})
		if err := tx.Commit(ctx); err != nil {
			return err
		}
		if tx.Repeated() != wantRepeated {
			return fmt.Errorf("repeated: got %t, want %t", tx.Repeated(), wantRepeated)
		}
	}
	res, err := c.Ledger.Balance(ctx, &pb.BalanceRequest{Path: seller})
	if err != nil {
		return err
	}
	if res.Balance != "42" {
		return fmt.Errorf("the balance: got %s, want 42", res.Balance)
	}
	return nil
}

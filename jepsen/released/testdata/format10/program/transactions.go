package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func useTransactions(ctx context.Context, name, contextFile string) error {
	config, err := client.LoadContext(contextFile)
	if err != nil {
		return err
	}
	c, err := client.Dial(ctx, config)
	if err != nil {
		return err
	}
	defer c.Close()

	// Each transaction creates the same things, so it fails if an earlier one has left any.
	if err := onboarding(ctx, c, name, "40").DryRun(ctx); err != nil {
		return fmt.Errorf("the dry run: %w", err)
	}
	if err := onboarding(ctx, c, name, "101").Commit(ctx); !errors.Is(err, fault.Insufficient) {
		return fmt.Errorf("a transaction over the overdraft: got %v, want insufficient funds", err)
	}
	if err := onboarding(ctx, c, name, "42").Commit(ctx); err != nil {
		return err
	}
	res, err := c.Ledger.Balance(ctx, &pb.BalanceRequest{Path: "/account/funded-" + name})
	if err != nil {
		return err
	}
	if res.Balance != "42" {
		return fmt.Errorf("the balance: got %s, want 42", res.Balance)
	}
	return nil
}

// onboarding returns a transaction that creates a project and funds an account.
func onboarding(ctx context.Context, c *client.Client, name, amount string) *client.Transaction {
	asset := strings.ToUpper(name) + "-T"
	sponsor, funded := "/account/sponsor-"+name, "/account/funded-"+name
	tx := client.NewTransaction(c)
	tx.Project.Create(ctx, &pb.CreateProjectRequest{Path: "/project/funded-" + name, Manager: "/user/ada", Imported: true})
	tx.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: asset})
	tx.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: sponsor, Asset: asset, Overdraft: "100"})
	tx.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: funded, Asset: asset})
	transfer := &pb.Transfer{Id: "funding-" + name, Debit: sponsor, Credit: funded, Amount: amount}
	tx.Ledger.Transfer(ctx, &pb.TransferRequest{Transfers: []*pb.Transfer{transfer}})
	return tx
}

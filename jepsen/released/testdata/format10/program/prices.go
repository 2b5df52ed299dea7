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

type priceProgram struct {
	*client.Client
	name, asset, revenue string
}

func usePrices(ctx context.Context, name, contextFile string) error {
	c, err := client.Open(ctx, contextFile)
	if err != nil {
		return err
	}
	defer c.Close()
	p := priceProgram{Client: c, name: name, asset: strings.ToUpper(name) + "-P", revenue: "/account/prices-" + name}
	if _, err := c.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: p.asset, Scale: 2}); err != nil {
		return err
	}
	open := &pb.OpenAccountRequest{Path: p.revenue, Asset: p.asset, Metadata: []*pb.Metadatum{{Key: "example.org/program", Value: name}}}
	if _, err := c.Ledger.OpenAccount(ctx, open); err != nil {
		return err
	}
	return errors.Join(p.setPrice(ctx), p.selectAccount(ctx), p.followBalance(ctx))
}

// setPrice prepares a price in a dry run, which is refused once another price has been set.
func (p priceProgram) setPrice(ctx context.Context) error {
	resource := "/resource/prices-" + p.name
	if _, err := p.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: resource}); err != nil {
		return err
	}
	price := &pb.PriceChange{Price: "0.05 " + p.asset + " per call", Metric: "calls"}
	req := &pb.SetPriceRequest{Resource: resource, Revenue: p.revenue, Prices: []*pb.PriceChange{price}, DryRun: true}
	prepared, err := p.Usage.SetPrice(ctx, req)
	if err != nil {
		return fmt.Errorf("prepare a price: %w", err)
	}
	price.Price, req.DryRun = "0.07 "+p.asset+" per call", false
	set, err := p.Usage.SetPrice(ctx, req)
	if err != nil {
		return fmt.Errorf("set a price: %w", err)
	}
	_, err = p.Usage.PutPlan(ctx, prepared.Put)
	return errors.Join(want("the price", set.Prices[0].Amount, "0.07"), want("the outdated price", fault.KindOf(err), fault.Conflict))
}

// selectAccount finds the revenue account by its metadata.
func (p priceProgram) selectAccount(ctx context.Context) error {
	res, err := p.Ledger.Accounts(ctx, &pb.AccountsRequest{Selector: "example.org/program=" + p.name})
	if err != nil {
		return fmt.Errorf("select accounts: %w", err)
	}
	var paths []string
	for _, account := range res.Accounts {
		paths = append(paths, account.Path)
	}
	return want("the selected accounts", paths, []string{p.revenue})
}

// followBalance pays into the revenue account after the first answer, and waits for the new balance.
func (p priceProgram) followBalance(ctx context.Context) error {
	payer := "/account/payer-" + p.name
	if _, err := p.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: payer, Asset: p.asset, Overdraft: "unlimited"}); err != nil {
		return err
	}
	transfer := &pb.Transfer{Id: "followed-" + p.name, Debit: payer, Credit: p.revenue, Amount: "3.00"}
	for balance, err := range client.Follow(ctx, p.Ledger.Balance, &pb.BalanceRequest{Path: p.revenue}) {
		if err != nil {
			return fmt.Errorf("follow a balance: %w", err)
		}
		if balance.Balance != "0.00" {
			return want("the followed balance", balance.Balance, "3.00")
		}
		if _, err := p.Ledger.Transfer(ctx, &pb.TransferRequest{Transfers: []*pb.Transfer{transfer}}); err != nil {
			return err
		}
	}
	return errors.New("following a balance has ended without an error")
}

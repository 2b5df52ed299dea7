package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"acquired/client"
	"acquired/client/service"
	pb "acquired/proto/acquired/v1"
)

type saleProgram struct {
	*client.Client
	name    string
	project string
}

func useSales(ctx context.Context, name, contextFile string) error {
	config, err := client.LoadContext(contextFile)
	if err != nil {
		return err
	}
	c, err := client.Dial(ctx, config)
	if err != nil {
		return err
	}
	defer c.Close()
	p := saleProgram{Client: c, name: name, project: "/project/sales-" + name}
	if _, err := c.Project.Create(ctx, &pb.CreateProjectRequest{Path: p.project, Manager: "/user/ada"}); err != nil {
		return err
	}
	return errors.Join(p.sales(ctx), p.archive(ctx))
}

// sales sells to a user whose key works for one service. It finishes one sale, and releases another.
func (p saleProgram) sales(ctx context.Context) error {
	asset, resource := strings.ToUpper(p.name)+"-S", "/resource/sales-"+p.name
	funds, revenue := "/account/buyer-"+p.name, "/account/seller-"+p.name
	if _, err := p.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: asset}); err != nil {
		return err
	}
	for _, account := range []string{funds, revenue} {
		if _, err := p.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: account, Asset: asset, Overdraft: "unlimited", HoldOverdraft: true}); err != nil {
			return err
		}
	}
	if _, err := p.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: resource}); err != nil {
		return err
	}
	tokens := &pb.UsageMetric{Name: "tokens", Unit: "token", Function: "sum", Prices: []*pb.UsagePrice{{Asset: asset, Amount: "2"}}}
	plan := &pb.UsagePlan{Resource: resource, Name: "basic", WithoutPrice: "fail", Metrics: []*pb.UsageMetric{tokens}, Revenue: []string{revenue}}
	if _, err := p.Usage.PutPlan(ctx, &pb.PutPlanRequest{Plan: plan}); err != nil {
		return err
	}
	payer := &pb.SetPayerRequest{Project: p.project, Resources: []string{resource}, Accounts: []string{funds}, KeepOthers: true}
	if _, err := p.Project.SetPayer(ctx, payer); err != nil {
		return err
	}
	buyer := "/user/buyer-" + p.name
	create := &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: buyer}}}
	if _, err := p.Acl.Change(ctx, &pb.ChangeRequest{Changes: []*pb.Change{create}}); err != nil {
		return err
	}
	if _, err := p.Project.AddMember(ctx, &pb.AddMemberRequest{Project: p.project, Principal: buyer}); err != nil {
		return err
	}
	key, err := p.Identity.CreateAccessKey(ctx, &pb.CreateAccessKeyRequest{Principal: buyer, Project: p.project, Resource: resource})
	if err != nil {
		return err
	}

	seller := service.New(p.Client, resource)
	order := service.Order{Authorization: "Bearer " + key.Id + ":" + key.Secret, AtMost: service.Measures{"tokens": 100}, For: time.Hour}
	finished, err := seller.Reserve(ctx, order)
	if err != nil {
		return err
	}
	if _, err := finished.Finish(ctx, service.Measures{"tokens": 21}); err != nil {
		return err
	}
	order.ID = "second"
	released, err := seller.Reserve(ctx, order)
	if err != nil {
		return err
	}
	open, err := seller.OpenSales(ctx, order.ID)
	if err != nil || len(open) != 1 || open[0].Id != released.ID {
		return fmt.Errorf("the open sales of the order: got %v and %v, want only %s", open, err, released.ID)
	}
	if err := released.Release(); err != nil {
		return err
	}
	res, err := p.Ledger.Balance(ctx, &pb.BalanceRequest{Path: funds})
	return errors.Join(err, want("the buyer", finished.User, buyer),
		want("the balance", res.GetBalance(), "-42"), want("the reserved amount", res.GetDebitsPending(), "0"))
}

func (p saleProgram) archive(ctx context.Context) error {
	for _, archived := range []bool{true, false} {
		if _, err := p.Project.Change(ctx, &pb.ChangeProjectRequest{Path: p.project, Archived: &archived}); err != nil {
			return err
		}
		_, err := p.Project.AddMember(ctx, &pb.AddMemberRequest{Project: p.project, Principal: "/user/una"})
		if refused := err != nil; refused != archived {
			return fmt.Errorf("a new member with archived=%t: got the error %v", archived, err)
		}
	}
	return nil
}

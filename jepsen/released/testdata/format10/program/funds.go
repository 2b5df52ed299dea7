package main

import (
	"context"
	"errors"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

type fundProgram struct {
	*client.Client
	name    string
	project string
}

func useFunds(ctx context.Context, name, contextFile string) error {
	config, err := client.LoadContext(contextFile)
	if err != nil {
		return err
	}
	c, err := client.Dial(ctx, config)
	if err != nil {
		return err
	}
	defer c.Close()
	p := fundProgram{Client: c, name: name, project: "/project/funds-" + name}
	if _, err := c.Project.Create(ctx, &pb.CreateProjectRequest{Path: p.project, Manager: "/user/ada"}); err != nil {
		return err
	}
	return errors.Join(p.funds(ctx), p.members(ctx), p.history(ctx))
}

// funds charges a past month to two accounts, moves the charge to one of them, and credits a part.
func (p fundProgram) funds(ctx context.Context) error {
	asset, resource := strings.ToUpper(p.name)+"-F", "/resource/funds-"+p.name
	first, second, revenue := "/account/first-"+p.name, "/account/second-"+p.name, "/account/revenue-"+p.name
	march := time.Date(2026, time.March, 1, 0, 0, 0, 0, time.UTC).UnixNano()
	if _, err := p.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: asset}); err != nil {
		return err
	}
	for _, account := range []string{first, second, revenue} {
		if _, err := p.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: account, Asset: asset, Overdraft: "unlimited"}); err != nil {
			return err
		}
	}
	if _, err := p.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: resource}); err != nil {
		return err
	}
	calls := &pb.UsageMetric{Name: "calls", Unit: "call", Function: "sum", Prices: []*pb.UsagePrice{{Asset: asset, Amount: "2"}}}
	plan := &pb.UsagePlan{Resource: resource, Name: "basic", WithoutPrice: "fail", Metrics: []*pb.UsageMetric{calls}, Revenue: []string{revenue}}
	if _, err := p.Usage.PutPlan(ctx, &pb.PutPlanRequest{Plan: plan}); err != nil {
		return err
	}
	payer := &pb.SetPayerRequest{
		Project: p.project, Resources: []string{resource}, StartUnixNanos: march,
		Accounts: []string{first, second}, Shares: []string{"60", "40"},
	}
	if _, err := p.Project.SetPayer(ctx, payer); err != nil {
		return err
	}
	record := &pb.UsageRecord{
		Id: p.name, Project: p.project, Resource: resource, Plan: "basic", Instance: "one",
		StartUnixNanos: march, EndUnixNanos: march + int64(time.Hour), Measures: []*pb.UsageMeasure{{Name: "calls", Quantity: "50"}},
	}
	if _, err := p.Usage.Import(ctx, &pb.ImportUsageRequest{Records: []*pb.UsageRecord{record}, Charge: true}); err != nil {
		return err
	}
	if _, err := p.Usage.Settle(ctx, &pb.SettleUsageRequest{Project: p.project}); err != nil {
		return err
	}
	if err := errors.Join(p.wantBalance(ctx, first, "-60"), p.wantBalance(ctx, second, "-40")); err != nil {
		return err
	}

	payer.Accounts, payer.Shares = []string{second}, nil
	if _, err := p.Project.SetPayer(ctx, payer); err != nil {
		return err
	}
	reassign := &pb.ReassignRequest{Project: p.project, Resource: resource, MonthUnixNanos: march, Reason: "a late grant"}
	if _, err := p.Usage.Reassign(ctx, reassign); err != nil {
		return err
	}
	credit := &pb.CreditRequest{Project: p.project, Resource: resource, MonthUnixNanos: march, Amount: "10", Reason: "an outage"}
	if _, err := p.Usage.Credit(ctx, credit); err != nil {
		return err
	}
	return errors.Join(p.wantBalance(ctx, first, "0"), p.wantBalance(ctx, second, "-90"))
}

func (p fundProgram) wantBalance(ctx context.Context, account, balance string) error {
	res, err := p.Ledger.Balance(ctx, &pb.BalanceRequest{Path: account})
	return errors.Join(err, want("the balance of "+account, res.GetBalance(), balance))
}

func (p fundProgram) members(ctx context.Context) error {
	found, err := p.People.Find(ctx, &pb.FindPeopleRequest{Names: []string{"una"}})
	if err != nil {
		return err
	}
	una := found.Matches[0].GetPerson().GetPath()
	member := &pb.NewMember{Principal: una, EndUnixNanos: time.Now().AddDate(1, 0, 0).Truncate(time.Hour).UnixNano()}
	if _, err := p.Project.AddMembers(ctx, &pb.AddMembersRequest{Project: p.project, Members: []*pb.NewMember{member}}); err != nil {
		return err
	}
	if _, err := p.UserLimit.Set(ctx, &pb.SetUserLimitRequest{Name: "jobs", Principal: una, Limit: proto.Uint64(5000)}); err != nil {
		return err
	}
	if _, err := p.Usage.SetMemberCap(ctx, &pb.SetMemberCapRequest{Project: p.project, Amount: "25"}); err != nil {
		return err
	}
	caps, err := p.Usage.MemberCaps(ctx, &pb.MemberCapsRequest{Project: p.project})
	return errors.Join(err, want("the cap", caps.GetDefaultCap(), "25"))
}

func (p fundProgram) history(ctx context.Context) error {
	past, err := p.History.Check(ctx, &pb.PastCheckRequest{Principal: "/user/ada", Operation: "Read", Path: p.project})
	return errors.Join(err, want("the manager could Read", past.GetAllowed(), true))
}

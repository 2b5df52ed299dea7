package fsm_test

import (
	"slices"

	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/system"
	"acquired/fsm/usage"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

func used(id, plan string, end int64, measure, quantity string) *pb.UsageRecord {
	return &pb.UsageRecord{
		Source: "provider", Id: id, Project: "/project/physics", Resource: "/resource/cores", Plan: plan, Instance: "i", Space: "s", Consumer: "c",
		Region: "r", StartUnixNanos: 1e6, EndUnixNanos: end, Measures: []*pb.UsageMeasure{{Name: measure, Quantity: quantity}},
	}
}

// usageLog goes on where claimLog ends.
var usageLog = slices.Concat(claimLog, []step{
	{usage.PutPlan.Name, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: "/resource/cores", Name: "basic", WithoutPrice: "fail", Digits: 1, Revenue: []string{"/account/b"}, Metrics: []*pb.UsageMetric{
			{Name: "calls", Function: "sum", Per: 10, Unit: "ten", Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "0.5"}}},
			{Name: "size", Function: "max", Terms: []*pb.UsageTerm{{Factor: -2}, {Measures: []string{"a", "b"}}}},
			{Name: "load", Function: "gauge"},
		},
	}}},
	{usage.Submit.Name, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{
		used("a", "basic", 1e6, "calls", "12.5"), used("b", "basic", 2e6, "load", "-3"), used("c", "none", 1e6, "a", "1"), used("d", "none", 1e6, "a", "1"),
		used("a", "basic", 1e6, "calls", "1"), used("e", "basic", 2e6, "calls", "x"),
	}}},
	{usage.Retry.Name, &pb.RetryUsageRequest{Resource: "/resource/cores"}},
	{usage.Discard.Name, &pb.DiscardUsageRequest{Resource: "/resource/cores", Source: "provider", Ids: []string{"c"}, Reason: "no plan"}},
	{usage.Settle.Name, &pb.SettleUsageRequest{Project: "/project/physics"}},
	{system.Tick.Name, &statev1.TickRequest{}},
})

// intervalLog is about what moves over from Cloud Foundry Abacus.
var intervalLog = slices.Concat(usageLog, []step{
	{usage.SetTerms.Name, &pb.SetUsageTermsRequest{SlackDays: 3, KeepDays: 30}},
	{usage.PutPlan.Name, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: "/resource/cores", Name: "old", WithoutPrice: "free", Metrics: []*pb.UsageMetric{
			{Name: "memory", Function: "interval", Before: []*pb.UsageTerm{{Factor: 2, Measures: []string{"was"}}}},
		},
	}}},
	{usage.Submit.Name, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{used("f", "old", 3e6, "memory", "7"), used("g", "old", 4e6, "was", "7")}}},
})

const day = 24 * 3600e9

// allowanceLog has the commands of a scheduler's connector.
var allowanceLog = slices.Concat(allocationLog, []step{
	{usage.Allow.Name, &pb.AllowRequest{
		Resource: "/resource/cores", Plan: "basic", Measure: "calls", Connector: "a", Position: &pb.ConnectorPosition{SinceUnixNanos: 1},
		Aliases: []*pb.ProjectAliases{{Project: "/project/physics", Names: []string{"physics"}}},
		Sizes:   []*pb.AllowanceSize{{Project: "/project/physics", Want: 20, WaitingJobs: 1, Jobs: []*pb.WaitingJob{{Id: "1", Project: "/project/physics"}}}},
	}},
	{usage.Allow.Name, &pb.AllowRequest{
		Resource: "/resource/cores", Plan: "basic", Measure: "calls", Connector: "a", Records: []*pb.UsageRecord{used("k", "basic", 9e6, "calls", "4")},
	}},
	{usage.DropAllowances.Name, &pb.DropAllowancesRequest{Resource: "/resource/cores"}},
})

// allocationLog has the commands of allocations.
var allocationLog = slices.Concat(correctionLog, []step{
	{ledger.OpenAccount.Name, &pb.OpenAccountRequest{Path: "/account/pool", Asset: "USD", Overdraft: ledger.Unlimited}},
	{usage.GrantAllocation.Name, &pb.GrantAllocationRequest{Project: "/project/physics", Amount: "2", Source: "/account/pool", EndUnixNanos: day, AtEnd: "carry-over"}},
	{usage.GrantAllocation.Name, &pb.GrantAllocationRequest{Project: "/project/physics", Amount: "3", Source: "/account/pool", EndUnixNanos: 40 * day}},
	{usage.Submit.Name, &pb.SubmitUsageRequest{OnlyIfFunded: true, Records: []*pb.UsageRecord{used("j", "basic", 8e6, "calls", "4")}}},
	{usage.ChangeAllocation.Name, &pb.ChangeAllocationRequest{Allocation: "1", Add: "1"}},
	{usage.CancelAllocation.Name, &pb.CancelAllocationRequest{Allocation: "2"}},
})

// correctionLog has the corrections of format 3.
var correctionLog = slices.Concat(intervalLog, []step{
	{system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: 3}},
	{project.SetPayer.Name, &pb.SetPayerRequest{Project: "/project/physics", Accounts: []string{"/account/a"}, Resources: []string{"/resource"}}},
	{usage.Import.Name, &pb.ImportUsageRequest{Charge: true, Records: []*pb.UsageRecord{used("h", "basic", 5e6, "calls", "40"), used("i", "basic", 6e6, "load", "2")}}},
	{usage.Stop.Name, &pb.StopUsageRequest{Resource: "/resource/cores", Instance: "i", AtUnixNanos: 7e6, Reason: "lost"}},
	{usage.Void.Name, &pb.VoidUsageRequest{Resource: "/resource/cores", Ids: []string{"a", "f"}, Reason: "wrong"}},
	{usage.WriteOff.Name, &pb.WriteOffRequest{Project: "/project/physics", Resource: "/resource/cores", Reason: "no money"}},
	{usage.HoldMonth.Name, &pb.HoldMonthRequest{UntilUnixNanos: 40 * day}},
	{usage.PutPlan.Name, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: "/resource/cores", Name: "next", FromUnixNanos: 2 * day, WithoutPrice: "free", Metrics: []*pb.UsageMetric{{Name: "calls", Function: "sum"}},
	}}},
	{usage.WithdrawPlan.Name, &pb.WithdrawPlanRequest{Resource: "/resource/cores", Name: "next", Version: 1}},
	{usage.CorrectPrice.Name, &pb.CorrectPriceRequest{Resource: "/resource/cores", Name: "basic", Metric: "calls", Price: "0.25", Reason: "typo"}},
})

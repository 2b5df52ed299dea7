//go:build !quick

package billing_test

import (
	"fmt"
	"slices"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/calendar"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
)

// busyMonth returns a machine whose project has run 120,000 jobs in April. One in five took up to a week.
func busyMonth(b *testing.B, format uint32) *bench {
	const jobs = 120_000
	m := benchAt(b, format)
	m.do(claim.PutResource.Name, &pb.PutResourceRequest{Path: hpc})
	m.do(billing.PutPlan.Name, &pb.PutPlanRequest{Plan: hpcPlan("0.013")})
	m.do(ledger.OpenAccount.Name, &pb.OpenAccountRequest{Path: grantB, Asset: "USD", Overdraft: ledger.Unlimited})
	m.now = midnight("04-01")
	for range jobs / billing.MaxRecords {
		req := &pb.SubmitUsageRequest{}
		for range billing.MaxRecords {
			m.now += 20 * calendar.Second
			req.Records = append(req.Records, m.nextJob())
		}
		m.do(billing.Submit.Name, req)
	}
	m.do(billing.Settle.Name, &pb.SettleUsageRequest{Project: physics})
	return m
}

func (m *bench) nextJob() *pb.UsageRecord {
	m.sent++
	length := int64(minute)
	if m.sent%5 == 0 {
		length *= int64(m.sent * 97 % 10_000)
	}
	return &pb.UsageRecord{
		Source: "slurm/hpc", Id: fmt.Sprint(m.sent, "-1"), Project: physics, Resource: hpc, Plan: "basic", Instance: "batch",
		StartUnixNanos: m.now - length, EndUnixNanos: m.now, Measures: []*pb.UsageMeasure{{Name: "billing", Quantity: "77"}},
	}
}

// BenchmarkBusyMonth measures for how long commands on a large bill hold other writes.
//
//	go test -run - -bench BusyMonth ./fsm/billing
func BenchmarkBusyMonth(b *testing.B) {
	for _, format := range []uint32{4, 5} {
		b.Run(fmt.Sprint("format=", format), func(b *testing.B) {
			m := busyMonth(b, format)
			measure := func(name string, run func()) {
				b.Run(name, func(b *testing.B) {
					before := m.work
					for b.Loop() {
						run()
					}
					b.ReportMetric(float64(m.work-before)/float64(b.N), "work/op")
				})
			}
			measure("count and pay", func() {
				m.do(billing.Submit.Name, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{m.nextJob()}, OnlyIfFunded: true})
			})
			accounts := []string{"/account/physics", grantB}
			measure("reassign", func() {
				slices.Reverse(accounts)
				m.do(project.SetPayer.Name, &pb.SetPayerRequest{
					Project: physics, Accounts: accounts[:1], Resources: []string{"/resource"}, StartUnixNanos: midnight("04-01"),
				})
				m.do(billing.Reassign.Name, &pb.ReassignRequest{Project: physics, Resource: hpc, Reason: "new dates"})
			})
		})
	}
}

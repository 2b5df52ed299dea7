package billing_test

import (
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// submitAsSale submits an ordinary record with the source and the id of a sale.
func (s *shop) submitAsSale(sale *pb.Sale, used string) {
	s.t.Helper()
	res := fsmtest.Must(s.cloud, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{{
		Source: "sale", Id: sale.Id, Project: physics, Resource: llm, Plan: "basic", Instance: "llm", Consumer: bo,
		EndUnixNanos: sale.ReservedUnixNanos, Measures: []*pb.UsageMeasure{{Name: "tokens", Quantity: used}},
	}}})
	wantText(s.t, "the record", res.Results[0].State, "counted")
}

func TestACorrectedSaleHasNoReceipt(t *testing.T) {
	s := newShop(t, "0.01")
	sale := s.finish(s.reserve("one", 500), 500)
	s.void(llm, sale.Id)
	s.submitAsSale(sale, "5")
	_, err := s.receipt(s.bo, &pb.UsageReceiptRequest{Id: sale.Id})
	wantRefusal(t, err, fault.Conflict, "voided")
}

// Otherwise the service would do work that Finish cannot charge.
func TestAnOrderThatHasARecordIsRefused(t *testing.T) {
	s := newShop(t, "0.01")
	backup := s.Save()
	lost := s.reserve("one", 500)
	s.Restore(backup)
	s.submitAsSale(lost, "100")
	_, err := fsmtest.Do(s.cloud, billing.Reserve, s.order(bo, "one", 500))
	wantRefusal(t, err, fault.Conflict, "was already used, and has the usage record")
}

func TestAVoidAfterASaleLowersTheWriteOffFirst(t *testing.T) {
	s := newShop(t, "0.01")
	s.finish(s.reserve("paid", 1000), 1000)
	account := s.allocations()[0].Account
	unpaid := s.reserve("unpaid", 0)
	s.setFrozen(account, true)
	s.finish(unpaid, 500)
	fsmtest.Must(s.Operator, billing.WriteOff, &pb.WriteOffRequest{Project: physics, Resource: llm, MonthUnixNanos: monthStart("2026-03"), Reason: "frozen"})
	s.setFrozen(account, false)

	s.finish(s.reserve("later", 2000), 2000)
	s.void(llm, unpaid.Id)
	s.wantFunds("30.00", "0.00")
	s.verify()
}

func TestASaleThatOutlastsItsMonthIsNamedInTheNextFile(t *testing.T) {
	s := newShop(t, "0.01")
	s.at("2026-03-31T12:00:00Z")
	order := s.order(bo, "one", 500)
	order.LifetimeSeconds = 7 * 86400
	sale := fsmtest.Must(s.cloud, billing.Reserve, order).Sale
	s.wait(5 * 24)
	s.finish(sale, 100)
	s.wantFile("2026-03", "final: ")
	s.wantFile("2026-04", "open: 2026-03 payment pool/allocation-1 1.00 1 usage was reported late "+sale.Id)
	s.verify()
}

func TestACapInAnotherAssetLimitsTheSalesThatItCounts(t *testing.T) {
	s := newShop(t, "0.01")
	s.withEuros()
	s.paysOnlyFor(vm, "100", "/account/grant-eur")
	plan := llmPlan("0.01")
	plan.Revenue = append(plan.Revenue, "/account/cloud-eur")
	plan.Metrics[0].Prices = append(plan.Metrics[0].Prices, &pb.UsagePrice{Asset: "EUR", Amount: "0.02"})
	plan.Name = "both"
	s.put(plan)
	order := func(atMost int) *statev1.ReserveSale {
		o := s.order(bo, "", atMost)
		o.Plan = plan.Name
		return o
	}
	fsmtest.Must(s.Operator, billing.SetMemberCap, &pb.SetMemberCapRequest{Project: physics, Amount: "5", Asset: "EUR"})
	s.finish(fsmtest.Must(s.cloud, billing.Reserve, order(200)).Sale, 100)
	fsmtest.Must(s.cloud, billing.Reserve, order(100))
	_, err := fsmtest.Do(s.cloud, billing.Reserve, order(51))
	wantRefusal(t, err, fault.Insufficient, "2.00 used and 2.00 reserved")
	fsmtest.Must(s.cloud, billing.Reserve, order(50))
	s.verify()
}

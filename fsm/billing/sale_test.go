package billing_test

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	llm = "/resource/llm"
	bo  = "/user/bo"
)

func llmPlan(price string) *pb.UsagePlan {
	return &pb.UsagePlan{Resource: llm, Name: "basic", WithoutPrice: "fail", Revenue: []string{"/account/cloud"}, Metrics: []*pb.UsageMetric{
		{Name: "tokens", Function: "sum", Prices: []*pb.UsagePrice{{Asset: "USD", Amount: price}}},
	}}
}

// shop is a centre that sells tokens. Its project has an allocation of 100.00, and bo as a member.
type shop struct {
	*estate
	bo *fsmtest.Client
}

func newShop(t *testing.T, price string) *shop {
	t.Helper()
	s := &shop{estate: centre(t)}
	fsmtest.Must(s.Operator, claim.PutResource, &pb.PutResourceRequest{Path: llm})
	s.put(llmPlan(price))
	s.grant(grantOf("100", "03-01", "06-01"))
	s.bo = s.join(physics, bo)
	return s
}

func tokens(n int) []*pb.SaleMeasure {
	return []*pb.SaleMeasure{{Name: "tokens", Quantity: strconv.Itoa(n)}}
}

func (s *shop) order(user, id string, atMost int) *statev1.ReserveSale {
	caller := &statev1.Caller{Principal: user, Method: command.ByCertificate, IssuedUnixNanos: s.Position().Time + calendar.Second}
	return &statev1.ReserveSale{Id: id, User: caller, Resource: llm, Project: "physics", AtMost: tokens(atMost)}
}

func (s *shop) reserve(id string, atMost int) *pb.Sale {
	s.t.Helper()
	return fsmtest.Must(s.cloud, billing.Reserve, s.order(bo, id, atMost)).Sale
}

func (s *shop) finish(sale *pb.Sale, used int) *pb.Sale {
	s.t.Helper()
	return fsmtest.Must(s.cloud, billing.Finish, &pb.FinishRequest{Id: sale.Id, Measures: tokens(used)}).Sale
}

func (s *shop) wantFunds(used, reserved string) {
	s.t.Helper()
	a := s.allocations()[0]
	wantText(s.t, "used and reserved", a.Used+" "+a.Reserved, used+" "+reserved)
}

func (s *shop) receipt(by *fsmtest.Client, req *pb.UsageReceiptRequest) (string, error) {
	res, err := fsmtest.Do(by, billing.Receipt, req)
	if err != nil {
		return "", err
	}
	document, err := fsmtest.Ask(by, ledger.Document, &pb.DocumentRequest{Id: res.Documents[0]})
	return document.GetText(), err
}

func wantRefusal(t *testing.T, err error, kind fault.Kind, part string) {
	t.Helper()
	if fault.KindOf(err) != kind || !strings.Contains(err.Error(), part) {
		t.Errorf("got %v, want a fault of the kind %s with %q", err, kind, part)
	}
}

func TestASaleFromReservationToRefund(t *testing.T) {
	s := newShop(t, "0.01")
	sale := s.reserve("one", 4096)
	s.wantFunds("0.00", "40.96")
	s.verify()
	_, err := s.receipt(s.bo, &pb.UsageReceiptRequest{Id: sale.Id})
	wantRefusal(t, err, fault.Conflict, "only a finished sale")

	sale = s.finish(sale, 120)
	wantText(t, "the sale", strings.Join([]string{sale.State, sale.User, sale.Project, sale.Cost, sale.Paid}, " "), "finished /user/bo /project/physics 1.20 1.20")
	s.wantFunds("1.20", "0.00")
	wantText(t, "the statement's payments", s.statementIn(s.Operator, "2026-03").Payments, "1.20")
	s.verify()

	for _, reader := range []*fsmtest.Client{s.cloud, s.bo} {
		text, err := s.receipt(reader, &pb.UsageReceiptRequest{Id: sale.Id})
		if err != nil || !strings.HasSuffix(text, "used: 120 tokens\nasset: USD\ncost: 1.20\ncaptured: 1.20\n") {
			t.Errorf("got the receipt %q (%v), want one for 120 tokens at 1.20", text, err)
		}
	}
	colleague := s.join(physics, "/user/cy")
	_, err = s.receipt(colleague, &pb.UsageReceiptRequest{Id: sale.Id})
	wantRefusal(t, err, fault.NotFound, "does not exist, or you do not have permission")
	_, err = fsmtest.Do(s.bo, billing.Finish, &pb.FinishRequest{Id: s.reserve("two", 100).Id})
	wantRefusal(t, err, fault.NotFound, "does not exist, or you do not have permission")

	if _, err := fsmtest.Ask(s.Operator, billing.Records, &pb.UsageRecordsRequest{Resource: llm, Id: sale.Id}); err != nil {
		t.Errorf("the sale's record, without its source: %v", err)
	}
	fsmtest.Must(s.Operator, billing.Void, &pb.VoidUsageRequest{Resource: llm, Ids: []string{sale.Id}, Reason: "a wrong answer"})
	s.finish(sale, 120) // a late repeat must not charge again
	s.wait(2)
	s.wantFunds("0.00", "0.00")
	_, err = s.receipt(s.bo, &pb.UsageReceiptRequest{Id: sale.Id})
	wantRefusal(t, err, fault.Conflict, "voided")
	s.verify()
}

func TestARefusedOrderSaysWhyAndKeepsItsID(t *testing.T) {
	s := newShop(t, "0.01")
	for _, c := range []struct {
		change func(*statev1.ReserveSale)
		kind   fault.Kind
		want   string
	}{
		{func(o *statev1.ReserveSale) { o.AtMost = tokens(10_001) }, fault.Insufficient, "/project/physics has insufficient funds"},
		{func(o *statev1.ReserveSale) { o.Project = "nowhere" }, fault.Denied, "/user/bo is not a member of /project/nowhere"},
		{func(o *statev1.ReserveSale) { o.Project = "" }, fault.Invalid, "no project"},
		{func(o *statev1.ReserveSale) { o.User.ExpiresUnixNanos = 1 }, fault.Denied, "credential"},
		{func(o *statev1.ReserveSale) { o.User = nil }, fault.Denied, "credential"},
		{func(o *statev1.ReserveSale) { o.Action = "lmm/Infer" }, fault.Denied, "is not allowed to perform the action"},
		{func(o *statev1.ReserveSale) { o.Plan = "gold" }, fault.NotFound, "has no plan"},
		{func(o *statev1.ReserveSale) { o.Resource = vm }, fault.Invalid, "all its metrics must be sums"},
		{func(o *statev1.ReserveSale) { o.AtMost = nil }, fault.Invalid, "1 to 32"},
		{func(o *statev1.ReserveSale) { o.AtMost = tokens(-1) }, fault.Invalid, "negative"},
		{func(o *statev1.ReserveSale) { o.AtMost[0].Name = "token" }, fault.Invalid, "no measure token: its measures are tokens"},
		{func(o *statev1.ReserveSale) { o.AtMost[0].Quantity = "0.5" }, fault.Invalid, "0 decimal places in a quantity: round the quantity, or allow fractions with a new plan"},
		{func(o *statev1.ReserveSale) { o.AtMost[0].Quantity = strings.Repeat("9", 30) }, fault.Invalid, "too large"},
		{func(o *statev1.ReserveSale) { o.LifetimeSeconds = 8 * 86400 }, fault.Invalid, "7 days"},
	} {
		order := s.order(bo, "one", 100)
		c.change(order)
		_, err := fsmtest.Do(s.cloud, billing.Reserve, order)
		wantRefusal(t, err, c.kind, c.want)
	}
	s.reserve("one", 10_000)
	s.wantFunds("0.00", "100.00")
}

func TestALoadedTableOfActionsLimitsSales(t *testing.T) {
	s := newShop(t, "0.01")
	reserve := func(user string) error {
		order := s.order(user, "", 1)
		order.Action = "llm/Train"
		_, err := fsmtest.Do(s.cloud, billing.Reserve, order)
		return err
	}
	before := reserve(bo)
	actions := []*pb.Action{{Name: "Train", Guards: []*pb.ActionGuard{{Names: []string{"manager"}}}}}
	fsmtest.Must(s.Operator, project.PutActions, &pb.PutActionsRequest{Service: "llm", Actions: actions})
	if err := errors.Join(before, reserve("/user/ada")); err != nil {
		t.Error(err)
	}
	wantRefusal(t, reserve(bo), fault.Denied, "is not allowed to perform the action")
}

func TestANamesakeInheritsNoSale(t *testing.T) {
	s := newShop(t, "0.01")
	fsmtest.Must(s.Operator, billing.SetMemberCap, &pb.SetMemberCapRequest{Project: physics, Amount: "5"})
	first := s.reserve("one", 500)
	s.Remove(bo)
	namesake := s.join(physics, bo)
	s.finish(first, 500)
	_, err := s.receipt(namesake, &pb.UsageReceiptRequest{Id: first.Id})
	wantRefusal(t, err, fault.NotFound, "does not exist, or you do not have permission")
	second := s.reserve("one", 500) // his cap and his ids are unused
	s.wantFunds("5.00", "5.00")

	removal := &pb.RemoveProjectRequest{Path: physics}
	_, err = fsmtest.Do(s.Operator, project.Remove, removal)
	wantRefusal(t, err, fault.Conflict, "open sales")
	s.wait(1)
	fsmtest.Must(s.Operator, project.Remove, removal)
	s.project(physics)
	_, err = fsmtest.Do(s.cloud, billing.Finish, &pb.FinishRequest{Id: second.Id, Measures: tokens(1)})
	wantRefusal(t, err, fault.Conflict, "project has been removed")
	s.verify()
}

func TestARestoreReopensASale(t *testing.T) {
	s := newShop(t, "0.01")
	saved := s.reserve("saved", 500)
	backup := s.Save()
	s.finish(saved, 100)
	lost := s.reserve("lost", 500)
	s.Restore(backup)
	_, err := fsmtest.Do(s.cloud, billing.Finish, &pb.FinishRequest{Id: lost.Id, Measures: tokens(1)})
	wantRefusal(t, err, fault.NotFound, "does not exist, or you do not have permission")
	s.finish(saved, 100)
	s.wantFunds("1.00", "0.00")
	s.verify()
}

func TestOneUserCannotTakeAllOpenSales(t *testing.T) {
	s := newShop(t, "0")
	var orders []*statev1.Command
	for range 2000 {
		orders = append(orders, fsmtest.Command(s.cloud, billing.Reserve, s.order(bo, "", 1)))
	}
	for entry := range slices.Chunk(orders, 100) {
		s.Apply(entry...)
	}
	_, err := fsmtest.Do(s.cloud, billing.Reserve, s.order(bo, "", 1))
	wantRefusal(t, err, fault.Exhausted, "2000 open sales")
	fsmtest.Must(s.cloud, billing.Reserve, s.order("/user/ada", "", 1))
	s.wait(1)
	s.reserve("", 1)
}

func TestAnOverrunThatExceedsTheFundsStopsSales(t *testing.T) {
	s := newShop(t, "0.01")
	s.finish(s.reserve("", 100), 0)
	s.finish(s.reserve("", 100), 6000)
	s.wantFunds("60.00", "0.00")
	s.finish(s.reserve("", 0), 6000)
	_, err := fsmtest.Do(s.cloud, billing.Reserve, s.order(bo, "", 100))
	wantRefusal(t, err, fault.Insufficient, "0.00 is available")
	s.verify()
}

func TestARefusalExplainsMoneyThatCannotBeUsed(t *testing.T) {
	s := newShop(t, "0.01")
	s.reserve("", 6000)
	_, err := fsmtest.Do(s.cloud, billing.Reserve, s.order(bo, "", 5000))
	wantRefusal(t, err, fault.Insufficient, "its allocations have 60.00 USD reserved for other work")
	s.setFrozen("/account/cloud", true)
	_, err = fsmtest.Do(s.cloud, billing.Reserve, s.order(bo, "", 1))
	wantRefusal(t, err, fault.Insufficient, "/project/physics cannot pay for /resource/llm: the revenue account")
}

func TestAnAuditorCanFollowASale(t *testing.T) {
	s := newShop(t, "0.01")
	auditor := s.auditor()
	sale := s.finish(s.reserve("", 500), 100)
	for name, about := range map[string]string{"usage.reserve": s.allocations()[0].Account, "usage.finish": physics} {
		lines := ask(s.estate, auditor, ledger.Audit, &pb.AuditRequest{Account: about, All: true}).Lines
		namesSale := func(l *pb.AuditLine) bool {
			return l.Command == name && strings.Contains(l.What+l.Details, sale.Id+" to "+bo)
		}
		if !slices.ContainsFunc(lines, namesSale) {
			t.Errorf("no line of %s about %s names the sale and its user", name, about)
		}
	}
}

package billing_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"acquired/fsm/billing"
	sales "acquired/fsm/billing/internal/sale"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func (s *shop) auditor() *fsmtest.Client {
	auditor := s.Principal("/user/auditor", "/role/auditor")
	s.LocalClause("/", command.View, "/role/auditor")
	s.Clause("/", command.Audit, "/role/auditor")
	return auditor
}

// openSales returns the amounts of the listed sales, from pages of one.
func (s *shop) openSales(by *fsmtest.Client, project, resource string) string {
	var amounts []string
	req := &pb.SalesRequest{Project: project, Resource: resource, Limit: 1}
	for {
		page := ask(s.estate, by, sales.List, req)
		for _, sale := range page.Sales {
			amounts = append(amounts, sale.Reserved)
		}
		if page.Cursor == "" {
			slices.Sort(amounts)
			return strings.Join(amounts, " ")
		}
		req.Cursor = page.Cursor
	}
}

func TestWhoSeesOpenSales(t *testing.T) {
	s := newShop(t, "0.01")
	s.reserve("", 100)
	s.finish(s.reserve("", 200), 1)
	s.project(physics + "/team")
	order := s.order("/user/ada", "", 300)
	order.Project = physics + "/team"
	fsmtest.Must(s.cloud, billing.Reserve, order)

	manager, stranger := s.Principal("/user/ada"), s.Principal("/user/eve")
	wantText(t, "the manager's", s.openSales(manager, physics, ""), "1.00 3.00")
	wantText(t, "the subproject's", s.openSales(manager, order.Project, ""), "3.00")
	wantText(t, "the service's", s.openSales(s.cloud, "", llm), "1.00 3.00")
	wantText(t, "another resource's", s.openSales(s.Operator, physics, vm), "")
	wantText(t, "a stranger's", s.openSales(stranger, "", ""), "")
	_, err := fsmtest.Ask(stranger, sales.List, &pb.SalesRequest{Project: physics})
	wantRefusal(t, err, fault.NotFound, "nothing at")
	_, err = fsmtest.Ask(manager, sales.List, &pb.SalesRequest{Cursor: "?"})
	wantRefusal(t, err, fault.Invalid, "cursor")
	wantText(t, "an auditor's", s.openSales(s.auditor(), "", ""), "1.00 3.00")
}

func TestAServiceSeesWhomItSellsTo(t *testing.T) {
	s := newShop(t, "0.01")
	s.reserve("", 100)
	service, reader := s.Principal("/workload/llm", "/role/provider"), s.Principal("/user/reader", "/role/reader")
	s.Clause(llm, command.Read, "/role/reader")

	sale := ask(s.estate, service, sales.List, &pb.SalesRequest{}).Sales[0]
	wantText(t, "the customer", sale.User+" "+sale.Project, bo+" "+physics)
	wantText(t, "the project's", s.openSales(service, physics, ""), "1.00")
	wantText(t, "a reader's", ask(s.estate, reader, sales.List, &pb.SalesRequest{}).Sales[0].Project, "/project/~hidden")
	_, err := fsmtest.Ask(reader, sales.List, &pb.SalesRequest{Project: physics})
	wantRefusal(t, err, fault.NotFound, "nothing at")
	_, err = fsmtest.Ask(s.Operator, sales.List, &pb.SalesRequest{Project: "/project/none", Resource: llm})
	wantRefusal(t, err, fault.NotFound, "nothing at")

	fsmtest.Must(service, billing.Finish, &pb.FinishRequest{Id: sale.Id})
	for _, project := range []string{physics, "/project/none"} {
		wantText(t, project, s.openSales(service, project, llm), "")
	}
}

func TestAnAdministratorReleasesASale(t *testing.T) {
	s := newShop(t, "0.01")
	sale := s.reserve("", 9000)
	req := &pb.ReleaseSaleRequest{Resource: llm, Id: sale.Id, Reason: "the service is gone"}
	for _, other := range []*fsmtest.Client{s.bo, s.Principal("/user/ada")} {
		if _, err := fsmtest.Do(other, billing.ReleaseSale, req); err == nil {
			t.Error("a member or the manager released the sale")
		}
	}
	_, err := fsmtest.Do(s.Operator, billing.ReleaseSale, &pb.ReleaseSaleRequest{Resource: vm, Id: sale.Id, Reason: "another resource"})
	wantRefusal(t, err, fault.NotFound, "has no sale")
	for range 2 {
		wantText(t, "the state", fsmtest.Must(s.Operator, billing.ReleaseSale, req).Sale.State, "released")
		s.wantFunds("0.00", "0.00")
	}
	hasReason := func(l *pb.AuditLine) bool { return strings.Contains(l.What, sale.Id+" of "+llm+": "+req.Reason) }
	if lines := s.auditLinesOf("usage.release_sale", physics); !slices.ContainsFunc(lines, hasReason) {
		t.Errorf("got the project's audit lines %v, want one with the sale and the reason", lines)
	}

	s.finish(sale, 7000)
	s.wantFunds("70.00", "0.00")
	_, err = fsmtest.Do(s.Operator, billing.ReleaseSale, req)
	wantRefusal(t, err, fault.Conflict, "usage void")
	s.verify()
}

func TestAnAuditorGetsReceipts(t *testing.T) {
	s := newShop(t, "0.01")
	sale := s.finish(s.reserve("", 500), 100)
	auditor := s.auditor()
	for _, req := range []*pb.UsageReceiptRequest{{Id: sale.Id}, {Project: physics, Resource: llm}} {
		if text, err := s.receipt(auditor, req); err != nil || !strings.Contains(text, "captured: 1.00\n") {
			t.Errorf("%v: got %q and %v, want a receipt for 1.00", req, text, err)
		}
	}
}

// reserveToAbandon sends the order "one" for 5.00, and returns the request that abandons that call.
func (s *shop) reserveToAbandon() *pb.FinishRequest {
	call := fsmtest.Command(s.cloud, billing.Reserve, s.order(bo, "one", 500))
	sale := s.Apply(call)[0].Response.(*pb.ReserveResponse).Sale
	return &pb.FinishRequest{Abandon: &pb.AbandonedOrder{Sale: sale.Id, RequestId: call.RequestId}}
}

func TestMoneyIsReservedWhileAnyCallHoldsTheSale(t *testing.T) {
	s, draw := newShop(t, "0.01"), rand.New(rand.NewPCG(1, 1))
	var calls []*pb.FinishRequest
	for range 40 {
		holders := 1 + draw.IntN(4)
		first := len(calls)
		for range holders {
			calls = append(calls, s.reserveToAbandon())
		}
		for _, i := range draw.Perm(holders) {
			if first > 0 { // a late duplicate
				fsmtest.Must(s.cloud, billing.Finish, calls[draw.IntN(first)])
			}
			s.wantFunds("0.00", "5.00")
			for range 1 + draw.IntN(2) {
				fsmtest.Must(s.cloud, billing.Finish, calls[first+i])
			}
		}
		s.wantFunds("0.00", "0.00")
	}

	calls = nil
	for range 20 { // more than a sale keeps track of
		calls = append(calls, s.reserveToAbandon())
	}
	for _, abandon := range calls[1:] {
		fsmtest.Must(s.cloud, billing.Finish, abandon)
	}
	s.wantFunds("0.00", "5.00")
	s.verify()
}

func TestAnAbandonedOrderCanBeRepeated(t *testing.T) {
	s := newShop(t, "0.01")
	abandon := s.reserveToAbandon()
	fsmtest.Must(s.cloud, billing.Finish, abandon)
	s.wantFunds("0.00", "0.00")
	again := s.reserve("one", 400)
	fsmtest.Must(s.cloud, billing.Finish, abandon)
	s.wantFunds("0.00", "4.00")
	s.finish(again, 100)
	fsmtest.Must(s.cloud, billing.Finish, abandon)
	wantText(t, "after a late abandon", s.reserve("one", 400).State, "finished")
	abandon.Measures = tokens(1)
	_, err := fsmtest.Do(s.cloud, billing.Finish, abandon)
	wantRefusal(t, err, fault.Invalid, "abandon")
	s.verify()
}

func TestReleasedMoneyPaysAnOverrunFirst(t *testing.T) {
	s := newShop(t, "0.01")
	other := s.reserve("", 9000)
	s.finish(s.reserve("", 1000), 8000)
	fsmtest.Must(s.cloud, billing.Finish, &pb.FinishRequest{Id: other.Id})
	_, err := fsmtest.Do(s.cloud, billing.Reserve, s.order(bo, "", 2001))
	wantRefusal(t, err, fault.Insufficient, "20.00 is available")
	s.reserve("", 2000)
	s.wantFunds("80.00", "20.00")
	s.verify()
}

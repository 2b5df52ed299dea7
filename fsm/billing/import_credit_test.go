package billing_test

import (
	"fmt"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// calls returns a record of the store that costs some dollars on a day of March.
func (e *estate) calls(dollars, day int) *pb.UsageRecord {
	return e.record(fmt.Sprintf("store 2026-03-%02dT10:00:00Z calls=%d", day, dollars*20_000))
}

func (e *estate) undoStep(resource, name string) (*pb.UndoImportResponse, error) {
	return fsmtest.Do(e.Operator, billing.UndoImport, &pb.UndoImportRequest{Resource: resource, Name: name, Reason: "a wrong file", Limit: 1})
}

func (e *estate) undoStepByStep(resource, name string) {
	e.t.Helper()
	for more := true; more; {
		res, err := e.undoStep(resource, name)
		if err != nil {
			e.t.Fatalf("undoing %s: %v", name, err)
		}
		more = res.More
	}
}

// The import "wrong" has 40.00 on day 3 and 60.00 on day 4. Another has 30.00 on day 2 and 20.00 on day 3.
func TestUndoIsRefusedOnlyIfItWouldReverseACredit(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		amount, day string
		isRefused   bool
		// balance is what the payer has after the attempt.
		balance string
	}{
		"the other usage takes the credit": {"50", "", false, "1000.00"},
		"a cent too much":                  {"50.01", "", true, "900.01"},
		"its day keeps enough":             {"20", "03-03", false, "970.00"},
		"its day keeps too little":         {"21", "03-03", true, "871.00"},
		"everything on another day":        {"", "03-02", false, "980.00"},
		"everything on its day":            {"", "03-04", true, "910.00"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := funded(t)
			e.at("2026-03-10T00:00:00Z")
			e.importAs("right", e.calls(30, 2), e.calls(20, 3))
			e.importAs("wrong", e.calls(40, 3), e.calls(60, 4))
			e.settle()
			credit := &pb.CreditRequest{Project: physics, Resource: store, Amount: c.amount, Reason: "an outage"}
			if c.day != "" {
				credit.DayUnixNanos = midnight(c.day)
			}
			fsmtest.Must(e.Operator, billing.Credit, credit)

			if c.isRefused { // already in the first step, although most credits would survive that one
				_, err := e.undoStep(store, "wrong")
				wantFault(t, err, fault.Conflict, "would reverse a credit or partial refund of /project/physics for 2026-03")
				e.wantBalance("/account/physics", c.balance)
				credit.Undo = true
				fsmtest.Must(e.Operator, billing.Credit, credit)
				c.balance = "950.00"
			}
			e.undoStepByStep(store, "wrong")
			e.settle()
			e.wantBalance("/account/physics", c.balance)
			e.verify()
		})
	}
}

func TestUndoKeepsAPartialRefund(t *testing.T) {
	t.Parallel()
	e := withSlurm(newEstate(t))
	e.importAs("a", e.run(1, "bo", physics, 10))
	e.importAs("b", e.run(2, "bo", physics, 20))
	e.settle()
	fsmtest.Must(e.Operator, billing.RefundSlurmJobs, &pb.RefundSlurmJobsRequest{Jobs: []string{"1"}, Amount: "3", Reason: "a slow node"})
	_, err := e.undoStep(hpc, "a")
	wantFault(t, err, fault.Conflict, "would reverse a credit")
	e.undoStepByStep(hpc, "b")
	e.wantBalance("/account/physics", "993.00")
	e.verify()
}

func TestUndoKeepsTheCreditOfALevel(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.importAs("first", e.record("vm 2026-03-01T00:00:00Z gib=10"))
	e.at("2026-04-05T00:00:00Z")
	e.importAs("second", e.record("vm 2026-04-04T00:00:00Z gib=20"))
	e.settle()
	fsmtest.Must(e.Operator, billing.Credit, &pb.CreditRequest{Project: physics, Resource: vm, Amount: "5", Reason: "an outage"})
	e.undoStepByStep(vm, "second") // the first three days of April cost 7.20
	_, err := e.undoStep(vm, "first")
	wantFault(t, err, fault.Conflict, "for 2026-04")
	e.verify()
}

func TestUndoReversesACreditAtFormat9(t *testing.T) {
	t.Parallel()
	e := estateAt(t, 9)
	e.pays(physics, "1000", "/account/physics")
	e.importAs("a", e.calls(40, 1))
	e.settle()
	fsmtest.Must(e.Operator, billing.Credit, &pb.CreditRequest{Project: physics, Resource: store, Amount: "10", Reason: "an outage"})
	e.undoStepByStep(store, "a")
	e.wantBalance("/account/physics", "1000.00")
}

func TestAnImporterSeesTheRecordsOfItsOwnImports(t *testing.T) {
	t.Parallel()
	e := funded(t)
	own, other := e.calls(1, 1), e.calls(2, 1)
	own.Source, other.Source = "table", "table"
	fsmtest.Must(e.cloud, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{own}, Label: &pb.ImportLabel{Name: "own"}})
	e.importAs("other", other)
	for caller, want := range map[*fsmtest.Client]string{e.cloud: "[own]", e.Operator: "[other own]"} {
		var names []string
		for _, r := range ask(e, caller, billing.Records, &pb.UsageRecordsRequest{Resource: store}).Records {
			names = append(names, r.ImportName)
		}
		wantText(t, "the imports of the listed records", fmt.Sprint(names), want)
	}
}

package billing_test

import (
	"fmt"
	"strings"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func (e *estate) importAs(name string, records ...*pb.UsageRecord) string {
	e.t.Helper()
	return resultsOf(fsmtest.Must(e.Operator, billing.Submit, &pb.SubmitUsageRequest{Records: records, Label: &pb.ImportLabel{Name: name}}).Results)
}

// undo takes an import back in steps, and returns "undone discarded left-alone".
func (e *estate) undo(name string, limit uint32) string {
	e.t.Helper()
	var undone, discarded uint64
	for {
		res := fsmtest.Must(e.Operator, billing.UndoImport, &pb.UndoImportRequest{Resource: hpc, Name: name, Reason: "a wrong file", Limit: limit})
		if res.Undone+res.Discarded > uint64(limit) {
			e.t.Fatalf("got %v, want at most %d records in a step", res, limit)
		}
		if undone, discarded = undone+res.Undone, discarded+res.Discarded; !res.More {
			return fmt.Sprint(undone, discarded, res.LeftAlone)
		}
	}
}

func (e *estate) imports() string {
	e.t.Helper()
	res, err := fsmtest.Ask(e.cloud, meter.Imports, &pb.UsageImportsRequest{Resource: hpc})
	if err != nil {
		e.t.Fatalf("%v", err)
	}
	var listed []string
	for _, x := range res.Imports {
		listed = append(listed, fmt.Sprint(x.Name, " ", x.Counted, " ", x.State))
	}
	return strings.Join(listed, ", ")
}

func TestUndoTakesBackFailedAndRetriedRecords(t *testing.T) {
	t.Parallel()
	e := withSlurm(newEstate(t))
	known, refunded := e.run(1, "bo", physics, 1), e.run(2, "bo", physics, 2)
	e.connect(known)
	got := e.importAs("a", known, refunded, e.run(3, "bo", physics, 4), e.run(4, "bo", "/project/late", 8), e.run(5, "bo", "/project/never", 16))
	wantText(t, "the import", got, "duplicate, counted, counted, failed no-project, failed no-project")
	e.project("/project/late")
	fsmtest.Must(e.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: hpc})
	fsmtest.Must(e.Operator, billing.RefundSlurmJobs, &pb.RefundSlurmJobsRequest{Jobs: []string{"2"}, Reason: "a hang"})
	e.settle()
	e.wantBalance("/account/physics", "995.00")

	fsmtest.Must(e.Operator, billing.UndoImport, &pb.UndoImportRequest{Resource: hpc, Name: "a", Reason: "a wrong file", Limit: 1})
	wantText(t, "the imports", e.imports(), "a 3 partly undone")
	_, err := fsmtest.Do(e.Operator, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{known}, Label: &pb.ImportLabel{Name: "a"}})
	wantFault(t, err, fault.Conflict, "was undone")
	wantText(t, "the rest", e.undo("a", 1), "2 0 1")
	wantText(t, "a repeat", e.undo("a", 1), "0 0 1")
	e.wantBalance("/account/physics", "999.00")
	wantText(t, "the jobs", e.jobs(e.Operator, nil, &pb.SlurmJobsRequest{}), "2 refunded 2.00, 1 finished 1.00")
	e.verify()

	e.wait(101 * 24)
	e.connect()
	e.importAs("b", e.run(6, "bo", physics, 1))
	wantText(t, "the imports", e.imports(), "b 1 counted")
}

func TestUndoOfAChargeLeavesTheHistory(t *testing.T) {
	t.Parallel()
	e := withSlurm(newEstate(t))
	jobs := []*pb.UsageRecord{e.run(1, "bo", physics, 10)}
	e.wait(1)
	jobs = append(jobs, e.run(2, "bo", physics, 20))
	e.at("2026-04-10T00:00:00Z")
	load := func(name string, charge bool) {
		t.Helper()
		fsmtest.Must(e.Operator, billing.Import, &pb.ImportUsageRequest{Records: jobs, Charge: charge, Label: &pb.ImportLabel{Name: name}})
		e.wait(2)
	}
	load("history", false)
	e.move("2", chemistry)
	load("charge", true)
	e.wantBalance("/account/physics", "990.00")
	e.wantBalance("/account/chemistry", "980.00")
	e.undo("charge", 100)
	e.wantBalance("/account/physics", "1000.00")
	wantText(t, "the jobs", e.jobs(e.Operator, nil, &pb.SlurmJobsRequest{}), "2 finished 20.00, 1 finished ")
	e.verify()

	load("again", true)
	e.wantBalance("/account/physics", "990.00")
	wantText(t, "the history", e.undo("history", 100), "0 0 2")
	e.undo("again", 100)
	wantText(t, "the jobs", e.jobs(e.Operator, nil, &pb.SlurmJobsRequest{}), "2 finished 20.00")
	e.wantBalance("/account/physics", "1000.00")
	e.verify()
}

func TestAFailedRecordBelongsToItsLastSender(t *testing.T) {
	t.Parallel()
	e := withSlurm(newEstate(t))
	first, second := e.run(1, "bo", "/project/never", 1), e.run(2, "bo", "/project/never", 2)
	e.importAs("a", first, second)
	e.importAs("b", first)
	e.connect(second)
	fsmtest.Must(e.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: hpc})
	wantText(t, "the second import", e.undo("b", 10), "0 1 0")
	wantText(t, "the first import", e.undo("a", 10), "0 0 0")
	e.verify()
}

func TestAnImportKeepsItsBillingAccounts(t *testing.T) {
	t.Parallel()
	e := withSlurm(newEstate(t))
	send := func(job int, accounts ...string) error {
		label := &pb.ImportLabel{Name: "a", BillingAccounts: accounts}
		_, err := fsmtest.Do(e.Operator, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{e.run(job, "bo", physics, 1)}, Label: label})
		return err
	}
	var many []string
	for i := range billing.MaxBillingAccounts + 1 {
		many = append(many, fmt.Sprint("b", i))
	}
	for _, accounts := range [][]string{many, {""}, {"two\nlines"}, {strings.Repeat("x", 256)}} {
		if err := send(1, accounts...); fault.KindOf(err) != fault.Invalid {
			t.Errorf("%.20q: got %v, want it to be invalid", accounts[0], err)
		}
	}
	for job, accounts := range [][]string{many[:2], nil, many[1:]} {
		if err := send(job+1, accounts...); err != nil {
			t.Fatal(err)
		}
	}
	res, err := fsmtest.Ask(e.cloud, meter.Imports, &pb.UsageImportsRequest{Resource: hpc})
	if err != nil {
		t.Fatal(err)
	}
	wantText(t, "the accounts", fmt.Sprint(res.Imports[0].BillingAccounts), fmt.Sprint(many[:billing.MaxBillingAccounts]))
}

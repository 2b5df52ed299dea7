package billing_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/worklimit"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// These tests check that a large centre meets no limit, and that its corrections take short steps.

func fillsALimit(t *testing.T) {
	if testing.Short() {
		t.Skip("it fills a limit")
	}
	t.Parallel()
}

func (e *estate) connectAll(records []*pb.UsageRecord) {
	e.t.Helper()
	for some := range slices.Chunk(records, billing.MaxRecords) {
		e.connect(some...)
	}
}

// nextStep returns the work that the next log entry will do in the background, or 0 if none is due.
func (e *estate) nextStep() (work int64) {
	e.View(func(v *command.ReadView) {
		due, ok := billing.Due(v, v.Time)
		if !ok || due > v.Time+1 {
			return
		}
		counted := *v
		counted.View = v.CountingWork()
		tx := counted.Trial(system.Format)
		billing.Expire(tx)
		work = kv.MeterOf(tx).Used()
	})
	return work
}

// finishInShortSteps lets the background work finish.
func (e *estate) finishInShortSteps() (steps int) {
	e.t.Helper()
	for work := e.nextStep(); work > 0; work = e.nextStep() {
		steps++
		if work > 2*worklimit.BillingStep || steps > 1000 {
			e.t.Fatalf("step %d takes %d units of work, want about %d", steps, work, worklimit.BillingStep)
		}
		fsmtest.Must(e.Cluster, system.Tick, &statev1.TickRequest{})
	}
	return steps
}

func (e *estate) wantWorkBelow(limit int64, c *statev1.Command) error {
	e.t.Helper()
	result := e.Apply(c)[0]
	if result.Work >= limit {
		e.t.Fatalf("%s takes %d units of work, want less than %d", c.Name, result.Work, limit)
	}
	return result.Err
}

// wantOnePage compares the ids in a list, which must be complete without a second page.
func (e *estate) wantOnePage(c *fsmtest.Client, req *pb.SlurmJobsRequest, want string) {
	e.t.Helper()
	res, err := fsmtest.Ask(c, billing.SlurmJobs(func(uint64) *billing.Queue { return nil }), req)
	if err != nil || res.Cursor != "" {
		e.t.Fatalf("%v: got %v and %v, want a complete list", req, res, err)
	}
	var ids []string
	for _, j := range res.Jobs {
		ids = append(ids, j.Id)
	}
	wantText(e.t, req.String(), strings.Join(ids, " "), want)
}

func TestRareRecordsAreFoundWithoutReadingTheOthers(t *testing.T) {
	fillsALimit(t)
	e := slurmInLateMarch(t, 5)
	chemist := e.Principal("/user/cy")
	fsmtest.Must(e.Operator, project.AddMember, &pb.AddMemberRequest{Project: chemistry, Principal: "/user/cy"})
	runs := []*pb.UsageRecord{taskRun(1, "", 0, 0, 1), taskRun(2, "", 0, 0, 2), taskRun(3, "", 0, 0, 3), taskRun(4, "", 0, 0, 90)}
	runs[0].Instance, runs[1].Source, runs[2].Project, runs[3].Instance = "big,batch,big", "slurm/old", chemistry, "big"
	for i := range 10_100 { // more than a page reads
		runs = append(runs, taskRun(100+i, "", 20, 20, 50))
	}
	e.connectAll(runs)
	for req, want := range map[*pb.SlurmJobsRequest]string{
		{All: true, Partition: "big"}:                   "4 1",
		{All: true, Partition: "bi"}:                    "",
		{All: true, Partition: "big", Project: physics}: "4 1",
		{All: true, Cluster: "old"}:                     "2",
		{All: true, State: "refunded"}:                  "",
		{All: true, UntilUnixNanos: marchHour(5)}:       "4 3 2 1",
		{User: "BO", Partition: "big"}:                  "4 1",
		{User: "bo", Project: chemistry}:                "3",
		{User: "bo", Cluster: "old"}:                    "2",
		{User: "b"}:                                     "",
	} {
		e.wantOnePage(e.Operator, req, want)
	}
	e.wantOnePage(chemist, &pb.SlurmJobsRequest{All: true}, "3")
	e.wantOnePage(chemist, &pb.SlurmJobsRequest{User: "bo"}, "3")

	sizes := []*pb.UsageRecord{e.record("store 2026-03-04T00:00:00Z gib=1"), e.record("store 2026-03-09T00:00:00Z gib=1")}
	fsmtest.Must(e.Operator, billing.Submit, &pb.SubmitUsageRequest{Records: sizes})
	listed, err := fsmtest.Ask(e.Operator, billing.Records, &pb.UsageRecordsRequest{Project: physics, Resource: store})
	wantText(t, "the records of another resource", fmt.Sprint(len(listed.GetRecords()), listed.GetCursor(), err), "2<nil>")

	void := func(id string) error {
		return e.wantWorkBelow(20_000, fsmtest.Command(e.Operator, billing.Void, &pb.VoidUsageRequest{Resource: hpc, Ids: []string{id}, Reason: "wrong"}))
	}
	wantText(t, "a void without a source, and its repeat", fmt.Sprint(void(runs[1].Id), void(runs[1].Id)), "<nil> <nil>")
	wantFault(t, void("misspelt"), fault.NotFound, "misspelt")
	refunded, err := e.correct(&pb.SlurmJobsRequest{Partition: "big", FromUnixNanos: 1, UntilUnixNanos: marchHour(99)}, "", 1)
	wantText(t, "the refunded runs", fmt.Sprint(len(refunded), err), "2 <nil>")
	e.wantOnePage(e.Operator, &pb.SlurmJobsRequest{All: true, State: "refunded"}, "4 2 1")
}

func TestAVoidSearchesAResourceWithManySources(t *testing.T) {
	t.Parallel()
	e := slurmInLateMarch(t, 5)
	for i := range 20 {
		r := taskRun(i, "", 0, 0, 1)
		r.Source = fmt.Sprint("slurm/cluster", i)
		e.connect(r)
		res := fsmtest.Must(e.Operator, billing.Void, &pb.VoidUsageRequest{Resource: hpc, Ids: []string{r.Id}, Reason: "wrong"})
		wantText(t, r.Source, fmt.Sprint(res.Voided), "1")
	}
}

// One person manages all the projects, which takes 800 roles.
func TestCorrectionsOf400ProjectsTakeShortSteps(t *testing.T) {
	fillsALimit(t)
	e := slurmInLateMarch(t, 5)
	e.fund("/account/physics", "99000")
	e.pays(physics, "100000", "/account/physics")
	var runs []*pb.UsageRecord
	for i := range 400 {
		lab := fmt.Sprint(physics, "/lab", i)
		e.project(lab)
		for day := range 10 {
			r := taskRun(len(runs), "", 0, 0, 24*day+1)
			r.Project = lab
			runs = append(runs, r)
		}
	}
	for some := range slices.Chunk(runs, billing.MaxRecords) {
		fsmtest.Must(e.Operator, billing.Import, &pb.ImportUsageRequest{Records: some, Charge: true, Label: &pb.ImportLabel{Name: "march"}})
	}
	e.at("2026-04-10T00:00:00Z")
	e.finishInShortSteps()
	correct := func(c *statev1.Command, balance string) {
		t.Helper()
		if err := e.wantWorkBelow(3*worklimit.BillingStep, c); err != nil {
			t.Fatal(err)
		}
		e.finishInShortSteps()
		e.wait(1)
		e.finishInShortSteps()
		e.wantBalance("/account/physics", balance)
	}
	correct(fsmtest.Command(e.Operator, billing.CorrectPrice, &pb.CorrectPriceRequest{
		Resource: hpc, Name: "basic", Metric: "billing", Price: "2", FromUnixNanos: midnight("03-01"), Reason: "a typo",
	}), "92000.00")
	correct(fsmtest.Command(e.Operator, billing.UndoImport, &pb.UndoImportRequest{Resource: hpc, Name: "march", Limit: 30, Reason: "wrong"}), "92060.00")
	correct(fsmtest.Command(e.Operator, billing.RefundSlurmJobs, &pb.RefundSlurmJobsRequest{
		FromUnixNanos: 1, UntilUnixNanos: marchHour(1), StepSize: 500, Reason: "an outage",
	}), "92120.00")
	e.at("2028-06-01T00:00:00Z")
	e.finishInShortSteps()
	e.wantOnePage(e.Operator, &pb.SlurmJobsRequest{All: true}, "")
}

func TestAManagerAddsAndCapsALargeClass(t *testing.T) {
	fillsALimit(t)
	e := slurmInLateMarch(t, 4)
	e.Clause("/user", command.View)
	manager := e.Principal("/user/ada")
	class := &pb.AddMembersRequest{Project: physics}
	var runs []*pb.UsageRecord
	for i := range 2000 {
		student := fmt.Sprint("/user/student", i)
		e.Leaf(path.Path(student))
		class.Members = append(class.Members, &pb.NewMember{Principal: student})
		for day := range 3 {
			r := taskRun(len(runs), "", 0, 24*day, 24*day+1)
			r.Consumer = student
			runs = append(runs, r)
		}
	}
	_, err := fsmtest.Do(manager, project.AddMembers, class)
	wantFault(t, err, fault.Invalid, "1 to 1000")
	e.Upgrade()
	fsmtest.Must(manager, project.AddMembers, class)
	e.connectAll(runs)
	req := &pb.SetMemberCapRequest{Project: physics, Amount: "10", StartUnixNanos: marchHour(0)}
	if err := e.wantWorkBelow(2*worklimit.BillingStep, fsmtest.Command(manager, billing.SetMemberCap, req)); err != nil {
		t.Fatal(err)
	}
	caps, err := fsmtest.Ask(manager, billing.MemberCaps, &pb.MemberCapsRequest{Project: physics, Member: "/user/student7"})
	if err != nil || caps.Counting || caps.Members[0].Used != "3.00" {
		t.Fatalf("got %v and %v, want 3.00 used at once", caps, err)
	}
}

func TestAJobMovesToAProjectWithLaterFundsOnceItsMonthHasClosed(t *testing.T) {
	t.Parallel()
	for _, format := range []uint32{4, 5} {
		e := slurmInLateMarch(t, format)
		e.connect(taskRun(1, "", 0, 0, 1))
		e.at("2026-04-01T12:00:00Z")
		e.project("/project/new")
		e.pays("/project/new", "1000", "/account/chemistry")
		_, err := fsmtest.Do(e.Operator, billing.MoveSlurmJobs, &pb.MoveSlurmJobsRequest{Jobs: []string{"1"}, To: "/project/new"})
		wantFault(t, err, fault.Conflict, "would be free")
		e.at("2026-04-10T00:00:00Z")
		e.move("1", "/project/new")
		e.wantBalance("/account/physics", "1000.00")
		e.wantBalance("/account/chemistry", "999.00")
	}
}

func TestAResourceKeepsTheFailedRecordsOfABusyMonth(t *testing.T) {
	t.Parallel()
	for format, limit := range map[uint32]int64{4: 100_000, 5: 500_000} {
		e := slurmInLateMarch(t, format)
		r := taskRun(1, "", 0, 0, 1)
		r.Project = "/project/unknown"
		e.connect(r)
		e.View(func(v *command.ReadView) {
			tx := v.Trial(format)
			for count := range meter.FailedCounts.All(v) {
				count.N = limit - 1
				meter.FailedCounts.Put(tx.Tx, count)
			}
			submit := func(id string) error {
				record, _ := meter.ParseRecord(tx, r, command.System)
				record.ID = id
				_, err := meter.NewBatch(tx).Submit(&record, meter.CountOptions{})
				return err
			}
			wantText(t, "the last record", fmt.Sprint(submit("2")), "<nil>")
			wantFault(t, submit("3"), fault.Exhausted, fmt.Sprint(limit, " records of the resource"))
		})
	}
}

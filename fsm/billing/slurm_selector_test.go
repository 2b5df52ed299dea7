package billing_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// marchHour returns the start of an hour, counted from 3 March 2026.
func marchHour(hour int) int64 {
	return instant("2026-03-03T00:00:00Z").Add(time.Duration(hour) * time.Hour).UnixNano()
}

// taskRun returns a run that costs 1.00. Its times are for marchHour.
func taskRun(rawID any, task string, submit, start, end int) *pb.UsageRecord {
	return &pb.UsageRecord{
		Source: "slurm/hpc", Id: fmt.Sprint(rawID, "-", marchHour(submit)/1e9), SlurmTask: task,
		Project: physics, Resource: hpc, Plan: "basic", Instance: "batch", Consumer: "bo",
		StartUnixNanos: marchHour(start), EndUnixNanos: marchHour(end), Measures: []*pb.UsageMeasure{{Name: "billing", Quantity: "1"}},
	}
}

func slurmInLateMarch(t fsmtest.T, format uint32) *estate {
	e := withSlurm(estateAt(t, format))
	e.at("2026-03-30T00:00:00Z")
	return e
}

// selectableRun is a run as the naive model knows it.
type selectableRun struct {
	*pb.UsageRecord
	raw, array, chargedTo string
	// named says that the cluster has been told its task.
	named, refunded bool
}

func (r *selectableRun) isSelected(by *pb.SlurmJobsRequest) bool {
	is := func(filter, value string) bool { return filter == "" || filter == value }
	hasID := is(by.Job, r.raw) || by.Job == r.Id || r.named && (by.Job == r.SlurmTask || by.Job == r.array)
	inPeriod := r.EndUnixNanos >= by.FromUnixNanos && (by.UntilUnixNanos == 0 || r.StartUnixNanos < by.UntilUnixNanos)
	return r.chargedTo != "" && hasID && inPeriod && is(by.Project, r.chargedTo) && is(by.User, r.Consumer) &&
		is(by.Partition, r.Instance) && is(by.Cluster, strings.TrimPrefix(r.Source, "slurm/"))
}

func randomOf[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// randomRuns returns jobs, arrays and heterogeneous jobs of many lengths, some of them requeued.
func randomRuns(random *rand.Rand) (runs []*selectableRun) {
	for job := 10; job < 300; job += 10 {
		user, source := randomOf(random, "bo", "cy"), randomOf(random, "slurm/hpc", "slurm/gpu")
		separator, submit := randomOf(random, "", "_", "+"), random.IntN(200)
		for task := range 1 + len(separator)*random.IntN(5) {
			for requeues := range randomOf(random, 1, 1, 2) {
				start := submit + requeues + random.IntN(30)
				r := taskRun(job+task, "", submit+requeues, start, start+randomOf(random, 0, 1, 6, 7, 24, 25, 96, 97, 390))
				r.Consumer, r.Source, r.Instance, r.Project = user, source, randomOf(random, "batch", "big"), randomOf(random, physics, chemistry)
				if separator != "" {
					r.SlurmTask = fmt.Sprint(job, separator, task)
				}
				runs = append(runs, &selectableRun{UsageRecord: r, raw: fmt.Sprint(job + task), array: fmt.Sprint(job)})
			}
		}
	}
	return runs
}

func randomSelector(random *rand.Rand, like *selectableRun) *pb.SlurmJobsRequest {
	from := random.IntN(260)
	by := &pb.SlurmJobsRequest{
		Job: randomOf(random, "", "", "", like.raw, like.array, like.SlurmTask, like.Id), User: randomOf(random, "", "", like.Consumer),
		Project: randomOf(random, "", "", like.Project), Partition: randomOf(random, "", "", like.Instance),
		Cluster: randomOf(random, "", "", "", "gpu"), Resource: hpc, Limit: randomOf[uint32](random, 0, 1, 3),
	}
	if by.Job == "" || random.IntN(4) == 0 {
		by.FromUnixNanos, by.UntilUnixNanos = marchHour(from), marchHour(from+random.IntN(9))+1
	}
	return by
}

// correct moves the selected jobs, or refunds them if to is empty. It takes at most that many steps.
func (e *estate) correct(by *pb.SlurmJobsRequest, to string, steps int) (changed []string, err error) {
	e.t.Helper()
	res := &pb.CorrectSlurmJobsResponse{}
	for range steps {
		if to == "" {
			res, err = fsmtest.Do(e.Operator, billing.RefundSlurmJobs, &pb.RefundSlurmJobsRequest{
				Jobs: strings.Fields(by.Job), Cluster: by.Cluster, Project: by.Project, User: by.User, Partition: by.Partition, Resource: hpc, WholeArrays: true,
				FromUnixNanos: by.FromUnixNanos, UntilUnixNanos: by.UntilUnixNanos, StepSize: by.Limit, NextStep: res.NextStep, Reason: "an outage",
			})
		} else {
			res, err = fsmtest.Do(e.Operator, billing.MoveSlurmJobs, &pb.MoveSlurmJobsRequest{
				Jobs: strings.Fields(by.Job), Cluster: by.Cluster, Project: by.Project, User: by.User, Partition: by.Partition, Resource: hpc, WholeArrays: true,
				FromUnixNanos: by.FromUnixNanos, UntilUnixNanos: by.UntilUnixNanos, StepSize: by.Limit, NextStep: res.NextStep, To: to,
			})
		}
		if by.Limit > 0 && len(res.GetRuns())+len(res.GetUnchanged()) > int(by.Limit) {
			e.t.Fatalf("got %v, want at most %d runs in a step", res, by.Limit)
		}
		changed = append(changed, res.GetRuns()...)
		if res.GetNextStep() == "" {
			break
		}
	}
	return changed, err
}

func sortedText(items []string) string {
	return strings.Join(slices.Sorted(slices.Values(items)), ", ")
}

// TestSelectorAgreesWithANaiveFilter starts at each format, reports runs again and again with and without
// their tasks, and interrupts and repeats each correction.
func TestSelectorAgreesWithANaiveFilter(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for seed := range uint32(6) {
		random, e := rand.New(rand.NewPCG(uint64(seed), 60)), slurmInLateMarch(t, 3+seed%3)
		runs := randomRuns(random)
		report := func(count int, withTasks bool) {
			var records []*pb.UsageRecord
			for range count {
				r := randomOf(random, runs...)
				record := proto.CloneOf(r.UsageRecord)
				if !withTasks {
					record.SlurmTask = ""
				}
				records = append(records, record)
				r.chargedTo, r.named = cmp.Or(r.chargedTo, r.Project), r.named || record.SlurmTask != ""
			}
			e.connect(records...)
		}
		report(15, false)
		e.Upgrade()
		for range 120 {
			by := randomSelector(random, randomOf(random, runs...))
			selected := slices.DeleteFunc(slices.Clone(runs), func(r *selectableRun) bool { return !r.isSelected(by) })
			e.wantListed(by, selected)
			if random.IntN(3) == 0 {
				e.wantCorrected(by, selected, randomOf(random, "", physics, chemistry))
			}
			report(2, random.IntN(3) > 0)
		}
		e.wait(2)
		left := map[string]int{physics: 1000, chemistry: 1000}
		for _, r := range runs {
			if !r.refunded {
				left[r.chargedTo]--
			}
		}
		e.wantBalance("/account/physics", fmt.Sprint(left[physics], ".00"))
		e.wantBalance("/account/chemistry", fmt.Sprint(left[chemistry], ".00"))
		e.verify()
	}
}

func (e *estate) wantListed(by *pb.SlurmJobsRequest, selected []*selectableRun) {
	e.t.Helper()
	var want []string
	for _, r := range selected {
		id, state := r.raw, "finished"
		if r.named {
			id = r.SlurmTask
		}
		if r.refunded {
			state = "refunded"
		}
		want = append(want, id+" "+state+" 1.00")
	}
	wantText(e.t, fmt.Sprint("the list of ", by), sortedText(strings.Split(e.jobs(e.Operator, nil, by), ", ")), sortedText(want))
}

func (e *estate) wantCorrected(by *pb.SlurmJobsRequest, selected []*selectableRun, to string) {
	e.t.Helper()
	first, err := e.correct(by, to, 2)
	allRefunded := !slices.ContainsFunc(selected, func(r *selectableRun) bool { return !r.refunded })
	switch {
	case by.Job != "" && len(selected) == 0:
		wantFault(e.t, err, fault.NotFound, by.Job)
	case by.Job != "" && by.Limit == 0 && to != "" && allRefunded:
		wantFault(e.t, err, fault.Conflict, "no charge to move")
	case err != nil:
		e.t.Fatalf("%v: %v", by, err)
	}
	rest, err := e.correct(by, to, 1000)
	var want []string
	for _, r := range selected {
		if !r.refunded && r.chargedTo != to {
			want = append(want, r.Id)
			r.refunded, r.chargedTo = to == "", cmp.Or(to, r.chargedTo)
		}
	}
	wantText(e.t, fmt.Sprintf("the correction of %v (%v)", by, err), sortedText(append(first, rest...)), sortedText(want))
}

func TestATaskIsCountedOnceUnderEitherID(t *testing.T) {
	t.Parallel()
	e := slurmInLateMarch(t, 4)
	e.connect(taskRun("2_1", "", 0, 0, 1))
	e.Upgrade()
	e.connect(taskRun(4, "2_2", 0, 0, 2))
	for _, again := range []*pb.UsageRecord{taskRun(3, "2_1", 0, 0, 1), taskRun("2_2", "", 0, 0, 2)} {
		wantText(t, again.Id, e.connect(again), "duplicate")
	}
	fsmtest.Must(e.Operator, billing.Import, &pb.ImportUsageRequest{Records: []*pb.UsageRecord{taskRun(5, "2_3", 0, 0, 3)}})
	fsmtest.Must(e.Operator, billing.Import, &pb.ImportUsageRequest{Records: []*pb.UsageRecord{taskRun(5, "", 0, 0, 3)}, Charge: true})
	failed := taskRun(2, "2_4", 0, 0, 4)
	failed.Project = physics + "/lab"
	e.connect(failed)
	e.project(failed.Project)
	fsmtest.Must(e.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: hpc})
	wantText(t, "the array", e.jobs(e.Operator, nil, &pb.SlurmJobsRequest{Job: "2"}), "2_4 finished 1.00, 2_3 finished 1.00, 2_2 finished 1.00, 2_1 finished 1.00")
	wantText(t, "a range", e.connect(taskRun(6, "2_[5-6]", 0, 0, 1)), `refused slurm_task is "2_[5-6]": expected an id such as 12_3 or 12+1`)
	e.verify()
}

func TestARawIDNamesOneTask(t *testing.T) {
	t.Parallel()
	e := slurmInLateMarch(t, 5)
	last := taskRun(2, "2_2", 0, 0, 2)
	e.connect(taskRun(3, "2_1", 0, 0, 1), last)
	listed, err := fsmtest.Ask(e.Operator, billing.SlurmJobs(func(uint64) *billing.Queue { return nil }), &pb.SlurmJobsRequest{Job: "3"})
	if err != nil || len(listed.Jobs) != 1 {
		t.Fatalf("got %v and %v, want one job", listed, err)
	}
	wantText(t, "the id", listed.Jobs[0].Id, "3")
	wantText(t, "the moved runs", sortedText(e.move("2", chemistry).Runs), last.Id)
	refunded, err := e.refund("2")
	wantText(t, "the refunded runs", fmt.Sprint(refunded.GetRuns(), err), "["+last.Id+"] <nil>")
}

func TestSelectorKeepsTheJobsOfARemovedSubproject(t *testing.T) {
	t.Parallel()
	e := slurmInLateMarch(t, 5)
	r := taskRun(1, "", 0, 0, 1)
	r.Project = physics + "/lab"
	e.project(r.Project)
	e.connect(r)
	e.wait(2)
	fsmtest.Must(e.Operator, project.Remove, &pb.RemoveProjectRequest{Path: r.Project})
	e.project(r.Project)
	wantText(t, "the parent's jobs", e.jobs(e.Operator, nil, &pb.SlurmJobsRequest{Project: physics, User: "bo"}), "1 finished 1.00")
	wantText(t, "the new project's jobs", e.jobs(e.Operator, nil, &pb.SlurmJobsRequest{Project: r.Project, User: "bo"}), "")
}

func TestALargeArrayIsRefundedInSteps(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	t.Parallel()
	e := slurmInLateMarch(t, 5)
	var tasks []*pb.UsageRecord
	for task := range 1100 { // a throttled array runs for days
		tasks = append(tasks, taskRun(7+task, fmt.Sprint("7_", task), 100, 100+task/4, 101+task/4))
	}
	e.connect(tasks[:1000]...)
	e.connect(tasks[1000:]...)
	_, err := e.correct(&pb.SlurmJobsRequest{Job: "7"}, "", 1)
	wantFault(t, err, fault.Exhausted, "step_size")
	_, err = e.correct(&pb.SlurmJobsRequest{Job: "7 9999", Limit: 300}, "", 1)
	wantFault(t, err, fault.NotFound, "9999")
	e.connect(taskRun(7, "", 0, 0, 1))
	_, err = e.correct(&pb.SlurmJobsRequest{Job: "7", Limit: 300}, "", 1)
	wantFault(t, err, fault.Conflict, "several jobs")
	changed, err := e.correct(&pb.SlurmJobsRequest{Job: "7 7_3", FromUnixNanos: marchHour(50), Limit: 300}, "", 4)
	wantText(t, "the refunded tasks", fmt.Sprint(len(changed), err), "1100 <nil>")
	e.wantBalance("/account/physics", "999.00")
}

func TestAnOutageIsRefundedWithoutReadingLaterJobs(t *testing.T) {
	if testing.Short() {
		t.Skip("it fills a limit")
	}
	t.Parallel()
	e := slurmInLateMarch(t, 5)
	e.connect(taskRun(1, "", 0, 0, 2), taskRun(2, "", 0, 0, 500))
	for batch := range 11 {
		var later []*pb.UsageRecord
		for i := range 1000 {
			later = append(later, taskRun(100+batch*1000+i, fmt.Sprint("100_", batch*1000+i), 20, 20, 21))
		}
		e.connect(later...)
	}
	outage := &pb.SlurmJobsRequest{FromUnixNanos: marchHour(1), UntilUnixNanos: marchHour(3)}
	refunded, err := e.correct(outage, "", 1)
	wantText(t, "the refunded runs", fmt.Sprint(len(refunded), err), "2 <nil>")

	fsmtest.Must(e.Operator, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{taskRun(1, "", 0, 0, 1)}})
	refunded, err = e.correct(outage, "", 1)
	wantText(t, "a repeat after a run was corrected", fmt.Sprint(len(refunded), err), "0 <nil>")
	_, err = e.correct(&pb.SlurmJobsRequest{Job: "100", Partition: "big"}, "", 1)
	wantFault(t, err, fault.Exhausted, "10000 records")
	one, err := e.refund("100")
	wantText(t, "the task that has the id of a large array", fmt.Sprint(len(one.GetRuns()), err), "1 <nil>")
}

func TestAStepCorrectsFewBills(t *testing.T) {
	t.Parallel()
	e := slurmInLateMarch(t, 5)
	for job := range 31 {
		r := taskRun(job, "", 0, 0, 1)
		r.Project = fmt.Sprint(physics, "/lab", job)
		e.project(r.Project)
		e.connect(r)
	}
	for _, want := range []string{"30 <nil>", "1 <nil>"} {
		refunded, err := e.correct(&pb.SlurmJobsRequest{Project: physics, FromUnixNanos: 1, UntilUnixNanos: marchHour(1), Limit: 100}, "", 1)
		wantText(t, "the runs of a step", fmt.Sprint(len(refunded), err), want)
	}
}

func TestCorrectionsRefuseBadSelectors(t *testing.T) {
	t.Parallel()
	e := slurmInLateMarch(t, 5)
	for want, by := range map[string]*pb.SlurmJobsRequest{
		"both from and until": {User: "bo", FromUnixNanos: 1}, "is empty": {FromUnixNanos: 2, UntilUnixNanos: 2},
		"1970": {Job: "1", FromUnixNanos: -1}, "at most 500": {Job: "1", Limit: 501}, "partition": {Job: "1", Partition: strings.Repeat("p", 256)},
	} {
		_, err := e.correct(by, "", 1)
		wantFault(t, err, fault.Invalid, want)
	}
	reused := taskRun(1, "", 2, 2, 3)
	reused.Consumer = "cy"
	e.connect(taskRun(1, "", 0, 0, 1), reused)
	_, err := e.refund("1")
	wantFault(t, err, fault.Conflict, "add a user")
}

func TestSelectorInTheQueue(t *testing.T) {
	t.Parallel()
	e := slurmInLateMarch(t, 5)
	e.connect()
	queue := &billing.Queue{Jobs: []*pb.QueuedJob{
		{Id: "5_[2,4-10:3%2]", Partition: "batch,big"}, {Id: "5_1", Partition: "batch", StartUnixNanos: marchHour(5)},
	}}
	const waiting, running = "5_[2,4-10:3%2] waiting ", "5_1 running "
	for by, want := range map[*pb.SlurmJobsRequest]string{
		{Job: "5_1"}: running, {Job: "5_2"}: waiting, {Job: "5_10"}: waiting, {Job: "5_8"}: "", {Job: "5_13"}: "", {Job: "6_2"}: "",
		{Partition: "big"}: waiting, {FromUnixNanos: marchHour(9)}: running, {UntilUnixNanos: marchHour(5)}: "",
	} {
		wantText(t, by.String(), e.jobs(e.Operator, queue, by), want)
	}
}

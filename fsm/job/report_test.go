package job_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func (w *worker) report(run *pb.TakenJob, exit int32, report *pb.RunReport) error {
	_, err := fsmtest.Do(w.Client, job.Complete, &pb.CompleteJobRequest{Id: run.Id, Token: run.Token, Milliseconds: 360_000, Exit: exit, Final: true, Report: report})
	return err
}

func (w *worker) mustReport(run *pb.TakenJob, exit int32, report *pb.RunReport) {
	w.c.t.Helper()
	if err := w.report(run, exit, report); err != nil {
		w.c.t.Fatalf("%v", err)
	}
}

func expectReport(t *testing.T, reader *fsmtest.Client, id string, want *pb.RunReport) {
	t.Helper()
	j, err := fsmtest.Ask(reader, job.Show, &pb.ShowJobRequest{Id: id})
	if diff := cmp.Diff(want, j.GetReport(), protocmp.Transform()); err != nil || diff != "" {
		t.Errorf("the report of job %s (-want +got), with %v:\n%s", id, err, diff)
	}
}

func TestAReportDescribesTheLatestRun(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	c.Clause(short, command.Read, "/role/people")
	id := c.submit(c.paul, spec(short))
	run := c.one.run(id)
	expectReport(t, c.paul, id, nil)
	c.Wait(6 * minute)
	for _, invalid := range []*pb.RunReport{
		{Losses: slices.Repeat([]string{"x"}, 17)}, {Losses: []string{strings.Repeat("x", 1025)}}, {DivertedTo: strings.Repeat("x", 2049)},
	} {
		expectRefusal(t, c.one.report(run, 74, invalid), fault.Invalid, "")
	}
	const archive = "/drive/physics/results/1.1.partial.tar"
	report := &pb.RunReport{PeakMemoryBytes: 200 << 20, CpuMicroseconds: 5, ElapsedMicroseconds: 7, Losses: []string{"model.pt"}, DivertedTo: archive, ReplacedEarlierRuns: true}
	c.one.mustReport(run, 74, report)
	c.one.mustReport(run, 74, &pb.RunReport{PeakMemoryBytes: 1}) // a repeated completion changes nothing
	expectReport(t, c.paul, id, report)
	expectReport(t, c.tomas, id, &pb.RunReport{PeakMemoryBytes: 200 << 20, CpuMicroseconds: 5, ElapsedMicroseconds: 7})
	c.expectMoney(physics, "9.60 available, 0.00 held")
	for asker, want := range map[*fsmtest.Client]string{c.paul: "in " + archive, c.tomas: "kept apart"} {
		why, err := fsmtest.Ask(asker, job.Why, &pb.WhyJobRequest{Id: id})
		if err != nil || why.Reason != "exit" || !strings.Contains(why.Text, "Its files are "+want) {
			t.Errorf("got %v, %v; want the reason exit, and the files %s", why, err, want)
		}
	}

	fsmtest.Must(c.paul, job.Retry, &pb.RetryJobsRequest{Ids: []string{id}})
	run = c.one.run(id)
	expectReport(t, c.paul, id, &pb.RunReport{})
	c.one.mustReport(run, 0, nil) // as an older worker does
	expectReport(t, c.paul, id, nil)
	c.check()
}

func TestAnArrayReportsItsLargestTask(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	array := c.submit(c.paul, spec(free, func(s *pb.JobSpec) { s.Array = "1-3" }))
	expectReport(t, c.paul, array, nil)
	tasks := c.one.take(3)
	c.one.mustReport(tasks[0], 0, &pb.RunReport{PeakMemoryBytes: 30, CpuMicroseconds: 1})
	c.one.mustReport(tasks[1], 0, &pb.RunReport{PeakMemoryBytes: 20, CpuMicroseconds: 2})
	c.one.mustReport(tasks[2], 0, nil)
	expectReport(t, c.paul, array, &pb.RunReport{PeakMemoryBytes: 30, CpuMicroseconds: 2})
	c.expect(array, "ended succeeded")
	c.check()
}

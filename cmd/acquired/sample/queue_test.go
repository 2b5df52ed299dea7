package sample

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/job"
	pb "acquired/proto/acquired/v1"
)

// checkJobs checks that every job has ended, reports its use, and has paid 1 SU for its start and 1 SU a core-hour.
func checkJobs(t *testing.T, machine *fsm.Machine) {
	view := machine.View(command.Caller{Principal: operator, Operator: true, Method: command.ByCertificate, Issued: machine.Position().Time})
	defer view.Close()
	listed, err := fsm.Ask(view, job.List, &pb.JobsRequest{Queue: queue})
	if err != nil {
		t.Fatal(err)
	}
	got := make(map[string]string)
	for _, j := range listed.Jobs {
		got[j.Name] = j.Outcome + " " + j.Cost
		shown, err := fsm.Ask(view, job.Show, &pb.ShowJobRequest{Id: j.Id})
		if err != nil {
			t.Fatal(err)
		}
		peak, cpu := shown.Report.GetPeakMemoryBytes(), shown.Report.GetCpuMicroseconds()
		reservedCPU := j.Size.CoreThousandths * shown.Report.GetElapsedMicroseconds() / 1000
		if peak == 0 || peak > j.Size.MemoryMib<<20 || cpu == 0 || cpu > reservedCPU {
			t.Errorf("%s reports %v, want some memory and CPU time within %v", j.Name, shown.Report, j.Size)
		}
	}
	want := map[string]string{
		"regrid-era5":           "succeeded 15.00",
		"test-exercise-3":       "failed 1.01",
		"test-exercise-3-again": "succeeded 1.40",
		"compare-stations":      "succeeded 1.90",
		"fit-melt-model":        "succeeded 4.20",
		"downscale-low":         "succeeded 21.00",
		"downscale-high":        "failed 15.40",
		"downscale-high-2":      "succeeded 27.40",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("outcomes and costs (-want +got):\n%s", diff)
	}
}

package job

import (
	"strings"
	"testing"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

func TestUseIsComparedWithTheRequest(t *testing.T) {
	t.Parallel()
	size := &pb.JobSize{CoreThousandths: 4000, MemoryMib: 4096}
	for _, test := range []struct {
		job         *pb.JobDescription
		memory, cpu string
	}{
		{&pb.JobDescription{Size: size}, "unknown", "unknown"},
		{
			&pb.JobDescription{Size: size, Report: &pb.RunReport{PeakMemoryBytes: 1 << 30, CpuMicroseconds: 192e6, ElapsedMicroseconds: 60e6}},
			"1.0 GiB at peak, 25% of the request", "3m12s, 80% of the request",
		},
		{&pb.JobDescription{Report: &pb.RunReport{PeakMemoryBytes: 1 << 20, CpuMicroseconds: 250e3}}, "1.0 MiB at peak", "0.25s"},
		{
			&pb.JobDescription{Size: size, Tasks: &pb.JobTasks{}, Report: &pb.RunReport{PeakMemoryBytes: 1 << 30, CpuMicroseconds: 1e6}},
			"1.0 GiB at peak in the largest task, 25% of the request", "1.00s in the busiest task",
		},
	} {
		if memory, cpu := formatPeakMemory(test.job), formatCPUTime(test.job); memory != test.memory || cpu != test.cpu {
			t.Errorf("%v: got %q and %q, want %q and %q", test.job, memory, cpu, test.memory, test.cpu)
		}
	}
}

func TestAJobThatIsKilledAtItsMemoryLimitIsToldHowToGetMore(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		outcome, reason     string
		exit                int32
		requestMiB, peakMiB uint64
		wantHint            bool
	}{
		{"failed", "exit", statusKilled, 100, 100, true},
		{"failed", "exit", 1, 100, 300, false},
		{"failed", "exit", statusKilled, 100, 99, false},
		{"failed", "exit", statusKilled, 0, 100, false},
		{"failed", reasonTimeout, statusKilled, 100, 100, false},
		{"cancelled", "", statusKilled, 100, 100, false},
	} {
		j := &pb.JobDescription{
			Id: "7.3", Outcome: test.outcome, Reason: test.reason, Exit: test.exit,
			Size: &pb.JobSize{MemoryMib: test.requestMiB}, Report: &pb.RunReport{PeakMemoryBytes: test.peakMiB * mebibyte},
		}
		hint := cli.HintOf(StatusOf(j))
		if strings.Contains(hint, "job retry 7.3 --memory") != test.wantHint {
			t.Errorf("%+v: the hint is %q", test, hint)
		}
	}
}

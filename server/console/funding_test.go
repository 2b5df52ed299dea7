//go:build !quick

package console

import (
	"strings"
	"testing"
	"time"

	pb "acquired/proto/acquired/v1"
)

func newYear(year int) time.Time { return time.Date(year, time.January, 1, 0, 0, 0, 0, time.UTC) }

func TestACarryOverIsGrantedOnce(t *testing.T) {
	t.Parallel()
	all := []*pb.ProjectAllocation{
		{Asset: "SU", Granted: "1000", CarriedOut: "400", StartUnixNanos: newYear(2026).UnixNano(), EndUnixNanos: newYear(2027).AddDate(0, 6, 0).UnixNano()},
		{Asset: "SU", Granted: "50", CarriedIn: "400", StartUnixNanos: newYear(2027).AddDate(0, 6, 0).UnixNano(), EndUnixNanos: newYear(2029).UnixNano()},
	}
	for year, want := range map[int]string{2026: "1000", 2027: "1050", 2028: "450"} {
		if got := fundingsOf(&pb.ProjectDescription{}, all, isInYear(year), newYear(2030))[0].Granted; got != want {
			t.Errorf("%d: granted %s, want %s", year, got, want)
		}
	}
}

func TestAlertsSayWhatIsEmpty(t *testing.T) {
	t.Parallel()
	allocation := func(state, left string, resources ...string) *pb.ProjectAllocation {
		return &pb.ProjectAllocation{Asset: "SU", State: state, Granted: "9", Left: left, Resources: resources, EndUnixNanos: newYear(2028).UnixNano()}
	}
	lastForGPU := allocation("active", "0", "/resource/gpu")
	lastForGPU.Standing = &pb.AllocationStanding{Total: "9", FundsUsedUp: true}
	for _, test := range []struct {
		project string
		all     []*pb.ProjectAllocation
		want    string
	}{
		{"/project/a", []*pb.ProjectAllocation{lastForGPU, allocation("active", "9", "/resource/cpu")}, "in SU for gpu is used up"},
		{"/project/a", []*pb.ProjectAllocation{allocation("active", "0", "/resource/gpu"), allocation("active", "9")}, ""},
		{"/project/a", []*pb.ProjectAllocation{allocation("cancelled", "0")}, "no active allocation"},
		{"/project/a/b", []*pb.ProjectAllocation{allocation("cancelled", "0")}, ""},
	} {
		s := standing{ProjectDescription: &pb.ProjectDescription{Path: test.project}}
		s.assess(test.all, nil, newYear(2027))
		if got := strings.Join(s.Alerts, " "); !strings.Contains(got, test.want) || test.want == "" && got != "" {
			t.Errorf("%s with %v: got %q, want %q", test.project, test.all, got, test.want)
		}
	}
}

func TestWhyASlurmJobWaits(t *testing.T) {
	t.Parallel()
	for job, want := range map[*pb.SlurmJob]string{
		{State: "waiting", SlurmReason: "Priority"}:                                  "Other jobs are ahead of it in the queue (Priority).",
		{State: "waiting", SlurmReason: "ReqNodeNotAvail, Reserved for maintenance"}: "The nodes that it needs are down or reserved (ReqNodeNotAvail).",
		{State: "waiting", SlurmReason: "AssocGrpBillingMinutes", Note: "waits"}:     "Waits.",
		{State: "waiting", SlurmReason: "Licenses"}:                                  "Slurm's reason: Licenses.",
		{State: "waiting", SlurmReason: "QOSNotAllowed; waits"}:                      "It would exceed a limit in Slurm (QOSNotAllowed; waits).",
		{State: "running", SlurmReason: "None"}:                                      "",
	} {
		if got := whySlurmJob(job); got != want {
			t.Errorf("%v: got %q, want %q", job, got, want)
		}
	}
}

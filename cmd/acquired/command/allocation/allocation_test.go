package allocation

import (
	"strings"
	"testing"

	pb "acquired/proto/acquired/v1"
)

func TestTheOutlookOfAnAllocation(t *testing.T) {
	type standing = pb.AllocationStanding
	for _, test := range []struct {
		allocation *pb.ProjectAllocation
		want       string
	}{
		{&pb.ProjectAllocation{State: "active", RenewedBy: "2", Standing: &standing{}}, "allocation 2 does not take over"},
		{&pb.ProjectAllocation{State: "ended", RenewedBy: "2", Standing: &standing{}}, "is renewed by allocation 2"},
		{&pb.ProjectAllocation{State: "active", Standing: &standing{RunsOutUnixNanos: 1}}, "the funds last until it ends"},
		{&pb.ProjectAllocation{State: "active", Standing: &standing{RunsOutUnixNanos: 1, FundsRunOutUnixNanos: 2}}, "the funds run out on"},
		{&pb.ProjectAllocation{State: "active", Standing: &standing{RunsOutUnixNanos: 1, FundsRunOutUnixNanos: 1}}, ""},
		{&pb.ProjectAllocation{State: "active", RunsOutUnixNanos: 1, EndUnixNanos: 2}, ""},
		{&pb.ProjectAllocation{State: "ended", AtEnd: "carry-over", Left: "5.00", Asset: "EUR"}, "5.00 EUR waiting to be carried over"},
		{&pb.ProjectAllocation{State: "ended", AtEnd: "carry-over", Left: "0.00"}, ""},
	} {
		var out strings.Builder
		printOutlook(&out, test.allocation, true)
		if got := out.String(); !strings.Contains(got, test.want) || test.want == "" && got != "" {
			t.Errorf("%v: got %q, want %q", test.allocation, got, test.want)
		}
	}
}

package award

import (
	"testing"
	"time"

	pb "acquired/proto/acquired/v1"
)

// An award of 1000 was imported with 100 used. Jobs have since been charged 300 here, and have reserved 50.
func TestUsageThatBothSystemsCount(t *testing.T) {
	const end = int64(24 * time.Hour)
	imported := &pb.ProjectAllocation{
		State: "active", Granted: "900", Used: "300", Reserved: "50", Left: "550", EndUnixNanos: end,
		Description: "(imported: 1000 until 1970-01-01; 100 used)",
	}
	for _, c := range []struct{ name, used, wantIncrease string }{
		{"the old export", "100", "0"},
		{"an export with some of the jobs", "250", "0"},
		{"an export with all of them", "400", "0"},
		{"further jobs", "450", "-50"},
		{"a correction", "80", "20"},
		{"an overdraft", "1200", "-550"},
	} {
		w := &Award{End: end, Amount: amountOf("1000"), Used: amountOf(c.used)}
		findings, _ := Compare([]*Award{w}, []*pb.ProjectAllocation{imported}, time.Unix(0, 0))
		got := Format(findings[0].Cost())
		if got != c.wantIncrease || (findings[0].Kind == Same) != (got == "0") {
			t.Errorf("%s: got an increase of %s (%s), want %s", c.name, got, findings[0].Detail, c.wantIncrease)
		}
	}
}

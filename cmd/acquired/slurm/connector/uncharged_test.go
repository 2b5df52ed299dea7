package connector

import (
	"strings"
	"testing"

	pb "acquired/proto/acquired/v1"
)

// A job with a billing of 60 has run for 1000 of its 3600 seconds, and Slurm counts every 300.
func TestCountedPartOfARunningJob(t *testing.T) {
	for _, c := range []struct {
		name        string
		limit       int64
		share       share
		wantSeconds int64
	}{
		{"counted after 900 seconds", 3600, share{used: 5900, running: 2700}, 900},
		{"no time limit", 0, share{used: 5900, running: 1 << 40}, 700},
		{"the usage was reset", 3600, share{used: 300, running: 2700}, 300},
		{"another job started after sshare", 7200, share{used: 5900, running: 2700}, 1000},
	} {
		sums := unchargedSums{atLeast: 60 * 700, soFar: 60 * 1000, atLimit: 60 * c.limit}
		if got := sums.countedIn(c.share); got != 60*c.wantSeconds {
			t.Errorf("%s: got %d billing seconds, want %d", c.name, got, 60*c.wantSeconds)
		}
	}
}

func TestBillingSecondsOfFailedRecord(t *testing.T) {
	recordOf := func(quantity string) *pb.UsageRecord {
		return &pb.UsageRecord{Id: "run-7", Measures: []*pb.UsageMeasure{{Name: "other", Quantity: "5"}, {Name: Measure, Quantity: quantity}}}
	}
	for quantity, want := range map[string]int64{"3600": 3600, "3600.0": 3600, "3599.5": 3600, "-60": -60, "99999999999999999999": maxQuantity} {
		if got, err := billingSecondsOf(recordOf(quantity)); got != want || err != nil {
			t.Errorf("%s: got %d, %v, want %d", quantity, got, err, want)
		}
	}
	if _, err := billingSecondsOf(recordOf("many")); err == nil || !strings.Contains(err.Error(), "run-7") {
		t.Errorf("got %v, want an error that names the record", err)
	}
}

package pricing

import (
	"testing"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
)

// storedScales are metrics whose unit now requires a per. The guessed ones are what formats 6 to 9 derived.
var storedScales = []struct {
	function, metric, unit string
	per                    uint64
	isGuessed              bool
}{
	{"sum", "samples", "plate", 1, true}, {"sum", "su", "kSU", 1, true}, {"sum", "egress", "GB", 1, true},
	{"sum", "requests", "100 downloads", 1, true}, {"sum", "requests", "100 downloads", 100, true}, {"sum", "prompt", "1M tokens", 1e6, true},
	{"sum", "gpu_seconds", "node-hour", 3600, true}, {"sum", "minutes", "qtr hour", 60, true}, {"sum", "hours", "day", 24, true},
	{"max", "storage", "GB-year", 12, true}, {"gauge", "racks", "cabinet-day", day, true},
	{"sum", "samples", "plate", 96, false}, {"sum", "hours", "day", 8, false}, {"sum", "gpu_seconds", "node-hour", 14400, false},
	{"max", "storage", "GiB", 1 << 30, false}, {"sum", "core", "node-hour", 230_400_000_000, false},
}

func TestOnlyScalesThatMayBeGuessesAreListed(t *testing.T) {
	for _, test := range storedScales {
		for price, want := range map[string]bool{"1": test.isGuessed, "0": false} {
			stored := withPer(sumOf(test.metric, test.unit, price), test.per)
			stored.Function = test.function
			if got := planOf(stored).mayBeGuessed(stored); got != want {
				t.Errorf("%v: got %t, want %t", stored, got, want)
			}
		}
	}
}

func TestAGuessIsListedAlsoIfItsUnitIsNowConverted(t *testing.T) {
	block := withPer(sumOf("pages", "50-page block", "1"), 1)
	workingDay := withPer(sumOf("days", "8-hour day", "1"), 28_800_000)
	// A plan that a queue might use has a term for the queue's measure, beside the site's own.
	forQueue := withPer(sumOf("gpu_hours", "4-GPU hour", "1"), hour)
	forQueue.Terms = []*pb.UsageTerm{{Measures: []string{"gpu"}}, {Factor: hour, Measures: []string{"gpu_hours"}}}
	for _, stored := range []*pb.UsageMetric{block, workingDay, forQueue} {
		if !planOf(stored).mayBeGuessed(stored) {
			t.Errorf("%v is not listed", stored)
		}
	}
}

func TestAStoredMetricKeepsItsScaleWithoutPer(t *testing.T) {
	for _, test := range storedScales {
		written := sumOf(test.metric, test.unit, "2")
		written.Function = test.function
		stored := withPer(written, test.per)

		loaded := proto.CloneOf(written)
		if err := planOf(loaded).Derive(planOf(stored).UsagePlan); err != nil || loaded.Per != test.per {
			t.Errorf("the file of %v got a per of %d (%v)", stored, loaded.Per, err)
		}
		set, err := planOf(proto.CloneOf(stored)).SetPrice(written)
		if err != nil || set.Per != test.per {
			t.Errorf("a new price for %v got a per of %d (%v)", stored, set.GetPer(), err)
		}
	}
}

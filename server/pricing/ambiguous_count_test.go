package pricing

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
)

// releasedScales has the per that the releases of formats 6 and 7 derived for a count of something else.
var releasedScales = []struct {
	metric, unit     string
	format6, format7 uint64
}{
	{"requests", "100 downloads", 100, 1}, {"prints", "50 pages", 50, 1}, {"kits", "100 reactions", 100, 1},
	{"messages", "100 SMS", 100, 1}, {"eggs", "dozen items", 12, 1}, {"requests", "5000 queries", 5000, 1},
	{"requests", "2 million queries", 2e6, 1}, {"requests", "100 GET request", 100, 1},
	{"lanes", "1 billion reads", 1, 1e9}, {"chars", "1 million characters", 1, 1e6}, {"prompt", "a million tokens", 1, 1e6},
	{"requests", "1000 queries", 1000, 1000}, {"prompt", "1M tokens", 1e6, 1e6}, {"lanes", "billion reads", 1e9, 1e9},
	{"plates", "96 well plate", 1, 1}, {"plates", "96-well plates", 1, 1}, {"slots", "30 minutes", 1, 1},
	{"bottles", "0.5 litres", 1, 1}, {"kcalls", "1000 lookups", 1, 1}, {"mtokens", "1 million words", 1, 1},
}

func TestACountIsRefusedOnlyIfReleasesDisagree(t *testing.T) {
	ways := map[string]func(*pb.UsageMetric) error{
		"a plan file": func(m *pb.UsageMetric) error { return planOf(m).Derive(nil) },
		"a typed price": func(m *pb.UsageMetric) error {
			_, err := (&Plan{UsagePlan: &pb.UsagePlan{}}).SetPrice(m)
			return err
		},
	}
	for way, set := range ways {
		for _, test := range releasedScales {
			t.Run(fmt.Sprint(way, test), func(t *testing.T) {
				m := sumOf(test.metric, test.unit, "2")
				err := set(m)
				if test.format6 == test.format7 {
					if err != nil || m.Per != test.format7 {
						t.Errorf("got a per of %d (%v), want %d", m.Per, err, test.format7)
					}
					return
				}
				for _, per := range []uint64{test.format6, test.format7} {
					if advice := fmt.Sprintf("(--per %d)", per); err == nil || !strings.Contains(err.Error(), advice) {
						t.Errorf("got %v, want a refusal with %s", err, advice)
					}
					advised := sumOf(test.metric, test.unit, "2")
					advised.Per = per
					if err := set(advised); err != nil || len(planOf(advised).Warnings()) > 0 {
						t.Errorf("with a per of %d: got %v and the warnings %q, want none", per, err, planOf(advised).Warnings())
					}
					wantCost(t, advised, int64(per), "2")
				}
			})
		}
	}
}

// Format 6 gave these another scale, but they count the measure itself.
func TestACountOfTheMeasureIsNotAmbiguous(t *testing.T) {
	for _, test := range []struct {
		metric, unit string
		wantPer      uint64
	}{
		{"tokens", "1 million input tokens", 1e6}, {"tokens", "1 million input token", 1e6}, {"gb", "50 GB block", 50},
		{"kits", "kit of 50", 1}, {"pack_50", "50 pages", 1},
	} {
		m := sumOf(test.metric, test.unit, "1")
		if err := planOf(m).Derive(nil); err != nil || m.Per != test.wantPer {
			t.Errorf("%s per %q has a per of %d (%v), want %d", test.metric, test.unit, m.Per, err, test.wantPer)
		}
	}
}

func TestAStoredCountKeepsTheScaleOfEitherRelease(t *testing.T) {
	for _, test := range releasedScales {
		for _, per := range []uint64{test.format6, test.format7} {
			stored := sumOf(test.metric, test.unit, "1")
			stored.Per = per
			loaded := sumOf(test.metric, test.unit, "2")
			if err := planOf(loaded).Derive(planOf(stored).UsagePlan); err != nil || loaded.Per != per {
				t.Errorf("the file of %v got a per of %d (%v)", stored, loaded.Per, err)
			}
			set, err := planOf(proto.CloneOf(stored)).SetPrice(sumOf(test.metric, test.unit, "2"))
			if err != nil || set.Per != per {
				t.Errorf("a new price for %v got a per of %d (%v)", stored, set.GetPer(), err)
			}
		}
	}
}

func TestAnEditedCountIsRefusedUnlessItsMeaningIsStored(t *testing.T) {
	const refused = 0
	for _, test := range []struct {
		metric, before string
		per            uint64
		after          string
		wantPer        uint64
	}{
		{"requests", "download", 1, "100 downloads", refused},
		{"requests", "100 downloads", 100, "200 downloads", refused},
		{"kits", "100 reactions", 1, "200 reactions", 1},
		{"prompt", "1000 tokens", 1000, "1 million tokens", 1e6},
	} {
		stored, edited := sumOf(test.metric, test.before, "1"), sumOf(test.metric, test.after, "1")
		stored.Per = test.per
		err := planOf(edited).Derive(planOf(stored).UsagePlan)
		if (err != nil) != (test.wantPer == refused) || err == nil && edited.Per != test.wantPer {
			t.Errorf("%+v: got a per of %d (%v)", test, edited.Per, err)
		}
	}
}

func TestACountWithoutAPriceIsNotRefused(t *testing.T) {
	m := &pb.UsageMetric{Name: "chars", Unit: "1 million characters", Function: "sum"}
	if err := planOf(m).Derive(nil); err != nil || m.Per != 1e6 {
		t.Errorf("got a per of %d (%v), want 1000000", m.Per, err)
	}
}

func TestAQueueCountsItsRunsUnderAnyName(t *testing.T) {
	m := sumOf("launches", "100 runs", "1")
	plan := planOf(m)
	plan.known = queueJobs
	if err := plan.Derive(nil); err != nil || m.Per != 100 {
		t.Errorf("got a per of %d (%v), want 100", m.Per, err)
	}
}

func TestAFreeCountIsNotRefused(t *testing.T) {
	m := sumOf("packs", "100 gloves", "0")
	if err := planOf(m).Derive(nil); err != nil || m.Per != 1 {
		t.Errorf("got a per of %d (%v), want 1 as at format 7", m.Per, err)
	}
}

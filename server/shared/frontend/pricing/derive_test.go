package pricing

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// loadInTurn derives each version of a metric after the one before it.
func loadInTurn(versions ...*pb.UsageMetric) error {
	var stored *pb.UsagePlan
	for _, m := range versions {
		plan := planOf(m)
		if err := plan.Derive(stored); err != nil {
			return err
		}
		stored = plan.UsagePlan
	}
	return nil
}

func TestAnEditedFileTakesEffect(t *testing.T) {
	weighted := func(small, large int64) *pb.UsageMetric {
		m := sumOf("small", "unit", "1")
		m.Terms = []*pb.UsageTerm{{Factor: small, Measures: []string{"small"}}, {Factor: large, Measures: []string{"large"}}}
		return m
	}
	for name, test := range map[string]struct {
		before, after *pb.UsageMetric
		quantity      int64
		want          string
	}{
		"halved weights":   {weighted(4, 6), weighted(2, 3), 1, "2"},
		"a weight of 1":    {weighted(2, 8), weighted(1, 4), 1, "1"},
		"a removed factor": {withScale(sumOf("scans", "scan", "1"), 0, 3), withScale(sumOf("scans", "scan", "1"), 0, 1), 1, "1"},
		"a label's factor": {withScale(sumOf("booked", "hour", "1"), 1, 2), withScale(sumOf("booked", "hour", "1"), 1, 1), 1, "1"},
		"removed terms":    {withScale(sumOf("scans", "", "1"), 0, 3), sumOf("scans", "", "1"), 1, "1"},
		"a capital M":      {withPer(sumOf("tokens", "1m tokens", "1"), 1), sumOf("tokens", "1M tokens", "1"), 1e6, "1"},
		"a first price":    {withScale(sumOf("seconds", "hour", "0"), 1, 1), sumOf("seconds", "hour", "1"), 3600, "1"},
	} {
		t.Run(name, func(t *testing.T) {
			if err := loadInTurn(test.before, test.after); err != nil {
				t.Fatal(err)
			}
			wantCost(t, test.after, test.quantity, test.want)
		})
	}
}

func TestAFirstPriceNeedsAUnitThatFits(t *testing.T) {
	unpriced := &pb.UsageMetric{Name: "core", Unit: "node-hour", Function: "sum", Per: 1}
	plan := planOf(sumOf("core", "node-hour", "1.50"))
	plan.known = queueJobs
	if err := plan.Derive(planOf(unpriced).UsagePlan); err == nil {
		t.Errorf("got %v, want a refusal", plan.Metrics)
	}
}

func TestASmallerLabelIsNotRescaledByLoadingItTwice(t *testing.T) {
	per := func(unitName string) *pb.UsageMetric { return sumOf("licences", unitName, "1") }
	last := per("month")
	if err := loadInTurn(withPer(per("year"), 1), per("month"), last); err != nil {
		t.Fatal(err)
	}
	wantCost(t, last, 1, "12")
	if err := loadInTurn(withPer(per("year"), 1), withScale(per("month"), 0, 1)); err == nil {
		t.Error("written terms got a factor that the next load would remove, want a refusal")
	}
}

// Format 6 stored a factor when a label with written terms was changed from an hour to a minute.
func TestAFactorOfFormat6IsNotDroppedByLoadingTheFile(t *testing.T) {
	written := func() *pb.UsageMetric { return withScale(sumOf("time", "minute", "1"), 0, 1) }
	stored := planOf(withScale(written(), 1, 60)).UsagePlan
	if err := planOf(written()).Derive(stored); err == nil {
		t.Error("the unchanged file was loaded without the factor, want a refusal")
	}
	m := written()
	if err := planOf(m).DeriveMeasured(m, "hours", stored); err != nil {
		t.Fatal(err)
	}
	wantCost(t, m, 2, "120")
}

func TestDeletingAPerThatContradictsTheUnitIsRefused(t *testing.T) {
	for _, mistaken := range []uint64{1, 6} {
		written := sumOf("minutes", "hour", "40")
		refusal, _ := errors.AsType[*fault.Fault](loadInTurn(withPer(written, mistaken), written))
		keep := fmt.Sprintf(`"per: %d" to keep`, mistaken)
		if refusal == nil || refusal.Details["per"] != "60" || !strings.Contains(refusal.Message, keep) {
			t.Errorf("after a per of %d: got %#v, want a refusal that offers both scales", mistaken, refusal)
		}
	}
}

func TestAnEditedCountFollowsOnlyAScaleThatCountsIt(t *testing.T) {
	const refused = 0
	for _, test := range []struct {
		metric, before string
		per            uint64
		after          string
		wantPer        uint64
	}{
		{"requests", "download", 1, "100 downloads", 100},
		{"requests", "100 downloads", 100, "200 downloads", 200},
		{"prompt", "1000 tokens", 1000, "1 million tokens", 1e6},
		{"kits", "100 reactions", 1, "200 reactions", refused},
		{"slots", "30 minutes", 1, "hour", refused},
	} {
		edited := sumOf(test.metric, test.after, "1")
		err := loadInTurn(withPer(sumOf(test.metric, test.before, "1"), test.per), edited)
		if (err != nil) != (test.wantPer == refused) || err == nil && edited.Per != test.wantPer {
			t.Errorf("%+v: got a per of %d (%v)", test, edited.Per, err)
		}
	}
}

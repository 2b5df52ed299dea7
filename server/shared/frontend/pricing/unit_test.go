package pricing

import (
	"cmp"
	"fmt"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/billing"
	pb "acquired/proto/acquired/v1"
)

func sumOf(name, unitName, price string) *pb.UsageMetric {
	return &pb.UsageMetric{Name: name, Unit: unitName, Function: "sum", Prices: []*pb.UsagePrice{{Asset: "USD", Amount: price}}}
}

func planOf(m *pb.UsageMetric) *Plan {
	return &Plan{UsagePlan: &pb.UsagePlan{Metrics: []*pb.UsageMetric{m}}}
}

func wantCost(t *testing.T, m *pb.UsageMetric, quantity int64, want string) {
	t.Helper()
	got, err := billing.Rate(m, "USD", []billing.Measure{{Name: m.Name, Quantity: big.NewInt(quantity)}})
	if amount, isNumber := new(big.Rat).SetString(want); err != nil || !isNumber || got.Cmp(amount) != 0 {
		t.Errorf("%s=%d per %q costs %v (%v), want %s", m.Name, quantity, m.Unit, got, err, want)
	}
}

func TestAnUnchangedMetricIsNeverRescaled(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	draw := func(choices string) string {
		words := strings.Fields(choices)
		return words[random.IntN(len(words))]
	}
	for range 5000 {
		var words []string
		for range 1 + random.IntN(4) {
			words = append(words, draw("8 12 1000 1/2 half M five 80GB 4-GPU per ( hour days month year GB TB core node tokens plate"))
		}
		written := sumOf(draw("days seconds months bytes gb_hours tokens core cpu gpu ram billing storage"), strings.Join(words, " "), "1")
		written.Function = draw("sum sum max gauge")
		stored := proto.CloneOf(written)
		if err := planOf(stored).Derive(nil); err != nil || random.IntN(2) == 0 {
			stored = withScale(written, []uint64{1, 73, 28_800_000}[random.IntN(3)], 1)
		} else if problems := planOf(stored).storedProblems(); len(problems) > 0 {
			t.Fatalf("the new metric %v has the problems %q, want none", stored, problems)
		}
		plan := planOf(written)
		plan.known = []*reporter{nil, queueJobs, drives, ownService}[random.IntN(4)]
		err := plan.Derive(planOf(stored).UsagePlan)
		if err != nil && plan.reporter().overcharge(stored) != nil {
			continue // the stored scale contradicts the unit, so the file must choose
		}
		if err != nil || !proto.Equal(written, stored) {
			t.Fatalf("got %v (%v), want %v", written, err, stored)
		}
	}
}

func withPer(written *pb.UsageMetric, per uint64) *pb.UsageMetric {
	m := proto.CloneOf(written)
	m.Per = per
	return m
}

func withScale(written *pb.UsageMetric, per uint64, factor int64) *pb.UsageMetric {
	m := proto.CloneOf(written)
	m.Per, m.Terms = per, []*pb.UsageTerm{{Factor: factor, Measures: []string{m.Name}}}
	return m
}

func TestOnlyWrongScalesAreReported(t *testing.T) {
	for _, test := range []struct {
		metric, unit string
		per          uint64
		factor       int64
		// givenPer is for a unit that is refused without it. Afterwards, a quantity of 12 costs want.
		givenPer uint64
		want     string
		isWrong  bool
	}{
		{"days", "8-hour day", 28_800_000, 1, 0, "12", true},
		{"hours", "8-hour day", 691_200_000, 1, 8, "1.5", true},
		{"months", "user per year", 73, 6, 12, "1", true},
		{"months", "year", 73, 6, 12, "1", true},
		{"years", "month", 6, 73, 0, "144", true},
		{"minutes", "1/2 hour", 120, 1, 30, "0.4", true},
		{"rtx_4090_gpu_hours", "RTX 4090 hour", 4090, 1, 1, "12", true},
		{"core_minutes", "node-hour", 60, 1, 240, "0.05", true},
		{"minutes", "hour", 1, 1, 0, "0.2", true},
		{"minutes", "4-GPU node-hour", 1, 1, 60, "0.2", true},
		{"kits", "kit of 50", 50, 1, 0, "12", true},
		{"samples", "sample (1-24)", 24, 1, 1, "12", true},
		{"flowcells", "2 x 150 bp", 300, 1, 1, "12", true},
		{"samples", "10 samples in 3 replicates", 30, 1, 10, "1.2", true},
		{"samples", "2 x 96 samples", 192, 1, 0, "0.0625", false},
		{"kits", "kit of 50", 1, 1, 0, "12", false},
		{"tips", "box of 96", 96, 1, 0, "0.125", false},
		{"days", "8-hour day", 1, 1, 0, "12", false},
		{"days", "8-hour shift", 1, 1, 0, "12", false},
		{"hours", "8-hour day", 8, 1, 0, "1.5", false},
		{"hours", "day", 8, 1, 0, "1.5", false},
		{"hours", "minute", 1, 60, 0, "720", false},
		{"months", "year", 12, 1, 0, "1", false},
		{"duration", "8-hour day", 28_800_000, 1, 0, "1/2400000", false},
		{"prints", "50 pages", 50, 1, 0, "0.24", false},
		{"gb_days", "100 GB per 30 days", 3000, 1, 0, "0.004", false},
	} {
		t.Run(fmt.Sprint(test), func(t *testing.T) {
			typed := sumOf(test.metric, test.unit, "1")
			plan := planOf(withScale(typed, test.per, test.factor))
			if problems := plan.storedProblems(); (len(problems) > 0) != test.isWrong {
				t.Errorf("got the problems %q, want any: %t", problems, test.isWrong)
			}
			typed.Per = test.givenPer
			m, err := plan.SetPrice(typed)
			if problems := plan.storedProblems(); err != nil || len(problems) > 0 {
				t.Fatalf("setting the price again: %v, %q", err, problems)
			}
			wantCost(t, m, 12, test.want)
		})
	}
}

func TestAPriceReplacesOnlyAMultipleOfItsUnit(t *testing.T) {
	givenPers := map[string]uint64{"1000 calls": 1000} // other units that require a per get 1
	for _, test := range []struct {
		metric, before, after string
		// wantPer is 0 for a refusal.
		wantPer uint64
	}{
		{"core", "core-hour", "node-hour", 0}, {"core", "core-hour", "spot core-hour", 0}, {"gpu", "A100-hour", "H100-hour", 0},
		{"hours", "hour", "assisted hour", 0}, {"hours", "assisted hour", "hour", 0}, {"hours", "hour", "sample", 0},
		{"days", "8-hour day", "hour", 0}, {"days", "8-hour day", "12-hour day", 0}, {"plates", "96-well plate", "384-well plate", 0},
		{"plates", "96 wells", "384 wells", 0}, {"gb", "GB", "GB-month", 0}, {"sessions", "half day", "day", 0},
		{"core", "core-hour", "CPU-minute", 60_000_000}, {"node_seconds", "hour", "node-day", 86400}, {"days", "8-hour day", "8 Hour Days", 1},
		{"licences", "month", "year", 12}, {"calls", "", "1000 calls", 1000}, {"light", "1000 calls", "call", 1},
	} {
		for _, per := range []uint64{0, cmp.Or(test.wantPer, 64)} {
			m := sumOf(test.metric, test.before, "1")
			if planOf(proto.CloneOf(m)).Derive(nil) != nil {
				m.Per = cmp.Or(givenPers[test.before], 1)
			}
			if err := planOf(m).Derive(nil); err != nil {
				t.Fatal(err)
			}
			typed := sumOf(test.metric, test.after, "2")
			typed.Per = per
			_, err := planOf(m).SetPrice(typed)
			if (err != nil) != (test.wantPer == 0) || err == nil && m.Per != test.wantPer {
				t.Errorf("%+v with --per %d: got a per of %d (%v)", test, per, m.Per, err)
			}
		}
	}
}

func TestAWrongScaleDoesNotAdmitAnotherUnit(t *testing.T) {
	plan := planOf(withScale(sumOf("days", "8-hour day", "400"), 28_800_000, 1))
	if m, err := plan.SetPrice(sumOf("days", "hour", "60")); err == nil {
		t.Errorf("got %v, want a refusal", m)
	}
}

func TestAGivenPerCountsTheMeasure(t *testing.T) {
	for _, test := range []struct {
		name   string
		stored *pb.UsageMetric
		unit   string
		per    uint64
		// want is the cost of a quantity of 2.
		want string
	}{
		{"after a derived factor", withScale(sumOf("hours", "minute", "1"), 1, 60), "hour", 1, "2"},
		{"with a count", withScale(sumOf("hours", "15 minutes", "1"), 1, 4), "2 hours", 2, "1"},
		{"making up for the factor", withScale(sumOf("hours", "minute", "1"), 1, 60), "hour", 60, "2"},
		{"after a written weight", withScale(sumOf("hours", "hour", "1"), 1, 3), "2 hours", 2, "3"},
		{"after a weight that the per cancelled", withScale(sumOf("hours", "hour", "1"), 3, 3), "hour", 2, "3"},
	} {
		t.Run(test.name, func(t *testing.T) {
			typed := sumOf("hours", test.unit, "1")
			typed.Per = test.per
			m, err := planOf(test.stored).SetPrice(typed)
			if err != nil {
				t.Fatal(err)
			}
			wantCost(t, m, 2, test.want)
		})
	}
}

package pricing

import (
	"testing"

	pb "acquired/proto/acquired/v1"
)

func TestACountConvertsUnlessTheNameHasAScale(t *testing.T) {
	const refused = 0
	for _, test := range []struct {
		metric, unit string
		wantPer      uint64
	}{
		{"light", "1000 calls", 1000}, {"light", "1,000 API calls", 1000}, {"gets", "10k requests", 10_000}, {"prints", "50 pages", refused},
		{"prompt", "million input tokens", 1e6}, {"prompt", "1M tokens", 1e6}, {"prompt", "Mtok", 1e6}, {"messages", "100 SMS", refused},
		{"keys", "thousand lookups", 1000}, {"http_200", "1000 calls", 1000}, {"n", "1000 calls", 1000},
		{"thousand_light", "1000 calls", 1}, {"kcalls", "1000 calls", 1}, {"kops", "1000 calls", 1}, {"mtokens", "million tokens", 1},
		{"m_in", "million tokens", 1}, {"light_1k", "1000 calls", 1}, {"kwh", "1000 Wh", 1}, {"megapixels", "million pixels", 1},
		{"calls_1k", "1000 calls", 1}, {"m_tokens", "million tokens", 1}, {"thousand_light", "million calls", 1000},
		{"seconds", "1000 GPU-seconds", 1000}, {"minutes", "60 audio minutes", 60}, {"tokens", "500 input tokens", 500},
		{"megapixels", "1000 megapixels", 1000}, {"ktokens", "million tokens", refused}, {"kilometers", "100 km", refused},
		{"plates", "96 well plate", 1}, {"plates", "96-well", 1}, {"cards", "RTX 4090", 1}, {"slots", "30 minutes", 1},
	} {
		m := &pb.UsageMetric{Name: test.metric, Unit: test.unit, Function: "sum", Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "1"}}}
		plan := Plan{UsagePlan: &pb.UsagePlan{Metrics: []*pb.UsageMetric{m}}}
		if err := plan.Derive(nil); (err != nil) != (test.wantPer == refused) || err == nil && m.Per != test.wantPer {
			t.Errorf("%s per %s has a per of %d (%v), want %d", test.metric, test.unit, m.Per, err, test.wantPer)
		}
	}
}

func TestAMultipleKeepsAnExplicitScale(t *testing.T) {
	prices := []*pb.UsagePrice{{Asset: "USD", Amount: "1"}}
	stored := &pb.UsageMetric{Name: "bytes", Unit: "GB", Function: "sum", Per: 1e9, Prices: prices}
	m := &pb.UsageMetric{Name: "bytes", Unit: "100 GB", Function: "sum", Prices: prices}
	plan := Plan{UsagePlan: &pb.UsagePlan{Metrics: []*pb.UsageMetric{m}}}
	if err := plan.Derive(&pb.UsagePlan{Metrics: []*pb.UsageMetric{stored}}); err != nil || m.Per != 1e11 {
		t.Errorf("100 decimal GB have a per of %d (%v), want 1e11", m.Per, err)
	}
}

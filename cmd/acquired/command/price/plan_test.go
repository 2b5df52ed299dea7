package price

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	pb "acquired/proto/acquired/v1"
)

func TestReadPlans(t *testing.T) {
	t.Parallel()
	plans, err := readPlans([]byte(`resource: /resource/r
name: basic
from: 2027-02-01
metrics:
  - {name: calls, function: sum, prices: {USD: 0.030, EUR: 1}}
  - {name: size, function: max, terms: [{factor: 2, measures: [a, b]}], per: 7}
revenue: [/account/a]
without_price: fail
---
name: other
`))
	want := []*pb.UsagePlan{{
		Resource: "/resource/r", Name: "basic", FromUnixNanos: 1801440000000000000, WithoutPrice: "fail", Revenue: []string{"/account/a"},
		Metrics: []*pb.UsageMetric{
			{Name: "calls", Function: "sum", Prices: []*pb.UsagePrice{{Asset: "EUR", Amount: "1"}, {Asset: "USD", Amount: "0.030"}}},
			{Name: "size", Function: "max", Terms: []*pb.UsageTerm{{Factor: 2, Measures: []string{"a", "b"}}}, Per: 7},
		},
	}, {Name: "other"}}
	var got []*pb.UsagePlan
	for _, plan := range plans {
		got = append(got, plan.UsagePlan)
	}
	if diff := cmp.Diff(want, got, protocmp.Transform()); err != nil || diff != "" {
		t.Errorf("%v, -want +got:\n%s", err, diff)
	}
	for content, want := range map[string]string{"": "the file contains no plan", "names: a": "unknown key names", "from: soon": "is not a time"} {
		if _, err := readPlans([]byte(content)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", content, err, want)
		}
	}
}

func TestPlanSpellingsWithOneMeaning(t *testing.T) {
	t.Parallel()
	const plan = "{from: 2200-01-01 01:00:00+0100, without_price: Free, metrics: [{name: GPU, function: SUM}]}"
	want := &pb.UsagePlan{FromUnixNanos: 7258118400e9, WithoutPrice: "free", Metrics: []*pb.UsageMetric{{Name: "GPU", Function: "sum"}}}
	for _, file := range []string{plan, "plans: [" + plan + "]"} {
		plans, err := readPlans([]byte(file))
		if err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		if diff := cmp.Diff(want, plans[0].UsagePlan, protocmp.Transform()); diff != "" {
			t.Errorf("%s: -want +got:\n%s", file, diff)
		}
	}
}

package billing_test

import (
	"fmt"
	"math/big"
	"strings"
	"testing"
	"time"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// currencies are those of the sample plans of Abacus: USA, EUR and CAN.
var currencies = []string{"USD", "EUR", "CAD"}

// priced gives the prices of a metric in the currencies.
func priced(text string) (all []*pb.UsagePrice) {
	for i, amount := range strings.Fields(text) {
		all = append(all, &pb.UsagePrice{Asset: currencies[i], Amount: amount})
	}
	return all
}

func product(measures ...string) []*pb.UsageTerm { return []*pb.UsageTerm{{Measures: measures}} }

func storageOfAbacus(plan, storage, light, heavy string) *pb.UsagePlan {
	return &pb.UsagePlan{Resource: store, Name: plan, Metrics: []*pb.UsageMetric{
		{Name: "storage", Function: "max", Per: 1 << 30, Prices: priced(storage)},
		{Name: "thousand_light_api_calls", Function: "sum", Per: 1000, Terms: product("light_api_calls"), Prices: priced(light)},
		{Name: "heavy_api_calls", Function: "sum", Prices: priced(heavy)},
	}}
}

func containersOfAbacus(plan, memory string) *pb.UsagePlan {
	return &pb.UsagePlan{Resource: vm, Name: plan, Metrics: []*pb.UsageMetric{{
		Name: "memory", Function: "interval", Per: 1 << 30 * 3_600_000, Terms: product("current_instance_memory", "current_running_instances"),
		Before: product("previous_instance_memory", "previous_running_instances"), Prices: priced(memory),
	}}}
}

// abacusEstate has an account in each currency.
func abacusEstate(t fsmtest.T) *estate {
	e := newEstate(t)
	fsmtest.Must(e.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "CAD", Scale: 2})
	for _, asset := range currencies {
		for _, folder := range []string{"/account/earned/", "/account/payer/"} {
			fsmtest.Must(e.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: folder + asset, Asset: asset, Overdraft: ledger.Unlimited})
		}
		e.project("/project/" + asset)
		e.pays("/project/"+asset, "1000", "/account/payer/"+asset)
	}
	return e
}

func (e *estate) putOfAbacus(p *pb.UsagePlan) {
	e.t.Helper()
	p.WithoutPrice = "free"
	for _, asset := range currencies {
		p.Revenue = append(p.Revenue, "/account/earned/"+asset)
	}
	e.put(p)
}

// TestSamplesOfAbacus: its plans and its examples, in all its countries.
func TestSamplesOfAbacus(t *testing.T) {
	t.Parallel()
	e := abacusEstate(t)
	e.putOfAbacus(storageOfAbacus("basic-2", "1 0.7523 1.06", "0.03 0.0226 0.0317", "0.15 0.1129 0.1585"))
	e.putOfAbacus(storageOfAbacus("standard", "0.5 0.45 0.65", "0.04 0.04 0.05", "0.18 0.16 0.24"))
	e.putOfAbacus(containersOfAbacus("basic-2", "0.00014 0.0001 0.00015"))
	e.putOfAbacus(containersOfAbacus("standard", "0.00028 0.00021 0.00029"))
	e.putOfAbacus(&pb.UsagePlan{Resource: vm, Name: "service", Metrics: []*pb.UsageMetric{{
		Name: "instances", Function: "interval", Per: 3_600_000, Terms: product("current_instances"), Before: product("previous_instances"), Prices: priced("0.00028 0.00021 0.00029"),
	}}})
	e.putOfAbacus(&pb.UsagePlan{Resource: vm, Name: "services-hours", Metrics: []*pb.UsageMetric{
		{Name: "usage_hours", Function: "sum", Per: 3_600_000, Terms: product("duration")},
	}})
	demo := " storage=1073741824 light_api_calls=1000 heavy_api_calls=100"
	calls := []string{"store 2026-03-01T10:00:00.001Z" + demo, "store 2026-03-01T10:00:00.002Z" + demo, "store 2026-03-01T10:00:00.003Z" + demo}
	container := func(at string, current, instances, before, had int) string {
		return fmt.Sprintf("vm 2026-03-01T%sZ current_instance_memory=%d current_running_instances=%d previous_instance_memory=%d previous_running_instances=%d",
			at, current<<30, instances, before<<30, had)
	}
	containers := []string{container("08:00:00", 1, 1, 0, 0), container("10:00:00", 2, 2, 1, 1), container("12:00:00", 0, 0, 2, 2)}
	for _, test := range []struct {
		plan    string
		records []string
		used    string
		charges string
	}{
		{"basic-2", calls, "heavy_api_calls=300 storage=1 thousand_light_api_calls=3", "46.09 34.6901 48.7051"},
		{"standard", calls, "heavy_api_calls=300 storage=1 thousand_light_api_calls=3", "54.62 48.57 72.8"},
		{"basic-2", containers, "memory=10", "0.0014 0.001 0.0015"},
		{"standard", containers, "memory=10", "0.0028 0.0021 0.0029"},
		{"service", []string{"vm 2026-03-01T08:00:00Z current_instances=1 previous_instances=0", "vm 2026-03-01T12:00:00Z current_instances=0 previous_instances=1"}, "instances=4", "0.00112 0.00084 0.00116"},
		{"services-hours", []string{"vm 2026-03-01T08:00:00Z duration=5400000"}, "usage_hours=1.5", "0 0 0"},
	} {
		for i, asset := range currencies {
			var records []string
			for _, r := range test.records {
				records = append(records, r+" plan="+test.plan+" project=/project/"+asset)
			}
			e.wantSubmit(strings.Repeat(", counted", len(records))[2:], records...)
			resource := "/resource/" + records[0][:strings.IndexByte(records[0], ' ')]
			rows, err := e.report(e.Operator, &pb.UsageReportRequest{Project: "/project/" + asset, Resource: resource, By: []string{"plan", "metric"}})
			if err != nil {
				t.Fatal(err)
			}
			var used []string
			charge := new(big.Rat)
			for _, r := range rows {
				if r.Plan == test.plan {
					used, charge = append(used, r.Metric+"="+r.Quantity), charge.Add(charge, rat(r.Amount))
				}
			}
			if want := rat(strings.Fields(test.charges)[i]); strings.Join(used, " ") != test.used || charge.Cmp(want) != 0 {
				t.Errorf("%s %s: %v for %s %s, want %s for %s", resource, test.plan, used, charge.FloatString(6), asset, test.used, want.FloatString(6))
			}
		}
	}
	e.verify()
}

// span is a record of an interval.
type span struct {
	start, end      time.Time
	current, before int64
}

// hoursOfAbacus is the formula of Abacus, as its plans have it.
func hoursOfAbacus(all []span, from, to, at time.Time) *big.Rat {
	around := func(x time.Time) int64 { return from.Sub(x).Milliseconds() + to.Sub(x).Milliseconds() }
	consumed, consuming, since := int64(0), int64(0), time.Time{}
	for _, s := range all {
		if s.end.Before(from) || !s.end.Before(to) {
			continue
		}
		consumed += (s.current - s.before) * around(s.start)
		if !s.start.Before(since) {
			consuming, since = s.current, s.start
		}
	}
	if at.After(to) {
		at = to
	}
	return new(big.Rat).SetFrac64(consumed-consuming*around(at), 2*3_600_000)
}

// TestIntervals: they are what the formula of Abacus gives, in any order, flaws included: a record
// says of before what the one before it did not, and one is missing.
func TestIntervals(t *testing.T) {
	t.Parallel()
	all := []span{
		{instant("2026-03-02T08:00:00Z"), instant("2026-03-02T08:00:00Z"), 1, 0}, {instant("2026-03-02T10:30:00Z"), instant("2026-03-03T00:00:00Z"), 4, 2},
		{instant("2026-03-20T12:00:00Z"), instant("2026-03-20T12:00:00Z"), 3, 4}, {instant("2026-03-20T12:00:00Z"), instant("2026-03-20T12:00:00Z"), 2, 2},
	}
	for _, order := range [][]int{{0, 1, 2, 3}, {3, 2, 1, 0}, {2, 0, 3, 1}} {
		e := abacusEstate(t)
		e.putOfAbacus(&pb.UsagePlan{Resource: vm, Name: "service", Metrics: []*pb.UsageMetric{
			{Name: "instances", Function: "interval", Per: 3_600_000, Before: product("before"), Prices: priced("0.1 0.2 0.3")},
		}})
		e.at("2026-03-21T00:00:00Z")
		var came []span
		for _, i := range order {
			s := all[i]
			came = append(came, s)
			r := e.record(fmt.Sprintf("vm %s plan=service project=/project/USD instances=%d before=%d", s.end.Format(time.RFC3339), s.current, s.before))
			r.StartUnixNanos = s.start.UnixNano()
			if got := resultsOf(fsmtest.Must(e.cloud, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{r}}).Results); got != "counted" {
				t.Fatal(got)
			}
		}
		for _, at := range []string{"2026-03-25T07:00:00Z", "2026-04-02T00:00:00Z", "2026-05-01T00:00:00Z"} {
			e.at(at)
			from := instant("2026-03-01T00:00:00Z")
			want := hoursOfAbacus(came, from, from.AddDate(0, 1, 0), time.Unix(0, e.Position().Time))
			for _, by := range [][]string{{"metric"}, {"instance"}, {"day"}} {
				rows, err := e.report(e.Operator, &pb.UsageReportRequest{Project: "/project/USD", By: by, FromUnixNanos: from.UnixNano()})
				if err != nil {
					t.Fatal(err)
				}
				sum := new(big.Rat)
				for _, r := range rows {
					sum.Add(sum, rat(r.Quantity))
				}
				if sum.FloatString(9) != want.FloatString(9) {
					t.Errorf("in the order %v at %s by %s: %s hours, want %s", order, at, by, sum.FloatString(9), want.FloatString(9))
				}
			}
			e.verify()
		}
		e.wait(30)
		res, err := fsmtest.Ask(e.Operator, billing.Bills, &pb.UsageBillsRequest{Project: "/project/USD", MonthUnixNanos: instant("2026-05-01T00:00:00Z").UnixNano()})
		if err != nil || len(res.Bills) != 0 {
			t.Errorf("an interval goes on after its month: %v, %v", res, err)
		}
	}
}

// TestPeriodsOfAbacus: the example of its demonstration, as its report has it at a time.
func TestPeriodsOfAbacus(t *testing.T) {
	t.Parallel()
	e := abacusEstate(t)
	e.putOfAbacus(storageOfAbacus("basic-2", "1 0.7523 1.06", "0.03 0.0226 0.0317", "0.15 0.1129 0.1585"))
	e.at("2026-04-01T10:00:30Z")
	of := " plan=basic-2 project=/project/USD storage="
	e.wantSubmit("counted, counted, counted, counted",
		"store 2026-03-15T10:00:00Z"+of+"4294967296", "store 2026-03-31T10:00:00Z"+of+"1073741824",
		"store 2026-04-01T10:00:00Z"+of+"2147483648", "store 2026-04-01T09:00:00Z"+of+"3221225472")
	e.at("2026-04-01T10:01:00Z")
	e.wantSubmit("counted", "store 2026-04-01T10:00:45Z"+of+"10737418240")
	for at, want := range map[string]string{
		"2026-04-01T10:00:45Z": "day=3 day-1=1 hour=2 minute=2 month=3 month-1=4",
		"2026-04-01T10:02:00Z": "day=10 day-1=1 hour=10 month=10 month-1=4",
	} {
		e.at("2026-04-01T10:02:01Z")
		rows, err := e.report(e.Operator, &pb.UsageReportRequest{Project: "/project/USD", By: []string{"period", "metric"}, AtUnixNanos: instant(at).UnixNano(), Limit: 2})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, r := range rows {
			if r.Metric == "storage" {
				got = append(got, r.Period+"="+r.Quantity)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("at %s: %v, want %s", at, got, want)
		}
	}
	for _, req := range []*pb.UsageReportRequest{
		{By: []string{"period", "day"}}, {By: []string{"period"}, FromUnixNanos: instant("2026-03-01T00:00:00Z").UnixNano()}, {AtUnixNanos: instant("2026-03-01T00:00:00Z").UnixNano()},
	} {
		_, err := e.report(e.Operator, req)
		wantFault(t, err, fault.Invalid, "by period")
	}
}

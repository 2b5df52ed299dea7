package billing_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"acquired/fsm/billing"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
)

// naivePrice is a price in cents from a time on, with its corrections by month.
type naivePrice struct {
	from      time.Time
	cents     int64
	corrected map[time.Time]int64
}

type naiveRecord struct {
	id, resource, plan, instance, space string
	end                                 time.Time
	gib, calls, size                    int64
}

func (r naiveRecord) String() string {
	return fmt.Sprintf("%s %s id=%s plan=%s instance=%s space=%s gib=%d calls=%d size=%d",
		r.resource, r.end.Format(time.RFC3339), r.id, r.plan, r.instance, r.space, r.gib, r.calls, r.size)
}

// naiveBooks compute the total charge from the surviving records, which are in order of arrival.
// All prices are whole cents for the smallest quantity, so nothing is rounded.
type naiveBooks struct {
	records []naiveRecord
	prices  map[string][]naivePrice // by plan and metric
}

func monthOf(t time.Time) time.Time { return time.Date(t.Year(), t.Month(), 1, 0, 0, 0, 0, time.UTC) }

func (n *naiveBooks) price(metric string, at time.Time) (cents int64) {
	for _, p := range n.prices[metric] {
		if !p.from.After(at) {
			var ok bool
			if cents, ok = p.corrected[monthOf(at)]; !ok {
				cents = p.cents
			}
		}
	}
	return cents
}

func (n *naiveBooks) total(now time.Time) (cents int64) {
	sorted := slices.Clone(n.records)
	slices.SortStableFunc(sorted, func(a, b naiveRecord) int { return a.end.Compare(b.end) })
	greatest, running := make(map[string]int64), make(map[string]naiveRecord)
	run := func(r naiveRecord, until time.Time) {
		for at := r.end; r.gib != 0 && at.Before(until); {
			next := slices.MinFunc([]time.Time{at.Truncate(24*time.Hour).AddDate(0, 0, 1), until}, time.Time.Compare)
			cents, at = cents+r.gib*next.Sub(at).Milliseconds()*n.price(r.plan+" gib", at), next
		}
	}
	for _, r := range sorted {
		if r.resource == "store" {
			key := r.instance + r.end.Format("2006-01")
			cents += r.calls*r.size*n.price("disk bytes", r.end) + max(0, r.gib-greatest[key])*n.price("disk gib", r.end)
			greatest[key] = max(greatest[key], r.gib)
			continue
		}
		was := running[r.instance]
		if r.gib == 0 && was.end.Equal(r.end) && (was.plan != r.plan || was.space != r.space) {
			continue // a start beats a simultaneous stop of another plan or space
		}
		run(was, r.end)
		running[r.instance] = r
	}
	for _, r := range running {
		run(r, now)
	}
	return cents
}

func dollars(cents int64) string { return fmt.Sprintf("%d.%02d", cents/100, cents%100) }

// plan returns a plan with the newest prices.
func (n *naiveBooks) plan(name string) *pb.UsagePlan {
	price := func(metric string) []*pb.UsagePrice {
		all := n.prices[name+" "+metric]
		return []*pb.UsagePrice{{Asset: "USD", Amount: dollars(all[len(all)-1].cents)}}
	}
	p := &pb.UsagePlan{Resource: vm, Name: name, WithoutPrice: "free", Revenue: []string{"/account/cloud"}}
	p.Metrics = []*pb.UsageMetric{{Name: "gib", Function: "gauge", Prices: price("gib")}}
	if name == "disk" {
		p.Resource, p.Metrics[0].Function = store, "max"
		p.Metrics = append(p.Metrics, &pb.UsageMetric{Name: "bytes", Function: "sum", Terms: product("calls", "size"), Prices: price("bytes")})
	}
	return p
}

// TestTotalPaidMatchesSurvivingRecords sends records in any order, late, twice and voided, across
// month ends, price changes, price corrections and changes of payer.
func TestTotalPaidMatchesSurvivingRecords(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	seeds := uint64(40)
	for seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			runRandomBilling(t, rand.New(rand.NewPCG(seed, 27)))
		})
	}
}

func runRandomBilling(t *testing.T, draw *rand.Rand) {
	e, first := newEstate(t), instant("2026-03-01T00:00:00Z")
	pick := func(all ...string) string { return all[draw.IntN(len(all))] }
	now := func() time.Time { return time.Unix(0, e.Position().Time).UTC() }
	e.fund("/account/physics", "1000000000000")
	e.account("/account/grant", "1000000000000")
	e.pays(physics, "", "/account/physics")
	fsmtest.Must(e.Operator, billing.SetTerms, &pb.SetUsageTermsRequest{SlackDays: 2, KeepDays: schema.MaxKeepDays})
	metrics := []string{"disk gib", "disk bytes", "small gib", "large gib"}
	n := &naiveBooks{prices: make(map[string][]naivePrice)}
	for i, metric := range metrics {
		n.prices[metric] = []naivePrice{{cents: int64(i + 1), corrected: map[time.Time]int64{}}}
	}
	for _, name := range []string{"disk", "small", "large"} {
		e.put(n.plan(name))
	}
	var sent []naiveRecord
	closed := make(map[string]string)
	for step := range 80 {
		tomorrow := now().Truncate(24*time.Hour).AddDate(0, 0, 1)
		switch action := draw.IntN(20); {
		case action < 9:
			r := naiveRecord{
				id: fmt.Sprint("r", step), resource: "vm", plan: pick("small", "large"), instance: pick("a", "b"), space: pick("", "web"),
				end: first.AddDate(0, 0, 3*draw.IntN(1+int(now().Sub(first).Hours())/72)), gib: draw.Int64N(3), calls: draw.Int64N(9), size: draw.Int64N(9),
			}
			if draw.IntN(2) == 0 {
				r.resource, r.plan, r.gib = "store", "disk", draw.Int64N(50)
			}
			if action == 0 {
				e.load(true, r.String())
				clear(closed)
			} else if e.submit(r.String()) == "failed late" {
				fsmtest.Must(e.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: store, IntoOpen: true})
			}
			n.records, sent = append(n.records, r), append(sent, r)
		case action < 10 && len(sent) > 0:
			if got := e.submit(sent[draw.IntN(len(sent))].String()); !strings.HasPrefix(got, "duplicate") {
				t.Fatalf("step %d: a record that was sent again is %s", step, got)
			}
		case action < 14 && len(sent) > 0:
			one, other := sent[draw.IntN(len(sent))], sent[draw.IntN(len(sent))]
			ids := []string{one.id}
			if other.resource == one.resource && other != one {
				ids = append(ids, other.id)
			}
			e.void("/resource/"+one.resource, ids...)
			n.records = slices.DeleteFunc(n.records, func(r naiveRecord) bool { return slices.Contains(ids, r.id) })
		case action < 16:
			e.Wait(draw.Int64N(40*24) * hour)
			e.wait(1)
		case action < 17:
			metric := pick(metrics[1:]...)
			n.prices[metric] = append(n.prices[metric], naivePrice{tomorrow, int64(10 + step), map[time.Time]int64{}})
			e.put(n.plan(strings.Fields(metric)[0]))
		case action < 19:
			metric, cents := pick(metrics...), draw.Int64N(9)
			month := monthOf(first.Add(time.Duration(draw.Int64N(int64(now().Sub(first))))))
			name := strings.Fields(metric)
			fsmtest.Must(e.Operator, billing.CorrectPrice, &pb.CorrectPriceRequest{
				Resource: n.plan(name[0]).Resource, Name: name[0], Metric: name[1], Price: dollars(cents), FromUnixNanos: month.UnixNano(), Reason: "typo",
			})
			for _, p := range n.prices[metric] {
				if p.from.Before(tomorrow) {
					p.corrected[month] = cents
				}
			}
		default:
			e.pays(physics, "", pick("/account/physics", "/account/grant"))
		}
		if draw.IntN(3) == 0 {
			continue // changes pile up unsettled
		}
		e.settle()
		e.wantBalance("/account/cloud", dollars(n.total(now())))
		e.verify()
		for month := first; month.AddDate(0, 1, 2).Before(now()); month = month.AddDate(0, 1, 0) {
			for _, b := range e.bills(month.Format("2006-01")) {
				if was, ok := closed[b.Month+b.Plan]; ok && was != b.Amount || b.Due != "0.00" || b.Paid != b.Amount {
					t.Fatalf("step %d: a closed bill of %q is now %v", step, was, b)
				}
				closed[b.Month+b.Plan] = b.Amount
			}
		}
	}
}

package abacus

import (
	"cmp"
	"context"
	"maps"
	"math/big"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Report is an organization's usage report in the format of Cloud Foundry Abacus. An organization is a project. Usage
// is summed in time windows, and a window without usage is null.
type Report struct {
	Organization string           `json:"organization_id"`
	Start        int64            `json:"start"`
	End          int64            `json:"end"`
	Processed    int64            `json:"processed"`
	Windows      windows          `json:"windows"`
	Resources    []abacusResource `json:"resources"`
	Spaces       []abacusSpace    `json:"spaces"`
}

type abacusSpace struct {
	Space     string           `json:"space_id"`
	Windows   windows          `json:"windows"`
	Consumers []abacusConsumer `json:"consumers"`
	Resources []abacusResource `json:"resources"`
}

type abacusConsumer struct {
	Consumer  string           `json:"consumer_id"`
	Windows   windows          `json:"windows"`
	Resources []abacusResource `json:"resources"`
}

type abacusResource struct {
	Resource string         `json:"resource_id"`
	Windows  windows        `json:"windows"`
	Usage    []abacusMetric `json:"aggregated_usage"`
	Plans    []abacusPlan   `json:"plans"`
}

// abacusPlan is the usage under one plan. Abacus has separate metering, rating and pricing plans, and joins their ids.
// Here a single plan fills all of those roles.
type abacusPlan struct {
	Plan     string         `json:"plan_id"`
	Metering string         `json:"metering_plan_id"`
	Rating   string         `json:"rating_plan_id"`
	Pricing  string         `json:"pricing_plan_id"`
	Windows  windows        `json:"windows"`
	Usage    []abacusMetric `json:"aggregated_usage"`
}

type abacusMetric struct {
	Metric  string  `json:"metric"`
	Windows windows `json:"windows"`
}

// windows has one list each for seconds, minutes, hours, days and months. In each list, index 0 is the current period,
// index 1 is the period before it, and so on.
type windows [5][]*figure

// figure is the sum for one window. Quantities of different metrics cannot be added, so a figure for a plan or any
// higher level has only Charge.
type figure struct {
	Quantity *number `json:"quantity,omitempty"`
	Summary  *number `json:"summary,omitempty"`
	Cost     *number `json:"cost,omitempty"`
	Charge   *number `json:"charge"`
}

// number is written to JSON as a decimal with up to 18 places, without passing through a float.
type number struct{ big.Rat }

func (n *number) MarshalJSON() ([]byte, error) {
	text := n.FloatString(18)
	return []byte(strings.TrimSuffix(strings.TrimRight(text, "0"), ".")), nil
}

// FetchReport returns the report of a project at a given time. If resource is not empty, the report covers only that
// resource.
func FetchReport(ctx context.Context, usage pb.UsageClient, project, resource string, at time.Time) (*Report, error) {
	req := &pb.UsageReportRequest{
		Project: project, Resource: resource, AtUnixNanos: at.UnixNano(), By: []string{"period", "space", "consumer", "resource", "plan", "metric"}, Limit: 1000,
	}
	var rows []*pb.UsageRow
	for page, err := range client.Pages(ctx, usage.Report, req) {
		if err != nil {
			return nil, err
		}
		rows = append(rows, page.Rows...)
	}
	return reportOf(project, at, rows)
}

// reportOf builds a Report from the rows of a usage report that is grouped by period.
func reportOf(project string, at time.Time, rows []*pb.UsageRow) (*Report, error) {
	assets := make(map[string]bool)
	for _, r := range rows {
		if r.Amount != "0" {
			assets[r.Asset] = true
		}
	}
	if len(assets) > 1 {
		return nil, fault.Conflict.New("cannot report on %s: it pays in %s, and an Abacus report has only one total; request a report for each of its projects",
			project, strings.Join(slices.Sorted(maps.Keys(assets)), " and "))
	}
	millis := at.UnixMilli()
	return &Report{
		Organization: idOf(strings.TrimPrefix(project, "/project/")), Start: millis, End: millis, Processed: millis,
		Windows: charges(rows), Resources: resourcesOf(rows),
		Spaces: grouped(rows, (*pb.UsageRow).GetSpace, func(space string, rows []*pb.UsageRow) abacusSpace {
			return abacusSpace{cmp.Or(space, unknown), charges(rows), grouped(rows, (*pb.UsageRow).GetConsumer, func(consumer string, rows []*pb.UsageRow) abacusConsumer {
				return abacusConsumer{cmp.Or(consumer, unknown), charges(rows), resourcesOf(rows)}
			}), resourcesOf(rows)}
		}),
	}, nil
}

// unknown is the id that the report uses for a space or consumer without a name.
const unknown = "UNKNOWN"

func resourcesOf(rows []*pb.UsageRow) []abacusResource {
	return grouped(rows, (*pb.UsageRow).GetResource, func(resource string, rows []*pb.UsageRow) abacusResource {
		return abacusResource{idOf(strings.TrimPrefix(resource, "/resource/")), charges(rows), metricsOf(rows), grouped(rows, (*pb.UsageRow).GetPlan, func(plan string, rows []*pb.UsageRow) abacusPlan {
			return abacusPlan{strings.Join([]string{plan, plan, plan, plan}, "/"), plan, plan, plan, charges(rows), metricsOf(rows)}
		})}
	})
}

func metricsOf(rows []*pb.UsageRow) []abacusMetric {
	return grouped(rows, (*pb.UsageRow).GetMetric, func(metric string, rows []*pb.UsageRow) abacusMetric {
		return abacusMetric{metric, windowsOf(rows, func(f *figure, quantity, amount *big.Rat) {
			for _, n := range [...]**number{&f.Quantity, &f.Summary, &f.Cost} {
				if *n == nil {
					*n = new(number)
				}
			}
			f.Quantity.Add(&f.Quantity.Rat, quantity)
			f.Summary.Add(&f.Summary.Rat, quantity)
			f.Cost.Add(&f.Cost.Rat, amount)
		})}
	})
}

// grouped groups rows by the name that nameOf returns, and calls build for each group. The results are sorted by name.
func grouped[T any](rows []*pb.UsageRow, nameOf func(*pb.UsageRow) string, build func(name string, rows []*pb.UsageRow) T) []T {
	groups := make(map[string][]*pb.UsageRow)
	for _, r := range rows {
		groups[nameOf(r)] = append(groups[nameOf(r)], r)
	}
	all := []T{}
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		all = append(all, build(name, groups[name]))
	}
	return all
}

func charges(rows []*pb.UsageRow) windows {
	return windowsOf(rows, func(*figure, *big.Rat, *big.Rat) {})
}

// windowsOf sums the charges of the rows into their windows, and calls add so that the caller can sum other fields. The
// result has at least three days and two months, as in Abacus when usage may arrive two days late.
func windowsOf(rows []*pb.UsageRow, add func(f *figure, quantity, amount *big.Rat)) (all windows) {
	names := []string{"second", "minute", "hour", "day", "month"}
	for i, least := range [...]int{1, 1, 1, 3, 2} {
		all[i] = make([]*figure, least)
	}
	for _, r := range rows {
		// A period such as "day-2" names the list, and how many periods ago the usage was.
		name, before, _ := strings.Cut(r.Period, "-")
		slot, _ := strconv.Atoi(before)
		dimension := slices.Index(names, name)
		if dimension < 0 {
			continue
		}
		for len(all[dimension]) <= slot {
			all[dimension] = append(all[dimension], nil)
		}
		f := all[dimension][slot]
		if f == nil {
			f = &figure{Charge: new(number)}
			all[dimension][slot] = f
		}
		quantity, _ := new(big.Rat).SetString(cmp.Or(r.Quantity, "0"))
		amount, _ := new(big.Rat).SetString(cmp.Or(r.Amount, "0"))
		f.Charge.Add(&f.Charge.Rat, amount)
		add(f, quantity, amount)
	}
	return all
}

// idOf turns a path segment back into an Abacus id, by undoing the escaping of segment: "us~3A42" becomes "us:42".
func idOf(part string) string {
	if name, err := url.PathUnescape(strings.ReplaceAll(part, "~", "%")); err == nil {
		return name
	}
	return part
}

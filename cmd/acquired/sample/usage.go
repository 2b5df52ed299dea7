package sample

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"acquired/cmd/acquired/slurm/connector"
	"acquired/cmd/acquired/slurm/sacct"
	"acquired/fsm/billing"
	pb "acquired/proto/acquired/v1"
)

const (
	// reportEvery is how often the usage of the past was reported. Each report is a write to the disk.
	reportEvery = 3 * day
	// A GPU comes with coresPerGPU cores, and together they are billed as gpuBilling cores.
	gpuBilling, coresPerGPU = 32, 8
	mebibytesPerCore        = 2048
	firstJobID              = 1_840_000
)

// A run is a Slurm job that has ended.
type run struct {
	sacct.Run
	project string
}

// planUsage spends the allocations, and reports the records every few days.
func (h *history) planUsage() {
	var runs []run
	var machines []*pb.UsageRecord
	for _, g := range h.groups {
		for _, p := range g.periods {
			from, until := h.month(p.from), h.month(p.until)
			if last := h.now.Add(-time.Minute); until.After(last) {
				until = last
			}
			spent := float64(p.amount) * p.used
			runs = append(runs, h.runsOf(g, from, until, spent*(1-g.cloud))...)
			machines = append(machines, machineRecords(g, from, until, spent*g.cloud)...)
		}
	}
	slices.SortStableFunc(runs, func(a, b run) int { return a.Start.Compare(b.Start) })
	var jobs []*pb.UsageRecord
	for i, r := range runs {
		r.ID = sacct.ID(strconv.Itoa(firstJobID+i), r.Start.Add(-time.Duration(h.random.IntN(3600))*time.Second).Unix())
		jobs = append(jobs, r.Record(r.project, hpc, slurmPlan, nil))
	}
	h.planReports(jobs, func(records []*pb.UsageRecord) []*pb.UsageResult {
		req := h.allowRequest()
		req.Records = records
		return do(h.log, Connector, billing.Allow, req).GetResults()
	})
	h.planReports(machines, func(records []*pb.UsageRecord) []*pb.UsageResult {
		return do(h.log, meter, billing.Submit, &pb.SubmitUsageRequest{Records: records}).GetResults()
	})
	h.plan(h.now, func() {
		for _, g := range h.groups {
			do(h.log, admin.path(), billing.Settle, &pb.SettleUsageRequest{Project: g.path()})
		}
	})
}

// allowRequest names the Slurm accounts of the projects that exist.
func (h *history) allowRequest() *pb.AllowRequest {
	req := newAllowRequest(h.at)
	for _, g := range h.groups {
		if h.allocations[g.name] != "" {
			req.Aliases = append(req.Aliases, &pb.ProjectAliases{Project: g.path(), Names: []string{g.name}})
		}
	}
	return req
}

func newAllowRequest(now time.Time) *pb.AllowRequest {
	return &pb.AllowRequest{
		Resource: hpc, Plan: slurmPlan, Measure: connector.Measure, Connector: "sample", Cluster: slurmCluster,
		Position: &pb.ConnectorPosition{UntilUnixNanos: now.UnixNano(), RescannedUnixNanos: now.UnixNano()},
	}
}

// planReports sends each record within reportEvery of its end, and before its month is over.
func (h *history) planReports(records []*pb.UsageRecord, send func([]*pb.UsageRecord) []*pb.UsageResult) {
	batches := make(map[time.Time][]*pb.UsageRecord)
	for _, record := range records {
		end := time.Unix(0, record.EndUnixNanos).UTC()
		monthEnd := time.Date(end.Year(), end.Month()+1, 1, 0, 0, 0, 0, time.UTC)
		next := slices.MinFunc([]time.Time{end.Truncate(reportEvery).Add(reportEvery), monthEnd, h.now}, time.Time.Compare)
		at := next.Add(-time.Second)
		if batches[at] == nil {
			h.plan(at, func() {
				for _, result := range send(batches[at]) {
					if result.State != "counted" {
						h.fail("usage", fmt.Errorf("a record is %s: %s", result.State, result.Reason))
					}
				}
			})
		}
		batches[at] = append(batches[at], record)
	}
}

// runsOf returns jobs that together cost about an amount. Busy weeks alternate with quiet ones.
func (h *history) runsOf(g *group, from, until time.Time, amount float64) (runs []run) {
	days := until.Sub(from).Hours() / 24
	// A project runs half a job a day, plus an eighth of a job for each generated member.
	count := int(days * (0.5 + float64(g.size)/8))
	// Each job's share of the amount is random, and scaled by a sine wave with a period of 75 days.
	phase := h.random.Float64() * 2 * math.Pi
	weights, total := make([]float64, count), 0.0
	for i := range weights {
		season := 3 + math.Sin(phase+2*math.Pi*days/75*float64(i)/float64(count))
		weights[i] = season * (0.2 + h.random.Float64()*h.random.Float64())
		total += weights[i]
	}
	step := until.Sub(from) / time.Duration(count)
	for i, weight := range weights {
		r := h.sizeRun(g, amount*weight/total)
		elapsed := time.Duration(r.Elapsed) * time.Second
		r.End = from.Add(step*time.Duration(i) + time.Duration(h.random.Float64()*float64(step))).Truncate(time.Second)
		if earliest := from.Add(elapsed); r.End.Before(earliest) {
			r.End = earliest
		}
		r.Start = r.End.Add(-elapsed)
		members := h.membersAt(g, r.Start, r.End)
		if h.random.IntN(4) > 0 { // the manager, who is first, seldom runs jobs
			members = members[1:]
		}
		r.User = members[h.random.IntN(len(members))].login()
		runs = append(runs, r)
	}
	return runs
}

// sizeRun returns a job with the given cost, at one unit for a billed core-hour. It picks a duration of 3 to 12 hours,
// rounds the cores to a power of two, and then adjusts the duration to match the cost.
func (h *history) sizeRun(g *group, cost float64) run {
	r := run{project: g.path(), Run: sacct.Run{Cluster: slurmCluster, Partition: "cpu", State: "COMPLETED"}}
	hours := 3 + 9*h.random.Float64()
	r.Cores = 1 << max(0, int(math.Round(math.Log2(cost/hours))))
	r.Billing = r.Cores
	if r.Billing >= gpuBilling && h.random.Float64() < g.gpu {
		r.Partition, r.GPUs = "gpu", r.Billing/gpuBilling
		r.Cores = r.GPUs * coresPerGPU
	}
	r.MemoryMiB = r.Cores * mebibytesPerCore
	r.Elapsed = int64(cost * 3600 / float64(r.Billing))
	return r
}

// machineRecords spreads an amount over the days of a period, at half a unit for a core-hour.
func machineRecords(g *group, from, until time.Time, amount float64) (records []*pb.UsageRecord) {
	days := int(until.Sub(from) / day)
	if amount == 0 {
		return nil
	}
	for i := range days {
		start := from.AddDate(0, 0, i)
		records = append(records, &pb.UsageRecord{
			Id: g.name + "-" + start.Format(time.DateOnly), Project: g.path(), Resource: cloud, Plan: "machines", Instance: "machines",
			StartUnixNanos: start.UnixNano(), EndUnixNanos: start.Add(day - time.Second).UnixNano(),
			Measures: []*pb.UsageMeasure{{Name: "core", Quantity: strconv.Itoa(int(2 * amount / float64(days)))}},
		})
	}
	return records
}

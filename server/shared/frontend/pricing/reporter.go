package pricing

import (
	"cmp"
	"math/big"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	"acquired/fsm/bucket"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file lists the sources of usage records (reporters), and the quantities that each reports (measures). A plan's
// metric prices a measure, and the metric's per is how much of the measure makes one priced unit.

// DrivePlan is the name of the plan that drives pay by. They ignore any other plan of their storage tier.
const DrivePlan = "storage"

// A reporter is the source of a plan's usage. The same measure has different units in different ones.
type reporter struct {
	name     string
	measures []measure
}

// measure describes one quantity in a reporter's records.
type measure struct {
	name string
	// reported is the unit of the records, and usual is that of a typical price.
	reported, usual string
	// example is some usage in words, and exampleUnit is the same as a unit.
	example, exampleUnit string
}

// billingMeasure is the measure that Slurm computes from its own weights.
const billingMeasure = "billing"

// The table of what is measured.
var (
	// queueJobs are those of the built-in queues.
	queueJobs = &reporter{"jobs", []measure{
		{"core", "millicore-ms", "core-hour", "In a queue, 4 cores for 1 hour", "4 hours"},
		{"memory", "MiB-ms of memory", "GiB-hour", "In a queue, 8 GiB for 1 hour", "8 GiB-hours"},
		{"gpu", "GPU-ms", "GPU-hour", "In a queue, 2 GPUs for 1 hour", "2 hours"},
		{"start", "run", "run", "In a queue, 10 runs", "10"},
	}}
	// slurmJobs come from the connector, or the imported file of a scheduler.
	slurmJobs = &reporter{"Slurm jobs", []measure{
		{billingMeasure, "billed core-second", "billed core-hour", "In Slurm, 2 hours with billing=1", "2 hours"},
		{"core", "core-second", "core-hour", "In Slurm, 4 cores for 1 hour", "4 hours"},
		{"memory", "MiB-second of memory", "GiB-hour", "In Slurm, 8 GiB for 1 hour", "8 GiB-hours"},
		{"gpu", "GPU-second", "GPU-hour", "In Slurm, 2 GPUs for 1 hour", "2 hours"},
		{"wall", "job-second", "job-hour", "In PBS, 2 hours", "2 hours"},
	}}
	// drives report to the resource of each tier.
	drives = &reporter{"drives", []measure{
		{"storage", "byte-ms of storage", "GiB-month", "In a drive, 1024 GiB for 30 days", "TiB-month"},
	}}
	// ownService is any other program. The names of its measures state their units.
	ownService = &reporter{name: "records"}
)

// fits reports whether the measure can be priced in a unit. The unit may describe it further, as "spot core-hour"
// and "A100-hour" do, but a node has an unknown size.
func (m *measure) fits(priced unit) bool {
	reported := parseUnit(m.reported)
	if !priced.isInGrammar() || !priced.hasDimensionsOf(reported) || slices.ContainsFunc(priced.things, isWholeMachine) {
		return false
	}
	isCount := reported.time == nil // a run may have any name
	isModel := m.name == "gpu" && len(priced.things) == 1 && gpuModel().MatchString(priced.things[0])
	hasNumber := !isOne(priced.count) || slices.ContainsFunc(priced.things, startsWithDigit)
	isDescribed := (isCount || isModel || reported.namesOnly(priced)) && !hasNumber
	return isDescribed || priced.namesOnly(reported)
}

func isWholeMachine(word string) bool {
	return word == "node" || word == "server" || word == "machine" || word == "socket"
}

// gpuModel matches "a100" and "mi250x", but not "4xa100" or "h100x8", which are several GPUs.
var gpuModel = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[a-z]+\d+[a-z]?$`) })

// checkOwnUnit refuses a per that makes a site's own unit, such as a node-hour, smaller than a tenth of a core, GPU or
// GiB. Such a per, for example 64, counts the cores of a node instead of the reported core-seconds.
func (r *reporter) checkOwnUnit(m *pb.UsageMetric) error {
	reportedMeasure, priced := r.find(mainMeasures(m)...), parseUnit(m.Unit)
	if reportedMeasure == nil || reportedMeasure.fits(priced) {
		return nil
	}
	least, reported := parseUnit(reportedMeasure.usual), parseUnit(reportedMeasure.reported)
	least.count, least.time = big.NewRat(1, 10), big.NewRat(second, 1)
	if priced.time != nil {
		least.time = slices.MinFunc(priced.values(timePart), (*big.Rat).Cmp)
	}
	if perOf(m).Cmp(least.in(reported)) >= 0 {
		return nil
	}
	return fault.Invalid.New("wrong unit: metric %s would charge its price per %s for every %s %s: use a unit such as %s, or a multiple such as '64 %ss'",
		m.Name, cmp.Or(m.Unit, "unit"), perOf(m).RatString(), reportedMeasure.reported, reportedMeasure.usual, reportedMeasure.usual)
}

// IsTier reports whether a resource has the path of a storage tier.
func IsTier(resource string) bool { return path.Dir(resource) == string(bucket.Resource) }

// find returns the reporter's measure with the given name. It returns nil if there is no such measure, or if names does
// not have exactly one element.
func (r *reporter) find(names ...string) *measure {
	for i := range r.measures {
		if len(names) == 1 && r.measures[i].name == names[0] {
			return &r.measures[i]
		}
	}
	return nil
}

// findSynonym is find for another spelling, such as "cpus" for "core".
func (r *reporter) findSynonym(name string) *measure {
	named := parseUnit(name)
	for i := range r.measures {
		if slices.Equal(named.things, parseUnit(r.measures[i].name).things) {
			return &r.measures[i]
		}
	}
	return nil
}

// findByUnit returns the first measure that can be priced in a unit, or nil. A plain "hour" names none.
func (r *reporter) findByUnit(u unit) *measure {
	if len(u.things) == 0 && u.size == nil {
		return nil
	}
	for i := range r.measures {
		if u.isMultipleOf(parseUnit(r.measures[i].reported)) {
			return &r.measures[i]
		}
	}
	return nil
}

func (r *reporter) describeMeasures() string {
	var all []string
	for _, m := range r.measures {
		all = append(all, m.name+" (per "+m.usual+")")
	}
	return r.name + " report only " + strings.Join(all, ", ")
}

// metric returns a sum of one of the reporter's measures, in its usual unit.
func (r *reporter) metric(name string, prices ...*pb.UsagePrice) *pb.UsageMetric {
	known := r.find(name)
	per := parseUnit(known.usual).in(parseUnit(known.reported))
	return &pb.UsageMetric{Name: name, Unit: known.usual, Function: "sum", Per: per.Num().Uint64(), Prices: prices}
}

// QueueMetric returns the metric that charges the jobs of a queue a price per core-hour.
func QueueMetric(price *pb.UsagePrice) *pb.UsageMetric { return queueJobs.metric("core", price) }

// SlurmMetrics returns the metrics of a Slurm cluster, given the price of a core-hour and the billing of one core.
func SlurmMetrics(price *pb.UsagePrice, coreWeight uint64) []*pb.UsageMetric {
	billed := slurmJobs.metric(billingMeasure, price)
	billed.Per *= coreWeight
	return []*pb.UsageMetric{billed, slurmJobs.metric("core"), slurmJobs.metric("memory"), slurmJobs.metric("gpu")}
}

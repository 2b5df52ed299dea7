package machinetest

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
)

const (
	lab    = "/project/physics/lab"
	lustre = "/resource/lustre"
	flash  = "/resource/lustre/flash"
)

// newSpace adds a subproject, and two nested resources whose quotas are in GiB and whose sizes are in KiB.
func newSpace(t fsmtest.T) *estate {
	e := newEstate(t)
	e.project(lab)
	e.put(&pb.PutResourceRequest{Path: lustre, Unit: new("GiB")})
	e.put(&pb.PutResourceRequest{Path: flash})
	e.putSizePlan(lustre, 0, &pb.UsageMetric{Name: "kib", Function: "gauge"})
	e.putSizePlan(flash, 3,
		&pb.UsageMetric{Name: "files", Function: "gauge"},
		&pb.UsageMetric{Name: "mirrored", Function: "gauge", Terms: []*pb.UsageTerm{{DecimalFactor: "2.5", Measures: []string{"kib"}}}},
		&pb.UsageMetric{Name: "backup", Function: "gauge", Terms: []*pb.UsageTerm{{Measures: []string{"kib"}}}})
	return e
}

func (e *estate) putSizePlan(resource string, digits uint32, metrics ...*pb.UsageMetric) {
	fsmtest.Must(e.Operator, billing.PutPlan, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: resource, Name: "space", WithoutPrice: "free", Digits: digits, Metrics: metrics,
	}})
}

func (e *estate) logTime() (now int64) {
	e.View(func(v *command.ReadView) { now = v.Time / second * second })
	return now
}

func (e *estate) reportSize(id, p, resource, instance string, at int64, kib uint64) {
	e.t.Helper()
	res := fsmtest.Must(e.Operator, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{{
		Source: "cron", Id: id, Project: p, Resource: resource, Plan: "space", Instance: instance, EndUnixNanos: at,
		Measures: []*pb.UsageMeasure{{Name: "kib", Quantity: fmt.Sprint(kib)}, {Name: "files", Quantity: "7"}},
	}}})
	if result := res.Results[0]; result.State != "counted" && result.State != "duplicate" {
		e.t.Fatalf("record %s: %v", id, result)
	}
}

func (e *estate) quota(p, resource string) *pb.ClaimLimit {
	e.t.Helper()
	res, err := fsmtest.Ask(e.Operator, claim.Limits, &pb.LimitsRequest{Project: p, Resource: resource})
	if err != nil {
		e.t.Fatalf("quota: %v", err)
	}
	return res.Limits[0]
}

type sizeRecord struct {
	id, project, resource, instance string
	at                              int64
	kib                             uint64
}

// modelSize adds up the newest record of each instance.
func modelSize(records []sizeRecord, p, resource string) *pb.ReportedSize {
	latest := make(map[[3]string]sizeRecord)
	for _, r := range records {
		key := [3]string{r.project, r.resource, r.instance}
		if strings.HasPrefix(r.project, p) && strings.HasPrefix(r.resource, resource) && r.at > latest[key].at {
			latest[key] = r
		}
	}
	if len(latest) == 0 {
		return nil
	}
	var kib uint64
	var oldest, newest int64
	for _, r := range latest {
		kib += r.kib
		newest = max(newest, r.at)
		if r.kib > 0 {
			oldest = min(cmp.Or(oldest, r.at), r.at)
		}
	}
	return &pb.ReportedSize{Size: (kib + 1<<20 - 1) >> 20, TimeUnixNanos: cmp.Or(oldest, newest)}
}

func TestReportedSizesFollowTheModel(t *testing.T) {
	projects, resources := []string{"/project/physics", lab, "/project"}, []string{lustre, flash}
	for seed := range uint64(5) {
		random := rand.New(rand.NewPCG(seed, 0))
		e := newSpace(t)
		start := e.logTime()
		e.Wait(day)
		for _, p := range projects {
			e.limit(p, lustre, "total=5")
			e.limit(p, flash, "total=5")
		}
		var records []sizeRecord
		for _, n := range random.Perm(60) {
			r := sizeRecord{
				id: fmt.Sprint(n), project: projects[random.IntN(2)], resource: resources[random.IntN(2)], instance: fmt.Sprint(random.IntN(2)),
				at: start + int64(n+1)*minute, kib: random.Uint64N(3) * random.Uint64N(1<<24),
			}
			for range 1 + random.IntN(2) {
				e.reportSize(r.id, r.project, r.resource, r.instance, r.at, r.kib)
			}
			records = append(records, r)
			if random.IntN(4) == 0 {
				i := random.IntN(len(records))
				fsmtest.Must(e.Operator, billing.Void, &pb.VoidUsageRequest{Resource: records[i].resource, Source: "cron", Ids: []string{records[i].id}, Reason: "wrong"})
				records = slices.Delete(records, i, i+1)
			}
			for _, p := range projects {
				for _, resource := range resources {
					got, want := e.quota(p, resource), modelSize(records, p, resource)
					if !proto.Equal(got.Reported, want) || got.Used != 0 {
						t.Fatalf("seed %d: got %v, want nothing used and the size %v", seed, got, want)
					}
				}
			}
		}
	}
}

func TestReportedSizesDoNotAffectClaims(t *testing.T) {
	e := newSpace(t)
	e.limit(lab, lustre, "total=2")
	e.reportSize("1", lab, lustre, "a", e.logTime(), 9<<20)
	placed := e.place(lab, "", lustre, ids("volume", 3)...)
	got := e.quota(lab, lustre)
	if placed != 2 || got.Used != 2 || got.Reported.GetSize() != 9 {
		t.Errorf("placed %d with the quota %v, want 2 placed, 2 used and 9 reported", placed, got)
	}
}

func TestReportedSizesAreInTheResourcesUnit(t *testing.T) {
	e := newSpace(t)
	e.limit(lab, flash, "total=2")
	e.reportSize("1", lab, flash, "a", e.logTime(), 1025)
	for unit, want := range map[string]uint64{"bytes": 1025 << 10, "MiB": 2, "files": 7, "machines": 0} {
		e.put(&pb.PutResourceRequest{Path: flash, Unit: &unit})
		if got := e.quota(lab, flash).Reported; got.GetSize() != want {
			t.Errorf("in %s: got %v, want %d", unit, got, want)
		}
	}
}

func TestReportedSizeSaysWhenItIsIncomplete(t *testing.T) {
	e := newSpace(t)
	e.limit("/project", lustre, "total=2")
	// Each pair of a project and a resource is one of the 50,000 lookups.
	for i := range 500 {
		resource := fmt.Sprint(lustre, "/pool", i)
		e.put(&pb.PutResourceRequest{Path: resource})
		e.putSizePlan(resource, 0, &pb.UsageMetric{Name: "kib", Function: "gauge"})
	}
	for _, p := range ids("/project/p", 100) {
		e.project(p)
	}
	if got := e.quota("/project", lustre).Reported; !got.GetIncomplete() {
		t.Errorf("got %v, want an incomplete size", got)
	}
}

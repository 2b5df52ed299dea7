package centre

import (
	"fmt"
	"time"

	"acquired/fsm/billing"
	"acquired/fsm/claim"
	pb "acquired/proto/acquired/v1"
)

// Storage is a file system on which each project has a quota. It reports daily sizes from BusyMonth on.
const Storage = "/resource/lustre"

const gibibyte = 1 << 30

func (g *generator) setUpStorage() {
	apply(g.log, Admin, claim.PutResource, &pb.PutResourceRequest{Path: Storage, Unit: new("GiB")})
	apply(g.log, Admin, billing.PutPlan, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: Storage, Name: Plan, Revenue: []string{Revenue}, WithoutPrice: "fail",
		Metrics: []*pb.UsageMetric{{
			Name: "bytes", Unit: "GiB-day", Function: "gauge", Per: gibibyte * uint64(day.Milliseconds()),
			Prices: []*pb.UsagePrice{{Asset: asset, Amount: "0.001"}},
		}},
	}})
	g.changeTree(allow(Storage, "Meter", "/role/slurm"), allow(Storage, "Read", "/role/admin"))
}

func (g *generator) reportSizes() {
	req := &pb.SubmitUsageRequest{}
	for p := range g.Projects {
		size := int64(p+g.now.Day()) * gibibyte
		req.Records = append(req.Records, &pb.UsageRecord{
			Id: Account(p) + "-" + g.now.Format(time.DateOnly), Project: ProjectPath(p), Resource: Storage, Plan: Plan,
			Instance: Account(p), EndUnixNanos: g.now.UnixNano(),
			Measures: []*pb.UsageMeasure{{Name: "bytes", Quantity: fmt.Sprint(size)}},
		})
	}
	res := apply(g.log, Connector, billing.Submit, req)
	g.checkCounted(req.Records, res.GetResults())
}

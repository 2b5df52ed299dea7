package bench

import (
	"context"
	"fmt"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// recordList is the number of records per call in the workload "records".
const recordList = 100

// records returns a workload that creates a project and a resource with a plan. Each call submits count usage
// records, spread over a thousand instances.
func records(count int) func(context.Context, *books) (call, error) {
	return func(ctx context.Context, b *books) (call, error) {
		b.records = true
		if _, err := claims(1)(ctx, b); err != nil { // creates the project and the resource
			return nil, err
		}
		resource := "/resource/bench/" + b.run
		price := []*pb.UsagePrice{{Asset: asset, Amount: "0.001"}}
		_, err := b.client.Usage.PutPlan(ctx, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
			Resource: resource, Name: "basic", WithoutPrice: "free", Revenue: []string{b.account(0)},
			Metrics: []*pb.UsageMetric{{Name: "calls", Function: "sum", Prices: price}, {Name: "bytes", Function: "max", Prices: price}},
		}})
		end := time.Now().Truncate(time.Second).UnixNano()
		return func(ctx context.Context, caller, n int) (uint64, error) {
			req := &pb.SubmitUsageRequest{Records: make([]*pb.UsageRecord, count)}
			for i := range req.Records {
				req.Records[i] = &pb.UsageRecord{
					Source: "bench", Id: fmt.Sprintf("%s:%d", b.id(caller, n), i), Project: b.project(), Resource: resource, Plan: "basic",
					Instance: fmt.Sprint((caller*31 + n*count + i) % accounts), EndUnixNanos: end,
					Measures: []*pb.UsageMeasure{{Name: "calls", Quantity: "1"}, {Name: "bytes", Quantity: "1000"}},
				}
			}
			_, err := pb.NewUsageClient(b.conn).Submit(ctx, req)
			return 0, err
		}, err
	}
}

// verifyRecords checks that the usage totals and lines match the records.
func (b *books) verifyRecords(ctx context.Context) error {
	res, err := b.client.Usage.Verify(ctx, &pb.VerifyUsageRequest{})
	if err == nil && len(res.Findings) > 0 {
		err = fault.Internal.New("the usage totals do not match the records: %s", res.Findings[0])
	}
	return err
}

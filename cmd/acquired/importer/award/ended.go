package award

import (
	"context"
	"math/big"
	"slices"
	"strings"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

// An EndedJob is a finished Slurm job that the connector may not have charged yet.
type EndedJob struct {
	ID, Project, Resource, Asset string
	// Payer is the project whose funds would pay now, or empty.
	Payer    string
	End      time.Time
	Cost     *big.Rat
	Decimals int
}

// Expect counts a job's cost as due if the export includes the job and this project will pay for it. Read
// later drops the jobs that are already charged.
func (b *Books) Expect(jobs []EndedJob) {
	for _, j := range jobs {
		isOwn := strings.HasPrefix(j.Project+"/", b.Project+"/") && len(j.Payer) <= len(b.Project) && !b.isFundedBelow(j.Project)
		if isOwn && (b.AsOf.IsZero() || j.End.Before(b.AsOf)) {
			b.expected = append(b.expected, j)
		}
	}
}

// dropCharged removes the expected jobs that already have a usage record.
func (b *Books) dropCharged(ctx context.Context, c *client.Client) error {
	if len(b.expected) == 0 {
		return nil
	}
	first := slices.MinFunc(b.expected, func(x, y EndedJob) int { return x.End.Compare(y.End) })
	isEarlier := func(record *pb.CountedUsage) bool { return record.EndUnixNanos < first.End.UnixNano() }
	charged := make(map[[2]string]bool)
	for page, err := range client.Pages(ctx, c.Usage.Records, &pb.UsageRecordsRequest{Project: b.Project, Limit: 250}) {
		if err != nil {
			return err
		}
		for _, record := range page.Records {
			charged[[2]string{record.Resource, record.Id}] = true
		}
		if slices.ContainsFunc(page.Records, isEarlier) {
			break
		}
	}
	b.expected = slices.DeleteFunc(b.expected, func(j EndedJob) bool { return charged[[2]string{j.Resource, j.ID}] })
	return nil
}

// expectedCost returns the cost of the expected jobs from the month of since onwards. It rounds the sum once,
// as a bill does.
func (b *Books) expectedCost(s balance, since int64) *big.Rat {
	cost, decimals := new(big.Rat), 0
	firstMonth := time.Unix(0, since).UTC().Format(monthLayout)
	for _, j := range b.expected {
		if s.covers(charge{resource: j.Resource, asset: j.Asset}) && j.End.UTC().Format(monthLayout) >= firstMonth {
			cost.Add(cost, j.Cost)
			decimals = j.Decimals
		}
	}
	return amountOf(cost.FloatString(decimals))
}

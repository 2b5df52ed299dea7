package statement

import (
	"context"
	"strings"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
)

// RoundForDisplay rounds the exact costs in a usage report, a job or a list of jobs to the scale (the number of
// decimals) of their asset. Other responses are already rounded. A cost stays exact if the scale cannot be read.
func RoundForDisplay(ctx context.Context, ledger pb.LedgerClient, response proto.Message) {
	assets := make(map[string]*pb.AssetResponse)
	round := func(amount *string, code string) {
		if *amount == "" || code == "" {
			return
		}
		asset, asked := assets[code]
		if !asked {
			asset, _ = ledger.Asset(ctx, &pb.AssetRequest{Code: code})
			assets[code] = asset
		}
		if asset.GetCode() != "" {
			*amount = AtScale(*amount, int(asset.Scale))
		}
	}
	var jobs []*pb.JobDescription
	switch response := response.(type) {
	case *pb.UsageReportResponse:
		for _, row := range response.GetRows() {
			round(&row.Amount, row.Asset)
		}
	case *pb.JobsResponse:
		jobs = response.GetJobs()
	case *pb.JobDescription:
		jobs = append(jobs, response)
	}
	for _, job := range jobs {
		round(&job.Cost, job.Asset)
		round(&job.Held, job.Asset)
	}
}

// AtScale rounds a decimal amount towards zero to scale decimals, as a bill does. A non-zero amount that would round to
// zero is written as "<0.01" or ">-0.01".
func AtScale(amount string, scale int) string {
	whole, fraction, _ := strings.Cut(amount, ".")
	fraction += strings.Repeat("0", scale)
	rounded := strings.TrimSuffix(whole+"."+fraction[:scale], ".")
	if !isZero(rounded) || isZero(amount) {
		return rounded
	}
	smallest := rounded[:len(rounded)-1] + "1"
	if strings.HasPrefix(amount, "-") {
		return ">" + smallest
	}
	return "<" + smallest
}

func isZero(amount string) bool { return strings.Trim(amount, "-0.") == "" }

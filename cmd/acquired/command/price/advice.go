package price

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/pricing"
)

// A new price usually starts tomorrow, whereas a correction ("price correct") changes a price for a whole month,
// including past usage. This file builds the advice and warnings that the commands for both print.

// versionAt returns the version of a plan that applies at a time, or nil if none can be read.
func versionAt(ctx context.Context, c *client.Client, resource, plan string, at int64) *pb.UsagePlan {
	versions, _ := plansFrom(ctx, c, resource, at)
	for _, version := range versions {
		if version.Name == plan && version.FromUnixNanos <= at {
			return version
		}
	}
	return nil
}

// adviseCorrection says how to make a new price apply to this month. It returns "" if no correction would.
func adviseCorrection(ctx context.Context, c *client.Client, resource, plan string, price *pb.ChangedPrice) string {
	now := time.Now().UTC()
	version := versionAt(ctx, c, resource, plan, now.UnixNano())
	current := pricing.FindMetric(version, price.Metric)
	amount, isCorrected := amountIn(current, price.Class, price.Asset, now.Format("2006-01"))
	if amount == "" || isSameNumber(amount, price.Amount) || current.Per != price.Per || current.Unit != price.Unit {
		return ""
	}
	command := fmt.Sprintf("acquired price correct %s %s --version %d --metric %s --price %s --asset %s",
		resource, plan, version.Version, price.Metric, price.Amount, price.Asset)
	if price.Class != "" {
		command += " --class " + price.Class
	}
	if isCorrected {
		return fmt.Sprintf("warning: this month's correction to %s %s still applies; to replace it: %s", amount, price.Asset, command)
	}
	return "If the old price was a mistake, also correct it for this month: " + command
}

// amountIn returns the price that a metric has for a class in a month, or "". The empty class has the ordinary price.
func amountIn(m *pb.UsageMetric, class, asset, month string) (amount string, isCorrected bool) {
	for _, corrected := range m.GetCorrectedPrices() {
		if corrected.Asset == asset && corrected.Month == month && corrected.Class == class {
			return corrected.Amount, true
		}
	}
	for _, price := range pricing.AllPrices(m) {
		if price.Class == class && price.Asset == asset {
			return price.Amount, false
		}
	}
	return "", false
}

func isSameNumber(a, b string) bool {
	x, isX := parseNumber(a)
	y, isY := parseNumber(b)
	return isX && isY && x.Cmp(y) == 0
}

// warnOfKeptPrices returns a warning about the charges that a price correction does not change, or "".
func warnOfKeptPrices(ctx context.Context, c *client.Client, request, _ proto.Message) string {
	req := request.(*pb.CorrectPriceRequest)
	cluster := pricing.Cluster{ACL: c.Acl, Job: c.Job}
	plan, err := cluster.Open(ctx, &pb.UsagePlan{Resource: req.Resource, Name: req.Name})
	if err != nil {
		return "earlier jobs and prepaid terms keep their old price"
	}
	return plan.KeptPrices()
}

package usage

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

// The cluster only reports that a record is misspelt. This file finds the names by comparing the record with its plan.

const reasonMisspelt = "misspelt"

// maxMisspellings is how many different mistakes "usage failed" explains.
const maxMisspellings = 10

// explainMisspelt names the measures that only the record has, and those that only its plan has. It returns "" if the
// plan cannot be read.
func (c *measureCheck) explainMisspelt(ctx context.Context, usage pb.UsageClient, r *pb.UsageRecord) string {
	version := versionInForce(c.planOf(ctx, usage, r).versions, r.EndUnixNanos)
	var planned, sent, unused []string
	for _, metric := range version.GetMetrics() {
		for _, term := range slices.Concat(metric.Terms, metric.Before) {
			planned = append(planned, term.Measures...)
		}
	}
	for _, m := range r.Measures {
		sent = append(sent, m.Name)
		if !slices.Contains(planned, m.Name) {
			unused = append(unused, m.Name)
		}
	}
	missing := slices.DeleteFunc(planned, func(name string) bool { return slices.Contains(sent, name) })
	if len(unused) == 0 || len(missing) == 0 {
		return ""
	}
	slices.Sort(unused)
	slices.Sort(missing)
	return fmt.Sprintf("the record has %s, which the plan does not use, and lacks %s: correct the name, or send the priced measure as 0",
		strings.Join(unused, ", "), strings.Join(slices.Compact(missing), ", "))
}

// warnOfMisspelt explains each mistake in a list of failed records once.
func warnOfMisspelt(ctx context.Context, c *client.Client, _, answer proto.Message) (warnings []string) {
	var check measureCheck
	explained := make(map[string]bool)
	for _, failed := range answer.(*pb.FailedUsageResponse).Failed {
		if failed.Reason != reasonMisspelt || len(warnings) == maxMisspellings {
			continue
		}
		if text := check.explainMisspelt(ctx, c.Usage, failed.Record); text != "" && !explained[text] {
			explained[text] = true
			warnings = append(warnings, fmt.Sprintf("record %s is misspelt: %s", failed.Record.Id, text))
		}
	}
	return warnings
}

package usage

import (
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Charge counts one-time fees for another domain, and pays their bills from the projects' funds. If
// it returns an error, the command must be refused. The plans may only have sums, because nothing
// would stop a gauge.
func Charge(tx *command.Tx, fees []*pb.UsageRecord) error {
	c := newCounting(tx)
	for _, fee := range fees {
		fee.EndUnixNanos = tx.Time - tx.Time%schema.Millisecond
		s, err := parseRecord(fee, tx.Caller.Principal)
		if err != nil {
			return err
		}
		version, err := plan.FindVersion(tx, s.resource, s.plan, s.end)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(version.Metrics, func(m plan.Metric) bool { return m.Function != plan.Sum }) {
			return fault.Conflict.New("plan %s of %s cannot charge a one-time fee: all its metrics must be sums", s.plan, s.resource)
		}
		key, reason := seen(tree.Find(tx, s.resource).Born, s.source, s.id), duplicate
		if _, taken := bill.RecordsSeen.Find(tx, key); !taken {
			reason = c.count(&s, key, how{})
		}
		if reason != "" {
			return fault.Conflict.New("plan %s of %s cannot charge for the measure %s: %s", s.plan, s.resource, s.measures[0].name, reason)
		}
	}
	return c.mustBePaid()
}

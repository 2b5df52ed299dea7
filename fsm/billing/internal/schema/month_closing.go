package schema

import (
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// Terms returns the closing policy of the current month.
var Terms = command.DefineQuery(&Commands, "usage.terms", maySeeTerms, func(v *command.ReadView, _ *pb.UsageTermsRequest) (*pb.UsageTermsResponse, error) {
	month, _ := calendar.Month(v.Time)
	policy := ClosingPolicyOf(v, month)
	open := FirstOpenMonth(v, v.Time)
	return &pb.UsageTermsResponse{
		SlackDays: uint32(policy.Slack / calendar.Day), KeepDays: uint32(policy.Keep / calendar.Day),
		OpenMonth: MonthName(open), ClosesUnixNanos: ClosesAt(v, open),
	}, nil
})

// Limits of a closing policy, in days.
const (
	// MaxSlackDays is the longest that a closing policy keeps a month open after its end.
	MaxSlackDays = 31
	// MaxKeepDays is the longest retention of records.
	MaxKeepDays = 3660
)

// ClosingPolicy says when months close and how long their records are kept. It applies from one month
// until the next policy.
type ClosingPolicy struct {
	From int64
	// Slack is how long a month accepts usage after its end. Keep is how long the month's records are kept after it
	// closes. Both are in nanoseconds. The totals of the records are kept forever.
	Slack, Keep int64
}

func (policy *ClosingPolicy) fields(f kv.Fields) kv.Fields {
	return f.Int(&policy.From, &policy.Slack, &policy.Keep)
}

// monthKey orders rows by their month, newest first.
type monthKey int64

func (k monthKey) AppendKey(b []byte) []byte { return kv.AppendUint64Key(b, ^uint64(k)) }

// ClosingPolicies has each change of the closing policy, newest first.
var ClosingPolicies = kv.NewTable(&Tables, "usage/terms", (*ClosingPolicy).fields,
	func(policy ClosingPolicy) monthKey { return monthKey(policy.From) }, kv.Resident)

// ClosingPolicyOf returns the policy of a month. A cluster that began before format 5 may have stored none:
// a month then closes two days after its end, and its records are kept for another hundred.
func ClosingPolicyOf(r kv.Reader, month int64) ClosingPolicy {
	for policy := range ClosingPolicies.From(r, monthKey(month)) {
		return policy
	}
	return ClosingPolicy{Slack: 2 * calendar.Day, Keep: 100 * calendar.Day}
}

// newClusterKeepDays is two years.
const newClusterKeepDays = 730

// SetFirstPolicy stores the policy of a new cluster, for all months.
func SetFirstPolicy(tx *command.Tx) {
	policy := ClosingPolicyOf(tx, 0)
	policy.Keep = newClusterKeepDays * calendar.Day
	ClosingPolicies.Put(tx.Tx, policy)
}

// KeepEarlierMonths raises the retention of earlier months to keep. It skips months whose retention has already run
// out, because some of their records may have been deleted. The current month must have a policy of its own, because a
// stored policy also applies to the months after it.
func KeepEarlierMonths(tx *command.Tx, keep int64) {
	current, _ := calendar.Month(tx.Time)
	// No month before oldest can still be kept, even with the longest hold and the longest retention.
	oldest, _ := calendar.Month(max(0, current-(MaxKeepDays+maxHoldDays+1)*calendar.Day))
	var wanted []ClosingPolicy
	for month := oldest; month < current; _, month = calendar.Month(month) {
		policy := ClosingPolicyOf(tx, month)
		policy.From = month
		if policy.Keep < keep && IsKept(tx, month, tx.Time) {
			policy.Keep = keep
		}
		wanted = append(wanted, policy)
	}
	for _, policy := range wanted { // each row also applies to the months after it
		if ClosingPolicyOf(tx, policy.From).Keep != policy.Keep {
			ClosingPolicies.Put(tx.Tx, policy)
		}
	}
}

func maySeeTerms(kv.Reader, *pb.UsageTermsRequest) ([]command.Need, error) {
	return []command.Need{{Operation: command.View, Path: tree.Resources}}, nil
}

// FirstOpenMonth returns the start of the first month that is not closed.
func FirstOpenMonth(r kv.Reader, now int64) int64 {
	open, _ := calendar.Month(now)
	for open > 0 {
		before, _ := calendar.Month(open - 1)
		if now > ClosesAt(r, before) {
			break
		}
		open = before
	}
	return open
}

// KeptUntil returns when the record of usage that ended at the given time is deleted. All records of a month expire
// together. After that, a duplicate could not be detected, so no further record of that month is counted.
func KeptUntil(r kv.Reader, end int64) int64 {
	month, _ := calendar.Month(end)
	return ClosesAt(r, month) + ClosingPolicyOf(r, month).Keep
}

// IsKept reports whether the records of usage that ended at a time are still kept.
func IsKept(r kv.Reader, end, now int64) bool { return now < KeptUntil(r, end) }

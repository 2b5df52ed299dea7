package schema

import (
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// SetTerms sets how long a month accepts usage after its end, and how long its records are kept. It
// applies from the current month on, and reopens nothing.
var SetTerms = command.Since(2, command.Audited(
	command.Define(&Commands, "usage.set_terms", maySetTerms, setTerms), func(*pb.SetUsageTermsRequest) *command.Note {
		return &command.Note{What: "set the terms of usage"}
	}))

// Terms returns the closing policy of the current month.
var Terms = command.DefineQuery(&Commands, "usage.terms", maySeeTerms, func(v *command.Reading, _ *pb.UsageTermsRequest) (*pb.UsageTermsResponse, error) {
	month, _ := calendar.Month(v.Time)
	policy, open := ClosingPolicyOf(v, month), FirstOpenMonth(v, v.Time)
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
	// Slack is for how long a month can still be reported after its end, and Keep for how long
	// after that its records are kept; what they came to is kept for ever.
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

// ClosingPolicyOf returns the policy of a month. By default, a month closes two days after its end, and
// its records are kept for another hundred.
func ClosingPolicyOf(r kv.Reader, month int64) ClosingPolicy {
	for policy := range ClosingPolicies.From(r, monthKey(month)) {
		return policy
	}
	return ClosingPolicy{Slack: 2 * calendar.Day, Keep: 100 * calendar.Day}
}

func maySetTerms(_ kv.Reader, req *pb.SetUsageTermsRequest) ([]command.Need, error) {
	switch {
	case req.SlackDays > MaxSlackDays:
		return nil, fault.Invalid.New("slack of %d days: a month closes 0 to %d days after its end", req.SlackDays, MaxSlackDays)
	case req.KeepDays < 1 || req.KeepDays > MaxKeepDays:
		return nil, fault.Invalid.New("records are kept for %d days: it is 1 to %d after their month closed", req.KeepDays, MaxKeepDays)
	}
	return []command.Need{{Operation: command.Admin, Path: tree.Resources}}, nil
}

func setTerms(tx *command.Tx, req *pb.SetUsageTermsRequest) (*pb.SetUsageTermsResponse, error) {
	month, _ := calendar.Month(tx.Time)
	ClosingPolicies.Put(tx.Tx, ClosingPolicy{month, int64(req.SlackDays) * calendar.Day, int64(req.KeepDays) * calendar.Day})
	return &pb.SetUsageTermsResponse{Index: tx.Index}, nil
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

// KeptUntil returns when a record is deleted. All of a month are deleted together: a copy of one
// that comes later cannot be told from a new one, so nothing of that month is counted any more.
func KeptUntil(r kv.Reader, end int64) int64 {
	month, _ := calendar.Month(end)
	return ClosesAt(r, month) + ClosingPolicyOf(r, month).Keep
}

// IsKept reports whether the records of usage that ended at a time are still kept.
func IsKept(r kv.Reader, end, now int64) bool { return now < KeptUntil(r, end) }

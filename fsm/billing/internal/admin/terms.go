package admin

import (
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// keepEarlierFormat is the first format in which a longer retention also applies to the records of earlier months.
const keepEarlierFormat = 5

// SetTerms sets how long a month accepts usage after its end, and how long its records are kept. It
// applies from the current month on, and reopens nothing. A longer retention also applies to all records
// that are still kept.
var SetTerms = command.Since(2, command.Audited(
	command.Define(&schema.Commands, "usage.set_terms", maySetTerms, setTerms), func(*pb.SetUsageTermsRequest) *command.Note {
		return &command.Note{What: "set the terms of usage"}
	}))

func maySetTerms(_ kv.Reader, req *pb.SetUsageTermsRequest) ([]command.Need, error) {
	switch {
	case req.SlackDays > schema.MaxSlackDays:
		return nil, fault.Invalid.New("a delay of %d days is out of range: a month must close 0 to %d days after it ends", req.SlackDays, schema.MaxSlackDays)
	case req.KeepDays < 1 || req.KeepDays > schema.MaxKeepDays:
		return nil, fault.Invalid.New("cannot keep records for %d days: the retention must be 1 to %d days after their month closes", req.KeepDays, schema.MaxKeepDays)
	}
	return []command.Need{{Operation: command.Admin, Path: tree.Resources}}, nil
}

func setTerms(tx *command.Tx, req *pb.SetUsageTermsRequest) (*pb.SetUsageTermsResponse, error) {
	month, _ := calendar.Month(tx.Time)
	policy := schema.ClosingPolicy{From: month, Slack: int64(req.SlackDays) * calendar.Day, Keep: int64(req.KeepDays) * calendar.Day}
	if tx.Format >= keepEarlierFormat {
		keepImportedMonths(tx, policy.Keep)
	}
	schema.ClosingPolicies.Put(tx.Tx, policy)
	if tx.Format >= keepEarlierFormat {
		schema.KeepEarlierMonths(tx, policy.Keep)
	}
	return &pb.SetUsageTermsResponse{Index: tx.Index}, nil
}

// keepImportedMonths applies a longer retention to the imported records that are still kept. Their retention counts
// from the time of their import, which is not stored, so the new retention counts from now.
func keepImportedMonths(tx *command.Tx, keep int64) {
	month, _ := calendar.Month(tx.Time)
	if keep <= schema.ClosingPolicyOf(tx, month).Keep {
		return
	}
	for _, imported := range slices.Collect(bill.ImportedMonths.All(tx)) {
		if tx.Time < imported.KeptUntil && imported.KeptUntil < tx.Time+keep {
			imported.KeptUntil = tx.Time + keep
			bill.ImportedMonths.Put(tx.Tx, imported)
		}
	}
}

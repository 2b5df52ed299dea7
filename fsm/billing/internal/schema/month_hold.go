package schema

import (
	"cmp"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// HoldMonth keeps a month open for late records, or releases it.
var HoldMonth = command.Since(3, command.Audited(
	command.Define(&Commands, "usage.hold_month", mayHoldMonth, holdMonth), func(req *pb.HoldMonthRequest) *command.Note {
		month := "the current month"
		if req.MonthUnixNanos > 0 {
			month = MonthName(req.MonthUnixNanos)
		}
		if req.UntilUnixNanos == 0 {
			return NoteAbout("release the hold on "+month, string(tree.Resources))
		}
		return NoteAbout("hold "+month+" open until "+calendar.Format(req.UntilUnixNanos), string(tree.Resources))
	}))

// maxHoldDays is for how long after its end a month can be held open.
const maxHoldDays = 366

// MonthHold keeps a month, and the months after it, open for late usage records until the time Until. The row stays
// after the hold ends, because the retention of records counts from the time at which their month closed.
type MonthHold struct{ Month, Until int64 }

func (h *MonthHold) fields(f kv.Fields) kv.Fields { return f.Int(&h.Month, &h.Until) }

// MonthHolds has the months that were held open, newest first.
var MonthHolds = kv.NewTable(&Tables, "usage/hold", (*MonthHold).fields,
	func(h MonthHold) monthKey { return monthKey(h.Month) }, kv.Resident)

// ClosesAt returns the last time at which a month is open.
func ClosesAt(r kv.Reader, month int64) int64 {
	_, monthEnd := calendar.Month(month)
	at := monthEnd + ClosingPolicyOf(r, month).Slack
	for h := range MonthHolds.From(r, monthKey(month)) {
		at = max(at, h.Until)
	}
	return at
}

func mayHoldMonth(_ kv.Reader, req *pb.HoldMonthRequest) ([]command.Need, error) {
	if req.MonthUnixNanos < 0 || req.UntilUnixNanos < 0 {
		return nil, fault.Invalid.New("the month and the end of the hold must not be before 1970")
	}
	return []command.Need{{Operation: command.Admin, Path: tree.Resources}}, nil
}

func holdMonth(tx *command.Tx, req *pb.HoldMonthRequest) (*pb.HoldMonthResponse, error) {
	month, monthEnd := calendar.Month(cmp.Or(req.MonthUnixNanos, tx.Time))
	existing, _ := MonthHolds.Get(tx, monthKey(month))
	switch until := req.UntilUnixNanos; {
	case month > tx.Time:
		return nil, fault.Conflict.New("%s has not begun", MonthName(month))
	case until == 0 && existing.Until <= tx.Time:
		return nil, fault.NotFound.New("%s is not held open", MonthName(month))
	case month < FirstOpenMonth(tx, tx.Time):
		return nil, fault.Conflict.New(`%s is closed and cannot be reopened: add its records with "acquired usage import"`, MonthName(month))
	case until != 0 && (until <= tx.Time || until > monthEnd+maxHoldDays*calendar.Day):
		return nil, fault.Invalid.New("cannot hold the month open until %s: the hold must end in the future, and at most %d days after the end of %s",
			calendar.Format(until), maxHoldDays, MonthName(month))
	}
	// A release is stored as a hold that ends now.
	MonthHolds.Put(tx.Tx, MonthHold{month, cmp.Or(req.UntilUnixNanos, tx.Time)})
	return &pb.HoldMonthResponse{Index: tx.Index, Month: MonthName(month), ClosesUnixNanos: ClosesAt(tx, month)}, nil
}

package ledger

import (
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// period is a closed accounting period, such as a financial year. No entry can be backdated into it.
type period struct {
	// until is the exclusive end of the period, in nanoseconds since 1970.
	until int64
	name  string
	// The log index, log time and caller of the command that closed the period.
	index     uint64
	time      int64
	principal path.Path
}

func (p *period) fields(f kv.Fields) kv.Fields {
	return f.Int(&p.until).Text(&p.name).Uint(&p.index).Int(&p.time).Path(&p.principal)
}

type periodKey int64

// AppendKey implements kv.Key. Times are not negative.
func (k periodKey) AppendKey(b []byte) []byte { return kv.AppendUint64Key(b, ^uint64(k)) }

// periods holds the closed periods, newest first.
var periods = kv.NewTable(&Schema, "ledger/period", (*period).fields,
	func(p period) periodKey { return periodKey(p.until) }, kv.Resident)

// closedUntil returns the exclusive end of the latest closed period, or 0 if there is none.
func closedUntil(r kv.Reader) int64 {
	for p := range periods.All(r) {
		return p.until
	}
	return 0
}

// mayClosePeriod validates the request, and requires Admin on /account.
func mayClosePeriod(_ kv.Reader, req *pb.ClosePeriodRequest) ([]command.Need, error) {
	if req.UntilUnixNanos <= 0 {
		return nil, fault.Invalid.New("until_unix_nanos: the end of the period to close is required")
	}
	return needs(command.Admin, Accounts), checkText("name", req.Name, 0, MaxPeriodName)
}

// Limits of periods.
const (
	// MaxPeriodName is the maximum length of a period's name, in bytes.
	MaxPeriodName = 64
	// MaxPeriods limits the closed periods, because one response lists them all. It allows one per day for 27
	// years.
	MaxPeriods = 10_000
)

// describePeriod returns the audit summary for closing a period. It quotes the name, which is free text.
func describePeriod(name string, until int64) string {
	return "close the time up to " + calendar.Format(until) + ", the period " + fault.Quote(name)
}

// closePeriod is the body of the ClosePeriod command. The period must end after the previous one, and
// not in the future.
func closePeriod(tx *command.Tx, req *pb.ClosePeriodRequest) (*pb.ClosePeriodResponse, error) {
	switch until := closedUntil(tx); {
	case req.UntilUnixNanos <= until:
		return nil, fault.Conflict.New("the books are already closed up to %s, which includes %s", calendar.Format(until), calendar.Format(req.UntilUnixNanos))
	case req.UntilUnixNanos > tx.Time:
		return nil, fault.Conflict.New("cannot close a period that ends in the future: it ends at %s, and the cluster's time is %s", calendar.Format(req.UntilUnixNanos), calendar.Format(tx.Time))
	}
	count := 0
	for range periods.All(tx) {
		count++
	}
	if count >= MaxPeriods {
		return nil, fault.Exhausted.New("cannot close another period: the limit of %d closed periods has been reached", count)
	}
	periods.Put(tx.Tx, period{until: req.UntilUnixNanos, name: req.Name, index: tx.Index, time: tx.Time, principal: tx.Caller.Principal})
	tx.Note(&command.Note{What: describePeriod(req.Name, req.UntilUnixNanos)})
	return &pb.ClosePeriodResponse{Index: tx.Index}, nil
}

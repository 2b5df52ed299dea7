package ledger

import (
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// period is a time that is over: nothing can be back-dated into it.
type period struct {
	// until is the instant after it, in nanoseconds since 1970.
	until     int64
	name      string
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

// periods are in the order of time backward: the first is the newest.
var periods = kv.NewTable(&Schema, "ledger/period", (*period).fields,
	func(p period) periodKey { return periodKey(p.until) }, kv.Resident)

// closedUntil is the instant after the newest closed period, or 0.
func closedUntil(r kv.Reader) int64 {
	for p := range periods.All(r) {
		return p.until
	}
	return 0
}

func mayClosePeriod(_ kv.Reader, req *pb.ClosePeriodRequest) ([]command.Need, error) {
	if req.UntilUnixNanos <= 0 {
		return nil, fault.Invalid.New("until_unix_nanos: the instant up to which the period is closed is missing")
	}
	return needs(command.Admin, Accounts), checkText("name", req.Name, 0, MaxPeriodName)
}

// Limits of periods.
const (
	// MaxPeriodName is in bytes.
	MaxPeriodName = 64
	// MaxPeriods is how many periods can be closed: days of 27 years. All are in one
	// answer.
	MaxPeriods = 10_000
)

// describePeriod says what a line of the audit log does, whatever the name.
func describePeriod(name string, until int64) string {
	return "close the time up to " + calendar.Format(until) + ", the period " + fault.Quote(name)
}

func closePeriod(tx *command.Tx, req *pb.ClosePeriodRequest) (*pb.ClosePeriodResponse, error) {
	switch until := closedUntil(tx); {
	case req.UntilUnixNanos <= until:
		return nil, fault.Conflict.New("the time up to %s is closed, %s is in it", calendar.Format(until), calendar.Format(req.UntilUnixNanos))
	case req.UntilUnixNanos > tx.Time:
		return nil, fault.Conflict.New("%s is after the log time, %s: a period is closed when it is over", calendar.Format(req.UntilUnixNanos), calendar.Format(tx.Time))
	}
	count := 0
	for range periods.All(tx) {
		count++
	}
	if count >= MaxPeriods {
		return nil, fault.Exhausted.New("%d periods are closed, which is the most", count)
	}
	periods.Put(tx.Tx, period{until: req.UntilUnixNanos, name: req.Name, index: tx.Index, time: tx.Time, principal: tx.Caller.Principal})
	tx.Note(&command.Note{What: describePeriod(req.Name, req.UntilUnixNanos)})
	return &pb.ClosePeriodResponse{Index: tx.Index}, nil
}

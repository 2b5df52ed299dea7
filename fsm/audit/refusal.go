package audit

import (
	"fmt"
	"strconv"
	"strings"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/proto/fault"
)

// maxRefusalBytes limits the total text of a principal's long refusals in an hour. It is several times the size
// of a full list of transfers.
const maxRefusalBytes = 4 << 20

// refusalCount counts a principal's refusals in one hour of log time. Without limits, a caller with no
// permissions could fill the disks of all nodes.
type refusalCount struct {
	principal path.Path
	hour      int64
	lines     uint64
	// bytes counts the texts of the lines that exceed MaxText or MaxDetails. It is 0 before format 4.
	bytes uint64
}

func (r *refusalCount) fields(f kv.Fields) kv.Fields {
	f = f.Path(&r.principal).Int(&r.hour).Uint(&r.lines)
	if f.End(r.bytes == 0) {
		return f
	}
	return f.Uint(&r.bytes)
}

var refusalCounts = kv.NewTable(&Schema, "ledger/audit_refusals", (*refusalCount).fields,
	func(r refusalCount) path.Path { return r.principal }, kv.Bookkeeping)

// refusalsOfCaller returns the caller's count for the current hour.
func refusalsOfCaller(tx *command.Tx) refusalCount {
	count, _ := refusalCounts.Get(tx, tx.Caller.Principal)
	if hour := tx.Time / (3600 * calendar.Second); count.hour != hour {
		count = refusalCount{hour: hour}
	}
	count.principal = tx.Caller.Principal
	return count
}

// admitRefusal counts a refusal, and adds it to the line. It returns false if the caller has reached the hourly
// limit, in which case the line must not be logged.
func admitRefusal(tx *command.Tx, refusal *fault.Fault, moreDetails []string, l *Line) bool {
	count := refusalsOfCaller(tx)
	if count.lines == MaxRefusals {
		return false
	}
	count.lines++
	if count.lines == MaxRefusals {
		l.What = "the last of " + strconv.Itoa(MaxRefusals) + " refusals that are listed of this hour: " + l.What
	}
	l.Kind, l.Message = string(refusal.Kind), refusal.Message
	l.Accounts = l.Accounts[:min(len(l.Accounts), MaxRefusedAccounts)]
	if tx.Format >= 4 {
		if len(moreDetails) > 0 {
			l.Details += "; " + strings.Join(moreDetails, "; ")
		}
		count.chargeText(l)
	}
	refusalCounts.Put(tx.Tx, count)
	return true
}

// chargeText counts the text of a long line towards maxRefusalBytes. If it does not fit, the line is truncated,
// with a note that says so.
func (r *refusalCount) chargeText(l *Line) {
	if len(l.What) <= MaxText && len(l.Message) <= MaxText && len(l.Details) <= MaxDetails {
		return
	}
	size := uint64(len(l.What) + len(l.Message) + len(l.Details))
	if r.bytes+size <= maxRefusalBytes {
		r.bytes += size
		return
	}
	l.shorten()
	l.Details = fmt.Sprintf("shortened from %d bytes, because the refusals of one principal may take %d MiB an hour: %s",
		size, maxRefusalBytes>>20, l.Details)
}

// chargeRefusedPart is like chargeText, for the details of the refused part of a command that succeeded. It
// returns the details to log.
func chargeRefusedPart(tx *command.Tx, details string) string {
	count := refusalsOfCaller(tx)
	part := Line{Details: details}
	count.chargeText(&part)
	refusalCounts.Put(tx.Tx, count)
	return part.Details
}

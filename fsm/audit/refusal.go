package audit

import (
	"fmt"
	"strconv"
	"strings"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/proto/fault"
)

// maxRefusalBytes is how much text the long refusals of a principal can have together in an hour. It is
// several times that of a full list of transfers.
const maxRefusalBytes = 4 << 20

// refusals counts what a principal was refused in an hour of log time. Without limits, a caller who may
// do nothing could fill the disks of all nodes.
type refusals struct {
	principal path.Path
	hour      int64
	lines     uint64
	// bytes counts the texts of the lines that exceed MaxText or MaxDetails. It is 0 before format 4.
	bytes uint64
}

func (r *refusals) fields(f kv.Fields) kv.Fields {
	f = f.Path(&r.principal).Int(&r.hour).Uint(&r.lines)
	if f.End(r.bytes == 0) {
		return f
	}
	return f.Uint(&r.bytes)
}

var refusalCounts = kv.NewTable(&Schema, "ledger/audit_refusals", (*refusals).fields,
	func(r refusals) path.Path { return r.principal }, kv.Bookkeeping)

// refusalsOfCaller returns the counts of the current hour.
func refusalsOfCaller(tx *command.Tx) refusals {
	count, _ := refusalCounts.Get(tx, tx.Caller.Principal)
	if hour := tx.Time / (3600 * calendar.Second); count.hour != hour {
		count = refusals{hour: hour}
	}
	count.principal = tx.Caller.Principal
	return count
}

// list reports whether a refusal has a line of its own, and completes that line.
func list(tx *command.Tx, refusal *fault.Fault, moreDetails []string, l *Line) bool {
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
		count.admit(l)
	}
	refusalCounts.Put(tx.Tx, count)
	return true
}

// admit counts the text of a long line. If there is no room for it, the line is shortened, and says so.
func (r *refusals) admit(l *Line) {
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

// admitPart is admit for the details of what was refused of a command that succeeded.
func admitPart(tx *command.Tx, details string) string {
	count, part := refusalsOfCaller(tx), Line{Details: details}
	count.admit(&part)
	refusalCounts.Put(tx.Tx, count)
	return part.Details
}

// Package history turns the answers of the service History into text and CSV rows.
package history

import (
	"strconv"
	"strings"
	"time"

	pb "acquired/proto/acquired/v1"
)

// Time returns a log time as RFC 3339 in UTC, to the second, or "" for 0.
func Time(nanos int64) string {
	if nanos == 0 {
		return ""
	}
	return time.Unix(0, nanos).UTC().Format(time.RFC3339)
}

// Through says how a change came about, such as "request 12 of /user/bo". It is empty for a change that
// its author made directly.
func Through(o *pb.ChangeOrigin) string {
	switch {
	case o == nil:
		return ""
	case o.BeforeHistory:
		return "before the history starts"
	case o.Request != "":
		return "request " + o.Request + " of " + o.AskedBy
	case o.Source != "" && o.Command == "source.accept_login":
		return "a login at source " + o.Source
	case o.Source != "":
		return "a sync of source " + o.Source
	case o.Command == "cluster.restore":
		return "a restore"
	case o.Index == 0 || o.Command == "expiry":
		return "a start or end date"
	}
	return ""
}

// Origin describes a change, such as "by /user/ada at 2027-03-01T09:00:00Z through request 12 of /user/bo".
func Origin(o *pb.ChangeOrigin) string {
	if o.GetBeforeHistory() {
		return "before " + Time(o.UnixNanos) + ", when the history starts"
	}
	text := "at " + Time(o.GetUnixNanos())
	if o.GetBy() != "" {
		text = "by " + o.By + " " + text
	}
	if through := Through(o); through != "" {
		text += " through " + through
	}
	if dropped := o.GetAuditDroppedUnixNanos(); dropped != 0 {
		text += " (the restore at " + Time(dropped) + " dropped its audit line)"
	}
	return text
}

// Status says what else there is to know about a principal of the past, such as "disabled, removed since".
func Status(disabled, removed bool, renamedTo string) string {
	var notes []string
	if disabled {
		notes = append(notes, "disabled")
	}
	if removed {
		notes = append(notes, "removed since")
	}
	if renamedTo != "" {
		notes = append(notes, "now "+renamedTo)
	}
	return strings.Join(notes, ", ")
}

// ReviewColumns returns the header of an access review, or of the changes in a period.
func ReviewColumns(changes bool) []string {
	columns := strings.Fields("path principal role operations since expires granted_by granted_through last_login status")
	if changes {
		return append(strings.Fields("time change changed_by changed_through index"), columns...)
	}
	return columns
}

// ReviewRecord returns the fields of a row, in the order of ReviewColumns.
func ReviewRecord(row *pb.AccessReviewRow) []string {
	role, granted := row.Role, row.Grant.GetGranted()
	if role == "" {
		role = "everyone"
	}
	record := []string{
		row.Path, row.Principal, role, strings.Join(row.Operations, " "), Time(row.SinceUnixNanos), Time(row.Grant.GetEndUnixNanos()),
		granted.GetBy(), Through(granted), Time(row.LastLoginUnixNanos), Status(row.Disabled, row.Removed, row.RenamedTo),
	}
	if row.Change == "" {
		return record
	}
	index := ""
	if row.Cause.GetIndex() != 0 {
		index = strconv.FormatUint(row.Cause.Index, 10)
	}
	return append([]string{Time(row.Cause.GetUnixNanos()), row.Change, row.Cause.GetBy(), Through(row.Cause), index}, record...)
}

// EndOfDay returns the last instant of the day that starts at a time, or the present if that is today.
func EndOfDay(start, now time.Time) *pb.HistoryPeriod {
	end := start.Add(24 * time.Hour)
	if !now.Before(start) && now.Before(end) {
		return &pb.HistoryPeriod{}
	}
	return &pb.HistoryPeriod{FromUnixNanos: end.UnixNano() - 1}
}

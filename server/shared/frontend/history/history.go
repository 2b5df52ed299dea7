// Package history turns the answers of the service History into text and CSV rows.
package history

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	pb "acquired/proto/acquired/v1"
)

// An access review has one row for each way in which a principal could access a path: a role, a direct grant, or
// delegated access such as a share, link or key. A review of a period instead has one row for each change. The
// "backers" of a share or link are the principals whose permissions it passes on. A "deputy" is a project member
// who can act as the project's manager.

// Time returns a log time as RFC 3339 in UTC, to the second, or "" for 0.
func Time(nanos int64) string {
	if nanos == 0 {
		return ""
	}
	return time.Unix(0, nanos).UTC().Format(time.RFC3339)
}

// Through describes how a change came about, such as "request 12 of /user/bo". It is empty for a change that
// its author made directly.
func Through(o *pb.ChangeOrigin) string {
	switch {
	case o == nil:
		return ""
	case o.BeforeHistory:
		return "before the history starts"
	case o.Request != "":
		return "request " + o.Request + " of " + cmp.Or(o.AskedByNow, o.AskedBy)
	case o.Source != "" && o.Command == "source.accept_login":
		return "a login at source " + o.Source
	case o.Source != "":
		return "a sync of source " + o.Source
	case o.Command == "project.record_acceptance":
		return "an invitation"
	case o.Command == "cluster.restore":
		return "a restore"
	case o.Index == 0 || o.Command == "expiry":
		return "a start or end date"
	}
	return ""
}

// author returns the current path of the principal who made a change, which may have been renamed since.
func author(o *pb.ChangeOrigin) string { return cmp.Or(o.GetByNow(), o.GetBy()) }

// Origin describes a change, such as "by /user/ada at 2027-03-01T09:00:00Z through request 12 of /user/bo".
func Origin(o *pb.ChangeOrigin) string {
	if o.GetBeforeHistory() {
		return "before " + Time(o.UnixNanos) + ", when the history starts"
	}
	text := "at " + Time(o.GetUnixNanos())
	if o.GetBy() != "" {
		text = "by " + author(o) + " " + text
	}
	if through := Through(o); through != "" {
		text += " through " + through
	}
	if dropped := o.GetAuditDroppedUnixNanos(); dropped != 0 {
		text += " (the restore at " + Time(dropped) + " dropped its audit line)"
	}
	return text
}

// Status describes a principal that appears in the history: whether it was disabled, and whether it has since been
// removed or renamed. An example is "disabled, removed since".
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
	columns := strings.Fields("path principal role operations since expires granted_by granted_through last_login status permission")
	if changes {
		return append(strings.Fields("time change changed_by changed_through index"), columns...)
	}
	return columns
}

// Who returns the principal of a row, or "anyone with the link" if the row is about a link.
func Who(row *pb.AccessReviewRow) string {
	if row.Delegated.GetKind() == "link" {
		return "anyone with the link"
	}
	return row.Principal
}

// Where returns the path of a row: for a share or a link, the file or folder if it is known.
func Where(row *pb.AccessReviewRow) string { return cmp.Or(row.Delegated.GetFile(), row.Path) }

// Role returns the source of a row's access: a role, "everyone", "direct grant", or a share, link or key with its
// id.
func Role(row *pb.AccessReviewRow) string {
	switch d := row.Delegated; {
	case row.Role == "" && row.Permission != nil && row.Permission.To != "everyone":
		return "direct grant"
	case d == nil:
		return cmp.Or(row.Role, "everyone")
	case d.Kind == "urls":
		return "presigned URLs " + d.Id
	default:
		return d.Kind + " " + d.Id
	}
}

// permission names the grant that gives the access of a row, or returns "" if there is none.
func permission(row *pb.AccessReviewRow) string {
	p := row.Permission
	if p == nil {
		return ""
	}
	text := "grant on " + p.Path + " to " + p.To
	if p.EndUnixNanos != 0 {
		text += " until " + Time(p.EndUnixNanos)
	}
	return text
}

// ReviewStatus returns the Status of a row's principal, prefixed with "deputy" if the principal held its role as a
// deputy. For a share or link it appends the backers, unless the creator is the only backer.
func ReviewStatus(row *pb.AccessReviewRow) string {
	status := Status(row.Disabled, row.Removed, row.RenamedTo)
	if row.Grant.GetDeputy() {
		return strings.TrimSuffix("deputy, "+status, ", ")
	}
	granted := row.Grant.GetGranted()
	kind := row.Delegated.GetKind()
	backers := strings.Join(row.Delegated.GetBy(), " ")
	isShareOrLink := kind == "share" || kind == "link"
	if !isShareOrLink || backers == granted.GetBy() || backers == author(granted) {
		return status
	}
	if status != "" {
		status += ", "
	}
	return status + "backed by " + backers
}

// SortChanges puts the rows of all pages of a period in the order in which the changes happened.
func SortChanges(rows []*pb.AccessReviewRow) {
	slices.SortStableFunc(rows, func(a, b *pb.AccessReviewRow) int {
		byTime := cmp.Compare(a.Cause.GetUnixNanos(), b.Cause.GetUnixNanos())
		byIndex := cmp.Compare(a.Cause.GetIndex(), b.Cause.GetIndex())
		return cmp.Or(byTime, byIndex)
	})
}

// ReviewRecord returns the fields of a row, in the order of ReviewColumns.
func ReviewRecord(row *pb.AccessReviewRow) []string {
	granted := row.Grant.GetGranted()
	record := []string{
		Where(row), Who(row), Role(row), strings.Join(row.Operations, " "), Time(row.SinceUnixNanos), Time(row.Grant.GetEndUnixNanos()),
		author(granted), Through(granted), Time(row.LastLoginUnixNanos), ReviewStatus(row), permission(row),
	}
	if row.Change == "" {
		return record
	}
	index := ""
	if row.Cause.GetIndex() != 0 {
		index = strconv.FormatUint(row.Cause.Index, 10)
	}
	return append([]string{Time(row.Cause.GetUnixNanos()), row.Change, author(row.Cause), Through(row.Cause), index}, record...)
}

// EndOfDay returns the last instant of the day that begins at start. If that day is today, it returns the empty
// period, which means now.
func EndOfDay(start, now time.Time) *pb.HistoryPeriod {
	end := start.Add(24 * time.Hour)
	if !now.Before(start) && now.Before(end) {
		return &pb.HistoryPeriod{}
	}
	return &pb.HistoryPeriod{FromUnixNanos: end.UnixNano() - 1}
}

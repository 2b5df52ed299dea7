package console

import (
	"cmp"
	"context"
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"

	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/history"
	"acquired/server/shared/textfile"
)

// reviewPage is an access review, or the changes of access between two dates.
type reviewPage struct {
	Path, At, From, Until string
	Incomplete            bool
	Period                *pb.HistoryPeriod
	Rows                  list[reviewRow]
}

// reviewRow has a row's texts. The CSV also has the ids of shares and links.
type reviewRow struct {
	*pb.AccessReviewRow
	Who, Where, Via, Status, GrantedThrough, ChangedThrough string
}

// Download returns the address of the same review as CSV.
func (p reviewPage) Download() string {
	return address("/review.csv", "path", p.Path, "at", p.At, "from", p.From, "until", p.Until)
}

// fileName names the CSV after the path and the days that it covers.
func (p reviewPage) fileName() string {
	where := strings.TrimSuffix(strings.ReplaceAll(p.Path, "/", "-"), "-")
	today := dateInput(time.Now().UnixNano())
	if p.From == "" && p.Until == "" {
		return "access-review" + where + "-" + cmp.Or(p.At, today)
	}
	return "access-changes" + where + "-" + cmp.Or(p.From, "start") + "-to-" + cmp.Or(p.Until, today)
}

func reviewAskedFor(v *visit) reviewPage {
	query := v.URL.Query()
	return reviewPage{Path: qualify("/project", query.Get("path")), At: query.Get("at"), From: query.Get("from"), Until: query.Get("until")}
}

// request builds the API request from the form. The Until date is inclusive, like the console's other date fields.
func (p reviewPage) request() (*pb.AccessReviewRequest, error) {
	at, err := parseDate(p.At, 0)
	if err != nil {
		return nil, aboutInput(err, "at")
	}
	period := &pb.HistoryPeriod{}
	if period.FromUnixNanos, err = parseDate(p.From, 0); err != nil {
		return nil, aboutInput(err, "from")
	}
	if period.UntilUnixNanos, err = parseDate(p.Until, 24*time.Hour); err != nil {
		return nil, aboutInput(err, "until")
	}
	switch {
	case at != 0 && (p.From != "" || p.Until != ""):
		return nil, fault.Invalid.New("enter either a day to review or a period of changes, not both").With("field", "at")
	case at != 0:
		period = history.EndOfDay(time.Unix(0, at), time.Now())
	case p.From != "" && p.Until == "":
		period.UntilUnixNanos = math.MaxInt64
	}
	return &pb.AccessReviewRequest{Path: p.Path, Period: period}, nil
}

func review(v *visit) error {
	page := reviewAskedFor(v)
	if page.Path == "" {
		return v.show("review", "Access review", "", page)
	}
	req, err := page.request()
	if err != nil {
		return err
	}
	if req.Period.UntilUnixNanos != 0 {
		err = page.fetchChanges(v, req)
	} else {
		err = page.fetchAccess(v, req)
	}
	if err != nil {
		return page.blame(err)
	}
	return v.show("review", "Access review", "", page)
}

// blame names the field that a refusal is about. Otherwise withFilter would look for it with other reviews, each of
// which the audit log would record.
func (p reviewPage) blame(err error) error {
	if !isFilterMistake(err) {
		return err
	}
	_, malformed := path.Parse(p.Path)
	switch {
	case isHidden(err) || malformed != nil || p.At+p.From+p.Until == "":
		return aboutInput(err, "path")
	case p.At != "":
		return aboutInput(err, "at")
	case p.From != "":
		return aboutInput(err, "from")
	}
	return aboutInput(err, "until")
}

func (p *reviewPage) fetchAccess(v *visit, req *pb.AccessReviewRequest) (err error) {
	p.Rows, err = fetchList(v, "cursor", rows, func(cursor string, limit uint32) ([]reviewRow, string, error) {
		req.Cursor, req.Limit = cursor, limit
		res, err := v.history.Review(v.Context(), req)
		if err != nil {
			return nil, "", err
		}
		p.Period, p.Incomplete = res.Period, p.Incomplete || res.Incomplete
		return describeReview(res.Rows), res.Cursor, nil
	})
	return err
}

// fetchChanges shows a part of the changes. Its cursor is the number of changes on earlier pages.
func (p *reviewPage) fetchChanges(v *visit, req *pb.AccessReviewRequest) error {
	all, err := allChanges(v.Context(), v, req)
	if err != nil {
		return err
	}
	p.Period, p.Incomplete = all.Period, all.Incomplete
	p.Rows, err = fetchList(v, "cursor", rows, func(cursor string, limit uint32) ([]reviewRow, string, error) {
		start, err := strconv.Atoi(cmp.Or(cursor, "0"))
		if err != nil || start < 0 || start > len(all.Rows) {
			return nil, "", fault.Invalid.New("the cursor %s is not valid for this review", fault.Quote(cursor))
		}
		if end := start + int(limit); end < len(all.Rows) {
			return describeReview(all.Rows[start:end]), strconv.Itoa(end), nil
		}
		return describeReview(all.Rows[start:]), "", nil
	})
	return err
}

// maxReviewChanges bounds the memory for sorting the changes of a period.
const maxReviewChanges = 100_000

// allChanges returns the changes of a period as one response, oldest first. The API lists them by path.
func allChanges(ctx context.Context, v *visit, req *pb.AccessReviewRequest) (*pb.AccessReviewResponse, error) {
	all := new(pb.AccessReviewResponse)
	req.Limit = reviewBatchRows
	for {
		res, err := v.history.Review(ctx, req)
		if err != nil {
			return nil, err
		}
		all.Rows = append(all.Rows, res.Rows...)
		all.Period, all.Incomplete = res.Period, all.Incomplete || res.Incomplete
		if len(all.Rows) > maxReviewChanges {
			return nil, fault.Invalid.New(`the period has more than %d changes, too many for the console: choose a shorter period, or use "acquired acl review"`, maxReviewChanges)
		}
		if res.Cursor == "" {
			history.SortChanges(all.Rows)
			return all, nil
		}
		req.Cursor, req.Period = res.Cursor, res.Period
	}
}

func describeReview(all []*pb.AccessReviewRow) (described []reviewRow) {
	for _, row := range all {
		described = append(described, reviewRow{
			AccessReviewRow: row, Who: history.Who(row), Where: history.Where(row), Via: reviewReason(row), Status: reviewStatus(row),
			GrantedThrough: history.Through(row.Grant.GetGranted()), ChangedThrough: history.Through(row.Cause),
		})
	}
	return described
}

// reviewStatus is history.ReviewStatus without the term for those who back a share.
func reviewStatus(row *pb.AccessReviewRow) string {
	return strings.Replace(history.ReviewStatus(row), "backed by ", "with the permissions of ", 1)
}

// reviewReason names the grant, the role or the share that a row's access comes from.
func reviewReason(row *pb.AccessReviewRow) string {
	switch grant := row.Permission; {
	case grant == nil && row.Delegated.GetKind() == "share":
		return "a share"
	case grant == nil && row.Delegated.GetKind() == "link":
		return "a public link"
	case grant == nil:
		return history.Role(row)
	case grant.To == row.Principal:
		return "grant on " + grant.Path
	default:
		return "grant to " + groupName(grant.To) + " on " + grant.Path
	}
}

// IsPerson reports whether the row is about a principal that still exists, and not a link, a role or a directory.
func (r reviewRow) IsPerson() bool {
	return !r.Removed && r.Principal != "" && !strings.HasPrefix(r.Principal, "/role/") && !strings.HasSuffix(r.Principal, "/*")
}

// reviewBatchRows is the number of rows in one API call. It is large, because each batch writes an audit line.
const reviewBatchRows = 10_000

// downloadReview streams a whole review as CSV.
func downloadReview(v *visit) error {
	page := reviewAskedFor(v)
	req, err := page.request()
	if err != nil {
		return err
	}
	ctx := context.WithoutCancel(v.Context()) // a download may outlast pageTimeout; each call has its own
	req.Limit = reviewBatchRows
	var res *pb.AccessReviewResponse
	if req.Period.UntilUnixNanos != 0 {
		res, err = allChanges(ctx, v, req)
	} else {
		res, err = v.history.Review(ctx, req)
	}
	if err != nil {
		return err
	}
	v.setCSVHeaders(page.fileName())
	control := http.NewResponseController(v.w)
	text := textfile.AppendCSVRow([]byte(textfile.CSVByteOrderMark), history.ReviewColumns(res.Period.UntilUnixNanos != 0)...)
	for {
		for _, row := range res.Rows {
			text = textfile.AppendCSVRow(text, history.ReviewRecord(row)...)
		}
		_ = control.SetWriteDeadline(time.Now().Add(csvBatchTimeout))
		if _, err := v.w.Write(text); err != nil || res.Cursor == "" {
			return nil // after a failed write, net/http closes the connection
		}
		text, req.Cursor, req.Period = text[:0], res.Cursor, res.Period
		if res, err = v.history.Review(ctx, req); err != nil {
			// The status is already sent, so abort the download, as downloadStatement does.
			_, _ = v.w.Write(textfile.AppendCSVRow(text, "ERROR: this review is incomplete: "+err.Error()))
			_ = control.Flush()
			panic(http.ErrAbortHandler)
		}
	}
}

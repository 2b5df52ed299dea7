package statement

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"time"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	monthLayout = "2006-01"
	maxMonths   = 120
)

// Pages returns the pages of a project's statement for one month. The zero time means the current month.
func Pages(ctx context.Context, usage pb.UsageClient, project string, month time.Time, withoutPayments bool) iter.Seq2[*pb.UsageStatementResponse, error] {
	req := &pb.UsageStatementRequest{Project: project, WithoutPayments: withoutPayments}
	if !month.IsZero() {
		req.MonthUnixNanos = month.UnixNano()
	}
	return pagesOf(ctx, usage, req)
}

// pagesOf pages through the answer to a request.
func pagesOf(ctx context.Context, usage pb.UsageClient, req *pb.UsageStatementRequest) iter.Seq2[*pb.UsageStatementResponse, error] {
	return func(yield func(*pb.UsageStatementResponse, error) bool) {
		req := proto.CloneOf(req)
		req.Paged = true
		for {
			page, err := usage.Statement(ctx, req)
			if !yield(page, err) || err != nil || page.Cursor == "" {
				return
			}
			month, _ := time.Parse(monthLayout, page.Month) // "this month" may end between two pages
			req.MonthUnixNanos, req.Cursor = month.UnixNano(), page.Cursor
		}
	}
}

// Fetch returns a project's whole statement from the month of first through that of last, whatever its
// size. If first is zero it is this month, and if last is zero the statement has one month.
func Fetch(ctx context.Context, usage pb.UsageClient, project string, first, last time.Time) (*pb.UsageStatementResponse, error) {
	return fetch(ctx, usage, project, first, last, false)
}

// FetchCharges is Fetch for callers that need neither payments nor balances, which take the most work.
func FetchCharges(ctx context.Context, usage pb.UsageClient, project string, first, last time.Time) (*pb.UsageStatementResponse, error) {
	return fetch(ctx, usage, project, first, last, true)
}

// FetchPosted is like Fetch, but returns the statement that [Summarize] needs: its payments and corrections come from
// the monthly files for the finance office. While bills from before format 5 are being converted, it returns the
// statement of Fetch.
func FetchPosted(ctx context.Context, usage pb.UsageClient, project string, first, last time.Time) (*pb.UsageStatementResponse, error) {
	req := &pb.UsageStatementRequest{Project: project, FromPostings: true}
	if !first.IsZero() {
		req.MonthUnixNanos = first.UnixNano()
	}
	if !last.IsZero() {
		if err := checkRange(startOfMonth(cmp.Or(first, time.Now())), startOfMonth(last)); err != nil {
			return nil, err
		}
		req.LastMonthUnixNanos = last.UnixNano()
	}
	whole, err := merge(pagesOf(ctx, usage, req))
	// If the range is too large for one request, fetch it month by month.
	if errors.Is(err, fault.Exhausted) && !last.IsZero() {
		whole, err = fetchByMonth(startOfMonth(cmp.Or(first, time.Now())), startOfMonth(last), func(month time.Time) (*pb.UsageStatementResponse, error) {
			return merge(pagesOf(ctx, usage, &pb.UsageStatementRequest{Project: project, MonthUnixNanos: month.UnixNano(), FromPostings: true}))
		})
	}
	if err == nil && !whole.FromPostings { // the conversion may have ended between two months
		return Fetch(ctx, usage, project, first, last)
	}
	return whole, err
}

func checkRange(first, last time.Time) error {
	switch {
	case last.Before(first):
		return fault.Invalid.New("the last month, %s, is before the first, %s", last.Format(monthLayout), first.Format(monthLayout))
	case !last.Before(first.AddDate(0, maxMonths, 0)):
		return fault.Invalid.New("a statement or report can cover at most %d months", maxMonths)
	}
	return nil
}

func fetch(ctx context.Context, usage pb.UsageClient, project string, first, last time.Time, withoutPayments bool) (*pb.UsageStatementResponse, error) {
	if last.IsZero() {
		return merge(Pages(ctx, usage, project, first, withoutPayments))
	}
	first, last = startOfMonth(cmp.Or(first, time.Now())), startOfMonth(last)
	if err := checkRange(first, last); err != nil {
		return nil, err
	}
	if last.Equal(first) {
		return merge(Pages(ctx, usage, project, first, withoutPayments))
	}
	req := &pb.UsageStatementRequest{Project: project, MonthUnixNanos: first.UnixNano(), LastMonthUnixNanos: last.UnixNano(), WithoutPayments: withoutPayments}
	whole, err := merge(pagesOf(ctx, usage, req))
	// One project may have too many lines for a range.
	if errors.Is(err, fault.Exhausted) {
		return fetchByMonth(first, last, func(month time.Time) (*pb.UsageStatementResponse, error) {
			return merge(Pages(ctx, usage, project, month, false))
		})
	}
	return whole, err
}

// fetchByMonth adds up the statements of the months that have begun.
func fetchByMonth(first, last time.Time, fetchMonth func(time.Time) (*pb.UsageStatementResponse, error)) (*pb.UsageStatementResponse, error) {
	var sum merger
	var fields fieldHistories
	for month := first; !month.After(last); month = month.AddDate(0, 1, 0) {
		one, err := fetchMonth(month)
		if errors.Is(err, fault.Invalid) && month.After(first) {
			// The node refuses a month that has not begun, so the statement ends here.
			break
		}
		if err != nil {
			return nil, err
		}
		// Avoid counting twice: each month repeats either the debts or the closing balance of the months before it.
		if one.FromPostings {
			sum.dropOwed()
		} else if month.After(first) {
			dropOpeningBalances(one)
		}
		fields.add(one)
		sum.add(one)
	}
	whole := sum.result()
	whole.Projects = fields.details()
	whole.LastMonth = last.Format(monthLayout)
	return whole, nil
}

func startOfMonth(t time.Time) time.Time {
	year, month, _ := t.UTC().Date()
	return time.Date(year, month, 1, 0, 0, 0, 0, time.UTC)
}

// Months names what a statement covers: "2027-01", or "2026-07 to 2027-06".
func Months(s *pb.UsageStatementResponse) string {
	if s.LastMonth == "" || s.LastMonth == s.Month {
		return s.Month
	}
	return s.Month + " to " + s.LastMonth
}

package statement

import (
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// FetchRechargesByMonth returns one report of recharges (the amounts that accounts paid for usage) for each month, from
// the request's month through the month of last. If last is zero, it returns only the request's month. req.By may also
// be "person". Each API call asks for one page of one month, so a long range stays within a node's work limit.
func FetchRechargesByMonth(ctx context.Context, usage pb.UsageClient, req *pb.RechargesRequest, last time.Time, byProject bool) ([]*pb.RechargesResponse, error) {
	fetchMonth := FetchRechargesFor
	if req.By == byPerson {
		fetchMonth = fetchByPerson
	}
	if last.IsZero() {
		one, err := fetchMonth(ctx, usage, req, byProject)
		if err != nil {
			return nil, err
		}
		return []*pb.RechargesResponse{one}, nil
	}
	first := startOfMonth(time.Now())
	if req.MonthUnixNanos != 0 {
		first = startOfMonth(time.Unix(0, req.MonthUnixNanos))
	}
	last = startOfMonth(last)
	if err := checkRange(first, last); err != nil {
		return nil, err
	}
	var months []*pb.RechargesResponse
	var notFound error
	isFound := false
	req = proto.CloneOf(req)
	for month := first; !month.After(last); month = month.AddDate(0, 1, 0) {
		req.MonthUnixNanos = month.UnixNano()
		one, err := fetchMonth(ctx, usage, req, byProject)
		switch {
		case errors.Is(err, fault.NotFound): // a removed project is found only in the months that have its figures
			one, notFound = &pb.RechargesResponse{Month: month.Format(monthLayout), ReadsAll: true}, err
		case err != nil:
			return nil, err
		default:
			isFound = true
		}
		months = append(months, one)
	}
	if !isFound {
		return nil, notFound
	}
	return months, nil
}

// JoinRecharges makes one report of the result of [FetchRechargesByMonth], with a Month such as
// "2026-07 to 2027-06". Totals are added up. Postings, days and jobs are listed month after month, and
// get their own month as FileMonth or UsageMonth.
func JoinRecharges(req *pb.RechargesRequest, months []*pb.RechargesResponse, byProject bool) *pb.RechargesResponse {
	if len(months) == 1 {
		return months[0]
	}
	whole := &pb.RechargesResponse{Month: months[0].Month + " to " + months[len(months)-1].Month}
	for _, one := range months {
		whole.Provisional = whole.Provisional || one.Provisional
		for _, row := range one.Rows {
			if req.Final {
				row.FileMonth = one.Month
			} else {
				row.UsageMonth = one.Month
			}
		}
		whole.Rows = append(whole.Rows, one.Rows...)
	}
	switch {
	case req.By == byPerson:
		whole.Rows = withoutZeros(addRecharges(whole.Rows, byProject))
	case req.By == "" && !req.Final:
		whole.Rows = addRecharges(whole.Rows, byProject)
	}
	return whole
}

func withoutZeros(rows []*pb.Recharge) []*pb.Recharge {
	return slices.DeleteFunc(rows, func(r *pb.Recharge) bool { return isZero(r.Amount) })
}

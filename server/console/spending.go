package console

import (
	"cmp"
	"context"
	"net/url"
	"strings"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/statement"
)

// spendingPage shows which days or jobs of a month were paid by which funds.
type spendingPage struct {
	list[*pb.Recharge]
	Project, Title, Month   string
	By, Account, Allocation string
	Provisional             bool
	// These are addresses. The current month has no NextMonth.
	PreviousMonth, NextMonth, ByDay, ByJob, CSV string
}

func projectSpending(v *visit) error {
	query := v.URL.Query()
	month, err := monthIn(query, "month")
	if err != nil {
		return err
	}
	now := time.Now().UTC()
	if month.IsZero() {
		month = time.Date(now.Year(), now.Month(), 1, 0, 0, 0, 0, time.UTC)
	}
	req := &pb.RechargesRequest{
		Project: "/project/" + strings.Trim(v.PathValue("path"), "/"), MonthUnixNanos: month.UnixNano(),
		By: cmp.Or(query.Get("by"), "day"), Account: query.Get("account"), Allocation: query.Get("allocation"),
	}
	if query.Get("format") == "csv" {
		return downloadSpending(v, req)
	}
	page := spendingPage{Project: req.Project, Month: month.Format(monthLayout), By: req.By, Account: req.Account, Allocation: req.Allocation}
	var next string
	page.list, err = fetchList(v, "cursor", rows, func(cursor string, _ uint32) ([]*pb.Recharge, string, error) {
		req.Cursor = cursor
		res, err := v.usage.Recharges(v.Context(), req)
		page.Provisional, next = res.GetProvisional(), res.GetCursor()
		return res.GetRows(), next, err
	})
	if err != nil {
		return err
	}
	page.Title = v.titleOf(req.Project)
	page.ByDay, page.ByJob, page.CSV = page.with(v, "by", "day"), page.with(v, "by", "job"), page.with(v, "format", "csv")
	page.PreviousMonth = page.with(v, "month", month.AddDate(0, -1, 0).Format(monthLayout))
	if following := month.AddDate(0, 1, 0); following.Before(now) {
		page.NextMonth = page.with(v, "month", following.Format(monthLayout))
	}
	if next != "" {
		page.Next = page.with(v, "cursor", next)
	}
	return v.show("spending", "Spending of "+req.Project+" in "+page.Month, page.command(), page)
}

// with returns the address of the month's first page, with one parameter set.
func (p spendingPage) with(v *visit, name, value string) string {
	query := v.URL.Query()
	query.Del("cursor")
	query.Set("month", p.Month)
	query.Set(name, value)
	return (&url.URL{Path: v.URL.Path, RawQuery: query.Encode()}).String()
}

func (p spendingPage) command() string {
	command := "acquired usage recharges " + p.Project + " --month " + p.Month + " --by " + p.By
	if p.Account != "" {
		command += " --account " + p.Account
	}
	if p.Allocation != "" {
		command += " --allocation " + p.Allocation
	}
	return command
}

func downloadSpending(v *visit, req *pb.RechargesRequest) error {
	return downloadRows(v, func(ctx context.Context) (string, [][]string, error) {
		res, err := statement.FetchRechargesFor(ctx, v.usage, req, true)
		if err != nil {
			return "", nil, err
		}
		suffix, err := rechargesSuffix(ctx, v, req.Project, res)
		return downloadName("spending", req.Project) + "-" + res.Month + "-by-" + req.By + suffix, statement.SpendingRows(res), err
	})
}

// spendingAddress returns the URL of the page that shows an allocation's spending. It opens the current month, or the
// allocation's last month if the allocation has ended.
func spendingAddress(project, allocation string, end int64) string {
	query := url.Values{"allocation": {allocation}}
	if last := time.Unix(0, end-1).UTC(); end != 0 && last.Before(time.Now()) {
		query.Set("month", last.Format(monthLayout))
	}
	return (&url.URL{Path: "/spending" + strings.TrimPrefix(project, "/project"), RawQuery: query.Encode()}).String()
}

package centre_test

import (
	"cmp"
	"path"
	"strconv"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"acquired/client"
	"acquired/jepsen/internal/centre"
	pb "acquired/proto/acquired/v1"
)

// A grouping is a report on all jobs that ended in a period.
type grouping struct {
	name        string
	from, until time.Time
	// These name the group of a job: for a report, in SQL, and in Go.
	by, sql string
	keyOf   func(centre.Job) string
}

func groupingsOf(c centre.Centre) []grouping {
	month := c.BusyMonth()
	yearStart, yearEnd := month.AddDate(0, -10, 0), month.AddDate(0, 2, 0)
	return []grouping{
		{"a year by project", yearStart, yearEnd, "project", "account", func(j centre.Job) string { return centre.Account(j.Project) }},
		{"a year by person", yearStart, yearEnd, "person", "login", func(j centre.Job) string { return centre.Login(j.User) }},
		{"a month by day", month, month.AddDate(0, 1, 0), "day", "ended::date", func(j centre.Job) string {
			return time.Unix(j.End, 0).UTC().Format(time.DateOnly)
		}},
	}
}

type sum struct {
	Jobs   uint64
	Amount float64
}

// sums are by account, login or date.
type sums map[string]sum

func (s sums) add(key string, jobs uint64, amount float64) {
	s[key] = sum{s[key].Jobs + jobs, s[key].Amount + amount}
}

func (g grouping) addUpJobs(c centre.Centre) sums {
	result := make(sums)
	for evening, jobs := range c.JobsByDay() {
		if evening.Before(g.from) || !evening.Before(g.until) {
			continue
		}
		for _, job := range jobs {
			result.add(g.keyOf(job), 1, float64(job.BillingSeconds())/centre.BillingPerUnit)
		}
	}
	return result
}

// report fetches all pages of a report as the auditor.
func (s *site) report(t *testing.T, g grouping) sums {
	req := &pb.UsageReportRequest{
		Resource: centre.Resource, By: []string{g.by}, Count: true, Limit: 1000,
		FromUnixNanos: g.from.UnixNano(), UntilUnixNanos: g.until.UnixNano(),
	}
	result := make(sums)
	for page, err := range client.Pages(t.Context(), s.clients[auditor].Usage.Report, req) {
		check(t, err)
		for _, row := range page.Rows {
			amount, err := strconv.ParseFloat(row.Amount, 64)
			check(t, err)
			result.add(path.Base(cmp.Or(row.Day, row.Consumer, row.Project)), row.Records, amount)
		}
	}
	return result
}

// compareSums allows less than the cheapest job costs, which is 1/3600.
func compareSums(t *testing.T, name string, got, want sums) {
	t.Helper()
	diff := gocmp.Diff(want, got, cmpopts.EquateApprox(0, 0.0001))
	if diff != "" || len(want) == 0 {
		t.Errorf("%s has %d rows, want %d (-want +got):\n%.2000s", name, len(got), len(want), diff)
	}
}

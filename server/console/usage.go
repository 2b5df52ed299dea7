package console

import (
	"cmp"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/person"
)

// This file builds the charts and breakdowns of a project's charges. Amounts are decimal strings in an asset, which is
// a currency or a unit such as core hours.

const (
	// A chart covers chartMonths months or chartDays days.
	chartMonths, chartDays = 12, 31
	// maxPersonMonths is the longest period of the use by person.
	maxPersonMonths = 36
	// maxPersonShares is how many people it lists. The statement has all.
	maxPersonShares = 100
)

func monthStart(t time.Time) time.Time {
	year, month, _ := t.UTC().Date()
	return time.Date(year, month, 1, 0, 0, 0, 0, time.UTC)
}

// isTooLarge reports whether err means that there is too much data for one page to add up.
func isTooLarge(err error) bool { return errors.Is(err, fault.Exhausted) }

// breakdown divides charges in one asset among people, resources or departments.
type breakdown struct {
	Asset, Total string
	// Since is the first month.
	Since string
	// Shares has the largest first.
	Shares []share
	// Omitted counts the smallest shares, which only the page at the address All lists.
	Omitted int
	All     string
}

type share struct {
	Name, Amount string
	// Page is where the name leads, if anywhere.
	Page    string
	Percent int
	// size is the approximate amount.
	size float64
}

// Largest returns the first shares, and Rest the others.
func (b breakdown) Largest() []share { return b.Shares[:min(len(b.Shares), overviewRows)] }
func (b breakdown) Rest() []share    { return b.Shares[len(b.Largest()):] }

func newBreakdown(asset string, amounts map[string]*total) breakdown {
	b, sum := breakdown{Asset: asset}, &total{}
	for _, name := range slices.Sorted(maps.Keys(amounts)) {
		amount := amounts[name].String()
		b.Shares = append(b.Shares, share{Name: name, Amount: amount, size: approximate(amount)})
		sum.add(amount)
	}
	b.Total = sum.String()
	if whole := approximate(b.Total); whole > 0 {
		for i, s := range b.Shares {
			b.Shares[i].Percent = int(100*s.size/whole + 0.5)
		}
	}
	slices.SortStableFunc(b.Shares, func(x, y share) int { return cmp.Compare(y.size, x.size) })
	return b
}

// addTo adds an amount to the total of a name.
func addTo(totals map[string]*total, name, amount string) {
	totals[name] = cmp.Or(totals[name], &total{}).add(amount)
}

// currentCharges are those of a project since the start of its allocations.
type currentCharges struct {
	*pb.UsageStatementResponse
	project    string
	since, now time.Time
}

func (v *visit) currentChargesOf(s *standing) (currentCharges, error) {
	now := time.Now().UTC()
	since := s.since(now)
	res, err := v.charges(s.Path, since, now)
	if isHidden(err) || isInvalid(err) { // the cluster's clock may still be in the last month
		err = nil
	}
	return currentCharges{res, s.Path, since, now}, err
}

// breakdowns divides charges by person and by resource.
func (v *visit) breakdowns(current currentCharges) (people, resources []breakdown) {
	since := current.since
	for _, a := range current.GetAssets() {
		if len(a.ByResource) == 0 {
			continue
		}
		var logins []string
		for _, one := range a.ByPerson {
			logins = append(logins, one.Name)
		}
		users := v.usersByLogin(logins)
		byPerson, byResource := make(map[string]*total), make(map[string]*total)
		for _, one := range a.ByPerson {
			addTo(byPerson, users[one.Name], one.Amount)
		}
		for _, one := range a.ByResource {
			addTo(byResource, resourceName(one.Name), one.Amount)
		}
		ofPeople, ofResources := newBreakdown(a.Asset, byPerson), newBreakdown(a.Asset, byResource)
		// Drop a tiny share without a person, because it is only a remainder from rounding.
		ofPeople.Shares = slices.DeleteFunc(ofPeople.Shares, func(s share) bool { return s.Name == "" && s.Percent == 0 })
		ofPeople.Omitted = max(0, len(ofPeople.Shares)-maxPersonShares)
		ofPeople.Shares = ofPeople.Shares[:len(ofPeople.Shares)-ofPeople.Omitted]
		ofPeople.All = address("/statements"+strings.TrimPrefix(current.project, "/project"), "month", since.Format(monthLayout), "to", current.now.Format(monthLayout))
		ofPeople.Since, ofResources.Since = since.Format("Jan 2006"), since.Format("Jan 2006")
		people, resources = append(people, ofPeople), append(resources, ofResources)
	}
	return people, resources
}

// usersByLogin maps the Unix names that Slurm reports to the paths of their users. Any other name maps
// to itself. A page is still of use without them, so a failure is only logged.
func (v *visit) usersByLogin(names []string) map[string]string {
	users := make(map[string]string, len(names))
	var logins []string
	for _, name := range names {
		if _, seen := users[name]; !seen && name != "" && !strings.ContainsAny(name, "/ ") {
			logins = append(logins, name)
		}
		users[name] = name
	}
	matches, err := person.Match(v.Context(), pb.NewPeopleClient(v.Caller), logins)
	if err != nil {
		v.site.Log.Debug("look up Unix names", slog.Any("error", err))
	}
	for _, match := range matches {
		users[match.Name] = cmp.Or(match.Person.GetPath(), match.Name)
	}
	return users
}

// chartsOf charts a project's charges by month, and by day until there are two months to compare.
func chartsOf(v *visit, current currentCharges) (charts []columnChart, _ error) {
	first := monthStart(current.now).AddDate(0, 1-chartMonths, 0)
	parts := current.GetAssets()
	if first.Before(current.since) {
		earlier, err := v.charges(current.project, first, current.since.AddDate(0, -1, 0))
		if err != nil {
			return nil, err
		}
		parts = slices.Concat(earlier.Assets, parts)
	}
	byAsset := make(map[string][]*pb.UsageAssetStatement)
	isCharted := func(l *pb.UsageStatementLine) bool { return l.Period >= first.Format(monthLayout) }
	for _, part := range parts {
		if slices.ContainsFunc(part.Lines, isCharted) { // the current charges may go back further
			byAsset[part.Asset] = append(byAsset[part.Asset], part)
		}
	}
	for _, asset := range slices.Sorted(maps.Keys(byAsset)) {
		charged := chargesByMonth(byAsset[asset], first)
		if len(charged) > 0 {
			charts = append(charts, newColumnChart("Charges by month", asset, monthBars(first, charged)))
		}
		if len(charged) < 2 {
			bars, err := dailyUsage(v, current.project, asset, current.now)
			if err != nil {
				return nil, err
			}
			chart := newColumnChart("Usage by day", asset, bars)
			chart.round(new(total).add(byAsset[asset][0].Charges).decimals)
			charts = append(charts, chart)
		}
	}
	return charts, nil
}

func chargesByMonth(parts []*pb.UsageAssetStatement, first time.Time) map[string]*total {
	firstMonth := first.Format(monthLayout)
	charged := make(map[string]*total)
	for _, part := range parts {
		for _, l := range part.Lines {
			isCharge := l.Kind != "write-off" && l.Kind != "payment" && l.Kind != "refund" && l.Kind != "uncharged"
			if isCharge && l.Period >= firstMonth {
				addTo(charged, l.Period, l.Amount)
			}
		}
	}
	return charged
}

// monthBars returns one bar for each of twelve months from first. amounts is keyed by month, such as "2027-01".
func monthBars(first time.Time, amounts map[string]*total) []bar {
	bars := make([]bar, chartMonths)
	for i := range bars {
		month := first.AddDate(0, i, 0)
		bars[i] = bar{Label: month.Format("Jan"), Time: month.Format("Jan 2006")}
		if sum := amounts[month.Format(monthLayout)]; sum != nil && sum.sum.Sign() != 0 {
			bars[i].Amount = sum.String()
		}
	}
	return bars
}

// dailyUsage returns the exact cost of each of the last days.
func dailyUsage(v *visit, project, asset string, now time.Time) ([]bar, error) {
	// Ask for three whole months, because the last 31 days can touch three: 30 January to 1 March, for example.
	end := time.Date(now.Year(), now.Month()+1, 1, 0, 0, 0, 0, time.UTC)
	req := &pb.UsageReportRequest{Project: project, By: []string{"day"}, FromUnixNanos: end.AddDate(0, -3, 0).UnixNano(), UntilUnixNanos: end.UnixNano()}
	report, err := fetchAll("rows of usage", func(cursor string, limit uint32) ([]*pb.UsageRow, string, error) {
		req.Cursor, req.Limit = cursor, limit
		res, err := v.usage.Report(v.Context(), req)
		return res.GetRows(), res.GetCursor(), err
	})
	bars := make([]bar, chartDays)
	for i := range bars {
		day, sum := now.AddDate(0, 0, i+1-chartDays), &total{}
		for _, row := range report {
			if row.Asset == asset && row.Day == day.Format(time.DateOnly) {
				sum.add(row.Amount)
			}
		}
		if bars[i].Time = day.Format("2 Jan 2006"); sum.sum.Sign() != 0 {
			bars[i].Amount = sum.String()
		}
		// Label one day in each week.
		if i%7 == 1 {
			bars[i].Label = day.Format("2 Jan")
		}
	}
	return bars, err
}

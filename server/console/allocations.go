package console

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/textfile"
)

// This file serves the page that compares the funds of all projects. An allocation is money that is granted to a
// project for a period, and a funding is the sum of one project's allocations in one asset (currency).

func (v *visit) allocationsOf(project string) fetchFunc[*pb.ProjectAllocation] {
	return v.allocationsIn(&pb.ListAllocationsRequest{Project: project})
}

func (v *visit) allocationsIn(req *pb.ListAllocationsRequest) fetchFunc[*pb.ProjectAllocation] {
	return func(cursor string, limit uint32) ([]*pb.ProjectAllocation, string, error) {
		req.Cursor, req.Limit = cursor, limit
		res, err := v.allocation.List(v.Context(), req)
		return res.GetAllocations(), res.GetCursor(), err
	}
}

func (v *visit) allocationByID(id string) (*pb.ProjectAllocation, error) {
	res, err := v.allocation.List(v.Context(), &pb.ListAllocationsRequest{Allocation: id})
	if err != nil {
		return nil, err
	}
	if id == "" || len(res.Allocations) == 0 {
		return nil, fault.NotFound.New("allocation %.20q does not exist", id)
	}
	return res.Allocations[0], nil
}

// allocationFactsWhere names the current and future allocations for which keep is true.
func (v *visit) allocationFactsWhere(label string, keep func(*pb.ProjectAllocation) bool) (facts []field, _ error) {
	current, err := fetchAll("allocations", v.allocationsIn(&pb.ListAllocationsRequest{Current: true}))
	for _, a := range current {
		if keep(a) {
			facts = append(facts, field{label, "allocation " + a.Id + " of " + a.Project + ", with " + money(a.Left, a.Asset) + " left"})
		}
	}
	return firstFacts(facts), err
}

// chartedProjects is how many projects the chart of each asset has.
const chartedProjects = 10

// fundings returns the fundings of every project that the user can see. If year is 0, it sums the allocations in force
// today and adds the projects' debts. Otherwise it sums the allocations of that year, including ended ones.
func fundings(v *visit, year int) ([]*funding, error) {
	projects, err := fetchAll("projects", v.projectsIn(&pb.ProjectsRequest{}))
	if err != nil {
		return nil, err
	}
	granted, err := fetchAll("allocations", v.allocationsIn(&pb.ListAllocationsRequest{Current: year == 0}))
	if err != nil {
		return nil, err
	}
	var overdue []*pb.UsageBill
	var blocked map[string]string
	counted := isInYear(year)
	if year == 0 {
		counted = isInForce
		if overdue, err = v.overdueBills(""); err != nil {
			return nil, err
		}
		if blocked, err = v.blockedProjects(projects); err != nil {
			return nil, err
		}
	}

	described := make(map[string]*pb.ProjectDescription, len(projects))
	for _, p := range projects {
		described[p.Path] = p
	}
	allocationsOf, billsOf := make(map[string][]*pb.ProjectAllocation), make(map[string][]*pb.UsageBill)
	for _, a := range granted {
		allocationsOf[a.Project] = append(allocationsOf[a.Project], a)
		if described[a.Project] == nil && counted(a) { // removed, or hidden
			described[a.Project] = &pb.ProjectDescription{Path: a.Project, Title: a.Project}
		}
	}
	for _, b := range overdue {
		billsOf[b.Project] = append(billsOf[b.Project], b)
	}
	var all []*funding
	now := time.Now()
	for _, project := range slices.Sorted(maps.Keys(described)) {
		sums := fundingsOf(described[project], allocationsOf[project], counted, now)
		if !sums[0].Archived {
			sums[0].StoppedPayer = blocked[project]
		}
		// The list for a year leaves out the projects that had no allocation in that year.
		if year == 0 || sums[0].Asset != "" {
			all = append(all, addDebts(sums, billsOf[project])...)
		}
	}
	return all, nil
}

// isInYear selects the allocations that were valid on some day of a year.
func isInYear(year int) func(*pb.ProjectAllocation) bool {
	first := time.Date(year, time.January, 1, 0, 0, 0, 0, time.UTC)
	return func(a *pb.ProjectAllocation) bool {
		withdrawn := a.State == "cancelled" && isZero(a.Used)
		return !withdrawn && a.StartUnixNanos < first.AddDate(1, 0, 0).UnixNano() && a.EndUnixNanos > first.UnixNano()
	}
}

// choice is an option of a filter or a sort order.
type choice[T any] struct {
	Value, Label string
	apply        T
}

func choose[T any](name, value string, choices []choice[T]) (chosen T, err error) {
	for _, c := range choices {
		if c.Value == value {
			return c.apply, nil
		}
	}
	return chosen, fault.Invalid.New("%.20q is not a valid value for the parameter %s", value, name)
}

var fundingFilters = []choice[func(*funding) bool]{
	{"", "All projects", func(*funding) bool { return true }},
	{"trouble", "In trouble", func(f *funding) bool { return f.Trouble() != "" }},
	{"debt", "In debt", func(f *funding) bool { return f.Owed != "" }},
	{"soon", "Ending within 30 days", func(f *funding) bool { return f.Soon }},
	{"low", "At least 80% used", func(f *funding) bool { return f.Percent >= 80 }},
	{"none", "Without an allocation", func(f *funding) bool { return f.Granted == "" }},
}

var fundingOrders = []choice[func(a, b *funding) int]{
	{"", "Project", func(_, _ *funding) int { return 0 }},
	{"granted", "Most granted", mostGranted},
	{"used", "Largest share used", func(a, b *funding) int { return cmp.Compare(b.Percent, a.Percent) }},
	// An End of 0 means none. It wraps around to the largest uint64, and so sorts last.
	{"end", "First to end", func(a, b *funding) int { return cmp.Compare(uint64(a.End-1), uint64(b.End-1)) }},
}

func mostGranted(a, b *funding) int {
	return cmp.Compare(approximate(b.Granted), approximate(a.Granted))
}

// allocationsPage compares the funding of all projects.
type allocationsPage struct {
	Text, Show, Sort, CSV string
	// Year is 0 for the allocations of today.
	Year    int
	Filters []choice[func(*funding) bool]
	Orders  []choice[func(a, b *funding) int]
	Assets  []assetFunding
	Rows    list[*funding]
	Count   int
}

// assetFunding has the totals of one asset, and a chart of its largest allocations.
type assetFunding struct {
	Asset, Granted, Used, Left string
	Projects, Soon             int
	Axis                       axis
	Bars                       []fundingBar
}

type fundingBar struct {
	*funding
	GrantedWidth, UsedWidth float64
}

func allocations(v *visit) error {
	query := v.URL.Query()
	page := allocationsPage{
		Text: v.searched(), Show: query.Get("show"), Sort: query.Get("sort"), CSV: v.with("format", "csv"), Filters: fundingFilters, Orders: fundingOrders,
	}
	keep, err := choose("show", page.Show, fundingFilters)
	if err != nil {
		return err
	}
	order, err := choose("sort", page.Sort, fundingOrders)
	if err != nil {
		return err
	}
	if page.Year, err = yearIn(v); err != nil {
		return err
	}
	all, err := fundings(v, page.Year)
	if err != nil {
		return err
	}
	var names map[string]string
	if page.Text != "" {
		var managers []string
		for _, f := range all {
			managers = append(managers, f.Manager)
		}
		names = v.namesOf(managers)
	}
	all = slices.DeleteFunc(all, func(f *funding) bool {
		return !keep(f) ||
			!matches(page.Text, f.Project, f.Title, f.Manager, names[f.Manager], f.Department, f.Award)
	})
	slices.SortStableFunc(all, order)
	switch format := query.Get("format"); format {
	case "":
	case "csv":
		return downloadFundings(v, all)
	default:
		return fault.Invalid.New("the format %.20q is not supported: use csv", format)
	}
	page.Count, page.Assets = len(all), byAsset(all)
	page.Rows, err = fetchList(v, "skip", 2*rows, func(cursor string, limit uint32) ([]*funding, string, error) {
		skip, err := strconv.Atoi(cmp.Or(cursor, "0"))
		if err != nil || skip < 0 {
			return nil, "", fault.Invalid.New("%.20q is not a valid number of rows to skip", cursor)
		}
		rest := all[min(skip, len(all)):]
		if len(rest) <= int(limit) {
			return rest, "", nil
		}
		return rest[:limit], strconv.Itoa(skip + int(limit)), nil
	})
	if err != nil {
		return err
	}
	return v.show("allocations", "Allocations", "acquired allocation list", page)
}

func byAsset(all []*funding) (assets []assetFunding) {
	groups := make(map[string][]*funding)
	for _, f := range all {
		if f.Granted != "" {
			groups[f.Asset] = append(groups[f.Asset], f)
		}
	}
	for _, asset := range slices.Sorted(maps.Keys(groups)) {
		group := groups[asset]
		a := assetFunding{Asset: asset, Projects: len(group)}
		var granted, used, left total
		for _, f := range group {
			granted.add(f.Granted)
			used.add(f.Used)
			left.add(f.Left)
			if f.Soon {
				a.Soon++
			}
		}
		slices.SortStableFunc(group, mostGranted)
		a.Granted, a.Used, a.Left, a.Axis = granted.String(), used.String(), left.String(), axisFor(approximate(group[0].Granted))
		for _, f := range group[:min(len(group), chartedProjects)] {
			a.Bars = append(a.Bars, fundingBar{f, a.Axis.percent(f.Granted), a.Axis.percent(f.Used)})
		}
		assets = append(assets, a)
	}
	return assets
}

func downloadFundings(v *visit, all []*funding) error {
	date := func(nanos int64) string { return strings.TrimPrefix(at(max(nanos, 0), time.DateOnly), "–") }
	text := textfile.AppendCSVRow([]byte(textfile.CSVByteOrderMark), "project", "title", "manager", "asset", "granted", "used", "reserved", "left", "last_day", "runs_out", "owed", "department", "award")
	for _, f := range all {
		text = textfile.AppendCSVRow(text, f.Project, f.Title, f.Manager, f.Asset, f.Granted, f.Used, f.Reserved, f.Left, date(f.End-1), date(f.RunsOut), f.Owed, f.Department, f.Award)
	}
	v.setCSVHeaders("allocations")
	_, _ = v.w.Write(text) // fails only if the client is gone
	return nil
}

package web

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/textfile"
)

func (v *visit) allocationsOf(project string) fetchFunc[*pb.ProjectAllocation] {
	return func(cursor string, limit uint32) ([]*pb.ProjectAllocation, string, error) {
		res, err := v.allocation.List(v.Context(), &pb.ListAllocationsRequest{Project: project, Cursor: cursor, Limit: limit})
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

const (
	// endingSoon is how near its end an allocation is flagged.
	endingSoon = 30 * 24 * time.Hour
	// chartedProjects is how many projects the chart of each asset has.
	chartedProjects = 10
)

// funding sums a project's active and frozen allocations in one asset. Asset is empty if it has none.
type funding struct {
	Project, Title, Manager, Asset string
	// Granted includes what was carried over from earlier allocations.
	Granted, Used, Reserved, Left string
	Percent                       int
	// End is when the first of the allocations ends, and RunsOut when the first is used up.
	End, RunsOut int64
	Soon         bool
}

func (f *funding) add(a *pb.ProjectAllocation) {
	if f.Asset == "" && approximate(a.CarriedIn) == 0 { // the usual case needs no arithmetic
		f.Granted, f.Used, f.Reserved, f.Left = a.Granted, a.Used, a.Reserved, a.Left
	} else {
		f.Granted, f.Used = new(total).add(f.Granted, a.Granted, a.CarriedIn).String(), new(total).add(f.Used, a.Used).String()
		f.Reserved, f.Left = new(total).add(f.Reserved, a.Reserved).String(), new(total).add(f.Left, a.Left).String()
	}
	f.Asset, f.End, f.RunsOut = a.Asset, earliest(f.End, a.EndUnixNanos), earliest(f.RunsOut, runsOut(a))
	f.Soon = time.Until(time.Unix(0, f.End)) < endingSoon
	if granted := approximate(f.Granted); granted > 0 {
		f.Percent = int(100 * approximate(f.Used) / granted)
	}
}

// runsOut returns when an allocation will be used up, or 0 if it ends before that.
func runsOut(a *pb.ProjectAllocation) int64 {
	if a.RunsOutUnixNanos >= a.EndUnixNanos {
		return 0
	}
	return a.RunsOutUnixNanos
}

// earliest returns the earlier of two times, where 0 is never.
func earliest(a, b int64) int64 {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

// fundings returns the funding of every project that the user can see.
func fundings(v *visit) ([]*funding, error) {
	projects, err := fetchAll("projects", v.projectsIn(&pb.ProjectsRequest{}))
	if err != nil {
		return nil, err
	}
	granted, err := fetchAll("allocations", v.allocationsOf(""))
	if err != nil {
		return nil, err
	}
	byProject := make(map[string][]*funding, len(projects))
	for _, p := range projects {
		byProject[p.Path] = []*funding{{Project: p.Path, Title: p.Title, Manager: p.Manager}}
	}
	for _, a := range granted {
		if a.State != "active" && a.State != "frozen" {
			continue
		}
		known := byProject[a.Project]
		i := slices.IndexFunc(known, func(f *funding) bool { return f.Asset == a.Asset || f.Asset == "" })
		if i < 0 {
			f := &funding{Project: a.Project, Title: a.Project}
			if i = len(known); i > 0 {
				f.Title, f.Manager = known[0].Title, known[0].Manager
			}
			byProject[a.Project] = append(known, f)
		}
		byProject[a.Project][i].add(a)
	}
	var all []*funding
	for _, project := range slices.Sorted(maps.Keys(byProject)) {
		all = append(all, byProject[project]...)
	}
	return all, nil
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
	return chosen, fault.Invalid.New("%.20q is not a value of the parameter %s", value, name)
}

var fundingFilters = []choice[func(*funding) bool]{
	{"", "All projects", func(*funding) bool { return true }},
	{"soon", "Ending within 30 days", func(f *funding) bool { return f.Soon }},
	{"low", "At least 80% used", func(f *funding) bool { return f.Percent >= 80 }},
	{"none", "Without an allocation", func(f *funding) bool { return f.Asset == "" }},
}

var fundingOrders = []choice[func(a, b *funding) int]{
	{"", "Project", func(_, _ *funding) int { return 0 }},
	{"granted", "Most granted", mostGranted},
	{"used", "Largest share used", func(a, b *funding) int { return cmp.Compare(b.Percent, a.Percent) }},
	{"end", "First to end", func(a, b *funding) int { return cmp.Compare(uint64(a.End-1), uint64(b.End-1)) }}, // 0 comes last
}

func mostGranted(a, b *funding) int {
	return cmp.Compare(approximate(b.Granted), approximate(a.Granted))
}

// allocationsPage compares the funding of all projects.
type allocationsPage struct {
	Text, Show, Sort, CSV string
	Filters               []choice[func(*funding) bool]
	Orders                []choice[func(a, b *funding) int]
	Assets                []assetFunding
	Rows                  list[*funding]
	Count                 int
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
	all, err := fundings(v)
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(f *funding) bool { return !keep(f) || !matches(page.Text, f.Project, f.Title, f.Manager) })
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
			return nil, "", fault.Invalid.New("%.20q is not a number of rows to skip", cursor)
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
		groups[f.Asset] = append(groups[f.Asset], f)
	}
	delete(groups, "")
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
	text := textfile.AppendCSVRow([]byte(textfile.CSVByteOrderMark), "project", "title", "manager", "asset", "granted", "used", "reserved", "left", "last_day", "runs_out")
	for _, f := range all {
		text = textfile.AppendCSVRow(text, f.Project, f.Title, f.Manager, f.Asset, f.Granted, f.Used, f.Reserved, f.Left, date(f.End-1), date(f.RunsOut))
	}
	v.w.Header().Set("Content-Type", "text/csv; charset=utf-8")
	v.w.Header().Set("Content-Disposition", `attachment; filename="allocations.csv"`)
	_, _ = v.w.Write(text) // fails only if the client is gone
	return nil
}

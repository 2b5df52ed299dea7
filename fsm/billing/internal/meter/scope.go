package meter

import (
	"cmp"
	"iter"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Scope selects the usage that a query covers: a project with its subprojects, a resource with the resources below it,
// or the intersection of both. An empty path does not restrict the scope.
type Scope struct{ Project, Resource path.Path }

// ParseScope reads the project and the resource of a request. Either may be empty.
func ParseScope(projectName, resource string) (s Scope, err error) {
	if projectName != "" && projectName != string(tree.Projects) {
		if s.Project, err = schema.ParseProject(projectName); err != nil {
			return s, err
		}
	}
	if resource != "" {
		s.Resource, err = schema.ParseResource(resource)
	}
	return s, err
}

// CheckExists returns a fault if the project or the resource does not exist.
func (s Scope) CheckExists(r kv.Reader) error {
	for _, p := range [...]path.Path{s.Project, s.Resource} {
		if p != "" && tree.Find(r, p) == nil {
			return command.NotFound(p)
		}
	}
	return nil
}

// CheckReadable returns a fault if the caller may Read neither the project nor the resource.
func (s Scope) CheckReadable(v *command.ReadView) error {
	var needs []command.Need
	for _, p := range [...]path.Path{s.Project, s.Resource} {
		if p != "" {
			needs = append(needs, command.Need{Operation: command.Read, Path: p})
		}
	}
	if needs == nil {
		return nil // the command's rule has already checked the permission
	}
	return acl.Any(v, &v.Caller, v.Time, needs...)
}

// Series returns the series in the scope.
func (s Scope) Series(r kv.Reader) iter.Seq[bill.Series] {
	return func(yield func(bill.Series) bool) {
		top, index := s.Project, bill.SeriesByProject
		if top == "" {
			top, index = s.Resource, bill.SeriesByResource
		}
		if top == "" {
			bill.AllSeries.All(r)(yield)
			return
		}
		for n := range tree.Subtree(r, top, "") {
			for series := range index.Scan(r, schema.NodeID(n.NodeID), nil, false) {
				if (s.Resource == "" || s.Resource.Covers(series.ResourcePath)) && !yield(series) {
					return
				}
			}
		}
	}
}

// Records returns the records of the project or resource itself, newest first, or the one that the request
// names.
func (s Scope) Records(v *command.ReadView, req *pb.UsageRecordsRequest, before bill.RecordKey) iter.Seq[bill.Record] {
	indexes := CountedIndexes
	if req.Voided {
		indexes = VoidedIndexes
	}
	if req.Id != "" && req.Voided {
		return s.voidedRecords(v, req, before)
	}
	if req.Id == "" {
		return s.recordsBefore(v, indexes, before)
	}
	return func(yield func(bill.Record) bool) {
		key := SeenKeyOf(tree.Find(v, s.Resource).NodeID, cmp.Or(req.Source, string(v.Caller.Principal)), req.Id)
		r, ok := bill.RecordsSeen.Find(v, key)
		if !ok && req.Source == "" {
			r, ok = bill.RecordsSeen.Find(v, SeenKeyOf(key.Resource, SaleSource, req.Id))
		}
		if ok {
			yield(r)
		}
	}
}

func (s Scope) recordsBefore(r kv.Reader, indexes RecordIndexes, before bill.RecordKey) iter.Seq[bill.Record] {
	if s.Project == "" {
		return indexes.ByResource.Scan(r, schema.NodeID(tree.Find(r, s.Resource).NodeID), before, true)
	}
	project := tree.Find(r, s.Project).NodeID
	if s.Resource == "" {
		return indexes.ByProject.Scan(r, schema.NodeID(project), before, true)
	}
	resources := resourcesUsedBy(r, project, func(l *bill.Line) bool { return l.ResourcePath == s.Resource })
	resources = append(resources, tree.Find(r, s.Resource).NodeID) // a record need not have a line
	return indexes.ofProjectOn(r, project, resources, before)
}

// voidedRecords returns the voided records that may have the request's id.
func (s Scope) voidedRecords(r kv.Reader, req *pb.UsageRecordsRequest, before bill.RecordKey) iter.Seq[bill.Record] {
	sources, isComplete := sourcesOf(r, tree.Find(r, s.Resource).NodeID, req.Source)
	// Scan all voided records, unless the list of the resource's sources is complete and no project is selected.
	if !isComplete || sources.voidedFrom != 0 || s.Project != "" {
		return s.recordsBefore(r, VoidedIndexes, before)
	}
	found := sources.voidedWithID(r, req.Id)
	found = slices.DeleteFunc(found, func(one bill.Record) bool { return one.Key.Compare(before) >= 0 })
	slices.SortFunc(found, newestFirst)
	return slices.Values(found)
}

// AllRecords returns the records that end at or after from, node by node and in the order of their ends. If the scope
// has a project, the result is not filtered by resource.
func (s Scope) AllRecords(r kv.Reader, from int64) iter.Seq[bill.Record] {
	return func(yield func(bill.Record) bool) {
		top, index := s.Project, bill.RecordsByProject
		if top == "" {
			top, index = s.Resource, bill.RecordsByResource
		}
		if top == "" {
			bill.Records.From(r, bill.RecordKey{End: from})(yield)
			return
		}
		for n := range tree.Subtree(r, top, "") {
			for record := range index.Scan(r, schema.NodeID(n.NodeID), bill.RecordKey{End: from}, false) {
				if !yield(record) {
					return
				}
			}
		}
	}
}

// MaxMonths is how many months a report, a statement or a price correction can cover.
const MaxMonths = 120

// MonthsOf returns the period of a report.
func MonthsOf(req *pb.UsageReportRequest, now int64) (from, until int64, err error) {
	from, until = req.FromUnixNanos, req.UntilUnixNanos
	if from == 0 {
		from, _ = calendar.Month(now)
	}
	if until == 0 {
		_, until = calendar.Month(from)
	}
	for _, t := range [...]int64{from, until} {
		if month, _ := calendar.Month(t); month != t {
			return 0, 0, fault.Invalid.New("a report must cover whole months (UTC), but %s is not the start of a month", calendar.Format(t))
		}
	}
	if until <= from || until-from > MaxMonths*31*calendar.Day {
		return 0, 0, fault.Invalid.New("a report must cover 1 to %[3]d months, but the period is from %[1]s until %[2]s", calendar.Format(from), calendar.Format(until), MaxMonths)
	}
	return from, until, nil
}

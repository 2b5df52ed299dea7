package report

import (
	"bytes"
	"iter"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
)

// A series is a group of usage records with the same project, plan, instance and labels.

const (
	// seriesPerTurn is how many series a seriesFinder reads from one index before it turns to the other.
	seriesPerTurn = 100
	// maxResourceSeries bounds the series that are read by resource, and so the finder's memory and wasted work.
	maxResourceSeries = 5000
)

// seriesFinder finds the series that projects have of some resources, for one query.
//
// Series are indexed by project and by resource, and either list can be far longer than the other: a project
// has thousands of series on a cluster, while a file system has one for each project. So the finder reads both
// in turn, and uses the list that ends first. The list of a resource then serves all other projects.
type seriesFinder struct {
	r         kv.Reader
	resources map[uint64]*resourceSeries
	// skipped counts the series of other resources that were read by project.
	skipped int
}

// resourceSeries caches the series of a resource that have been read so far, up to the id in last.
type resourceSeries struct {
	byProject  map[uint64][]bill.Series
	last       kv.Key
	isComplete bool
}

func newSeriesFinder(r kv.Reader) *seriesFinder {
	return &seriesFinder{r: r, resources: make(map[uint64]*resourceSeries)}
}

// find returns each series once, in no particular order. The resources must be distinct.
func (f *seriesFinder) find(project uint64, resources []uint64) iter.Seq[bill.Series] {
	return func(yield func(bill.Series) bool) {
		if !slices.ContainsFunc(resources, f.isIncomplete) {
			f.yieldFrom(bill.SeriesID{}, project, resources, yield)
			return
		}
		for s := range bill.SeriesByProject.Scan(f.r, schema.NodeID(project), nil, false) {
			if slices.Contains(resources, s.Resource) {
				if !yield(s) {
					return
				}
				continue
			}
			f.skipped++
			// After every seriesPerTurn series of other resources, take one turn on the index by resource.
			if f.skipped%seriesPerTurn != 0 || f.skipped > maxResourceSeries {
				continue
			}
			f.readMore(resources[slices.IndexFunc(resources, f.isIncomplete)])
			if !slices.ContainsFunc(resources, f.isIncomplete) {
				f.yieldFrom(s.ID, project, resources, yield) // an index is in the order of ids
				return
			}
		}
	}
}

func (f *seriesFinder) isIncomplete(resource uint64) bool {
	cached := f.resources[resource]
	return cached == nil || !cached.isComplete
}

// readMore reads the next series of a resource.
func (f *seriesFinder) readMore(resource uint64) {
	cached := f.resources[resource]
	if cached == nil {
		cached = &resourceSeries{byProject: make(map[uint64][]bill.Series)}
		f.resources[resource] = cached
	}
	count := 0
	for s := range bill.SeriesByResource.Scan(f.r, schema.NodeID(resource), cached.last, false) {
		cached.byProject[s.Project] = append(cached.byProject[s.Project], s)
		count++
		if count == seriesPerTurn {
			cached.last = s.ID
			return
		}
	}
	cached.isComplete = true
}

// yieldFrom yields a project's series from an id on. The lists of the resources must be complete.
func (f *seriesFinder) yieldFrom(first bill.SeriesID, project uint64, resources []uint64, yield func(bill.Series) bool) {
	for _, resource := range resources {
		for _, s := range f.resources[resource].byProject[project] {
			if bytes.Compare(s.ID[:], first[:]) >= 0 && !yield(s) {
				return
			}
		}
	}
}

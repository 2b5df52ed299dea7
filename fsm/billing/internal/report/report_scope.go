package report

import (
	"math"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/daily"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// This file decides which stored usage a report must read. Projects and resources are identified by node id (NodeID). A
// span is a range of project ids, which one scan of the precomputed daily sums covers. Usage that those sums lack is
// read from lines, the monthly totals of each project and metric.

// maxSpans is the most projects that get a span each. For more, one span that includes unrelated projects is faster.
const maxSpans = 16

// sumScope says which daily sums belong to a report.
type sumScope struct {
	// projects and resources are the sorted ids of the nodes that the request names, and of their descendants.
	projects, resources []uint64
	// readable has a series without labels for each plan in the scope that the caller may Read.
	readable map[schema.ProjectPlanKey]*bill.Series
}

func (r *monthsReport) findScope() {
	r.projects = r.nodeIDsBelow(r.scope.Project)
	r.resources = r.nodeIDsBelow(r.scope.Resource)
	r.spans = spansOver(r.projects)
	r.readable = make(map[schema.ProjectPlanKey]*bill.Series)
	for _, span := range r.spans {
		for used := range daily.UsedPlans(r.v, span) {
			if r.isInScope(&used) && used.IsReadable(r.history, used.Key) {
				r.readable[used.Key] = seriesOfPlan(used.Key, used.Paths)
			}
		}
	}
}

func (r *monthsReport) nodeIDsBelow(top path.Path) (nodeIDs []uint64) {
	if top == "" {
		return nil
	}
	for n := range tree.Subtree(r.v, top, "") {
		nodeIDs = append(nodeIDs, n.NodeID)
	}
	slices.Sort(nodeIDs)
	return nodeIDs
}

func spansOver(projects []uint64) (spans []schema.Span) {
	switch {
	case len(projects) == 0:
		return []schema.Span{{Last: math.MaxUint64 - 1}}
	case len(projects) > maxSpans:
		return []schema.Span{{First: projects[0], Last: projects[len(projects)-1]}}
	}
	for _, nodeID := range projects {
		spans = append(spans, schema.Span{First: nodeID, Last: nodeID})
	}
	return spans
}

// isInScope reports whether a project's use of a plan belongs in the report. As in scansOf, the report of a project
// includes resources that have been removed.
func (r *monthsReport) isInScope(used *daily.UsedPlan) bool {
	if r.scope.Project == "" {
		return r.mayHaveResource(used.Key.Resource)
	}
	_, hasProject := slices.BinarySearch(r.projects, used.Key.Project)
	return hasProject && (r.scope.Resource == "" || r.scope.Resource.Covers(used.ResourcePath))
}

func (r *monthsReport) mayHaveResource(nodeID uint64) bool {
	_, isBelow := slices.BinarySearch(r.resources, nodeID)
	return isBelow || r.scope.Resource == "" || r.scope.Project != ""
}

// unsummedLines returns scans of the report's lines. They leave out resources whose usage is certain to be
// all in the daily sums.
func (r *monthsReport) unsummedLines() []lineScan {
	// For a few projects, reading all their lines is cheaper than checking every plan.
	hasFewProjects := len(r.projects) > 0 && len(r.projects) <= maxSpans
	if !r.usesSums || len(r.incomplete) > 0 || hasFewProjects {
		return scansOf(r.v, r.scope)
	}
	unsummed := make(map[uint64]bool)
	for version := range priceplan.Table.All(r.v) {
		resource := version.ID.Resource
		isSummed := len(daily.Metrics(&version)) == len(version.Metrics) && r.hasPlacesOf(resource)
		if isSummed || unsummed[resource] || !r.mayHaveResource(resource) {
			continue
		}
		for range bill.LinesByResource.Scan(r.v, schema.NodeID(resource), nil, false) {
			unsummed[resource] = true
			break
		}
	}
	if len(unsummed) == 0 {
		return nil
	}
	scans := scansOf(r.v, r.scope)
	for i, scan := range scans {
		scans[i] = scan.ofResources(unsummed)
	}
	return scans
}

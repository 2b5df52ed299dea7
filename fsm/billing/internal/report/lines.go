package report

import (
	"cmp"
	"iter"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
)

// This file scans stored lines. A line is a project's total usage of one metric in one month. Lines are sorted by
// project, resource, plan and metric, and then newest month first. Keys name projects and resources by node id (NodeID).
// A gauge is a metric whose level, such as disk space, accrues usage over time.

// lineScan returns lines in key order, starting from the given key. That must not be the key of an actual line.
type lineScan func(bill.LineKey) iter.Seq[bill.Line]

func linesOfProject(r kv.Reader, nodeID uint64) lineScan {
	return func(first bill.LineKey) iter.Seq[bill.Line] {
		end := bill.LineKey{Month: schema.MaxTime}
		first.Project, end.Project = nodeID, nodeID+1
		return bill.Lines.Between(r, first, end)
	}
}

// scansOf returns scans that together cover a scope. If the scope names a project, the scans include all resources.
func scansOf(r kv.Reader, scope meter.Scope) (scans []lineScan) {
	if scope == (meter.Scope{}) {
		return []lineScan{func(first bill.LineKey) iter.Seq[bill.Line] { return bill.Lines.From(r, first) }}
	}
	for n := range tree.Subtree(r, cmp.Or(scope.Project, scope.Resource), "") {
		nodeID := n.NodeID
		if scope.Project != "" {
			scans = append(scans, linesOfProject(r, nodeID))
			continue
		}
		scans = append(scans, func(first bill.LineKey) iter.Seq[bill.Line] {
			return bill.LinesByResource.Scan(r, schema.NodeID(nodeID), first, false)
		})
	}
	return scans
}

// ofResources returns a scan of only the wanted resources. It seeks past the lines of every other resource.
func (scan lineScan) ofResources(isWanted map[uint64]bool) lineScan {
	return func(next bill.LineKey) iter.Seq[bill.Line] {
		return func(yield func(bill.Line) bool) {
			for skipped := true; skipped; {
				skipped = false
				for l := range scan(next) {
					skipped = !isWanted[l.Key.Resource]
					if skipped {
						next = bill.LineKey{Month: schema.MaxTime}
						next.Project, next.Resource = l.Key.Project, l.Key.Resource+1
						break
					}
					if !yield(l) {
						return
					}
				}
			}
		}
	}
}

// nearMonths returns the lines from one month until before another, and skips most others. It always returns the
// newest line of each metric, because a gauge runs on into months in which it has no line.
func (scan lineScan) nearMonths(from, until int64) iter.Seq[bill.Line] {
	return func(yield func(bill.Line) bool) {
		next := bill.LineKey{Month: schema.MaxTime}
		for skipped := true; skipped; {
			skipped = false
			for l := range scan(next) {
				if !yield(l) {
					return
				}
				skipped = l.Key.Month < from || l.Key.Month > until // stepping over one month is cheaper than a seek
				if skipped {
					next = skipFrom(l.Key, until)
					break
				}
			}
		}
	}
}

// skipFrom returns the key at which to resume after a line outside the wanted months: the last wanted month if the line
// is too new, or the next metric if the line is too old.
func skipFrom(key bill.LineKey, until int64) bill.LineKey {
	if key.Month >= until && until > 0 {
		key.Month = until - 1
		return key
	}
	// No metric name sorts between this name and the current one.
	key.Metric += "\x01"
	return key
}

// seriesOfLine returns a series without labels.
func seriesOfLine(l *bill.Line) *bill.Series { return seriesOfPlan(l.Key.ProjectPlanKey, l.Paths) }

func seriesOfPlan(key schema.ProjectPlanKey, paths schema.Paths) *bill.Series {
	return &bill.Series{SeriesNames: bill.SeriesNames{Project: key.Project, Resource: key.Resource, Plan: key.Plan}, Paths: paths}
}

func billOfLine(key *bill.LineKey) schema.BillKey {
	return schema.BillKey{Month: key.Month, ProjectPlanKey: key.ProjectPlanKey}
}

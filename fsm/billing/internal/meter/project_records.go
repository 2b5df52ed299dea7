package meter

import (
	"iter"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
)

// resourcesUsedBy returns the resources, including removed ones, on which a project has a line that matches.
func resourcesUsedBy(r kv.Reader, project uint64, matches func(*bill.Line) bool) (resources []uint64) {
	first := bill.LineKey{ProjectPlanKey: schema.ProjectPlanKey{Project: project}}
	end := bill.LineKey{ProjectPlanKey: schema.ProjectPlanKey{Project: project + 1}}
	for l := range bill.Lines.Between(r, first, end) {
		if matches(&l) {
			resources = append(resources, l.Key.Resource)
		}
	}
	return slices.Compact(resources)
}

// missesBeforeSkip is the number of records of other resources that cost about as much to read as one call of skipTo.
const missesBeforeSkip = 8

// ofProjectOn returns a project's records on some resources, newest first. It skips the periods in which those resources
// have no records, so that it finds, for example, a daily storage record among any number of jobs. It also returns the
// records of other resources that it reads, so that the caller can bound its work.
func (indexes RecordIndexes) ofProjectOn(r kv.Reader, project uint64, resources []uint64, before bill.RecordKey) iter.Seq[bill.Record] {
	return func(yield func(bill.Record) bool) {
		for {
			misses := 0
			for record := range indexes.ByProject.Scan(r, schema.NodeID(project), indexes.skipTo(r, resources, before), true) {
				if !yield(record) {
					return
				}
				before = record.Key
				if !slices.Contains(resources, record.Seen.Resource) {
					misses++
				}
				if misses == missesBeforeSkip {
					break
				}
			}
			if misses < missesBeforeSkip {
				return
			}
		}
	}
}

// skipTo returns the key that follows the resources' newest record before another key, or the zero key.
func (indexes RecordIndexes) skipTo(r kv.Reader, resources []uint64, before bill.RecordKey) (after bill.RecordKey) {
	for _, resource := range resources {
		for newest := range indexes.ByResource.Scan(r, schema.NodeID(resource), before, true) {
			if newest.Key.Compare(after) >= 0 {
				after = newest.Key
				after.ID.Counter++
			}
			break
		}
	}
	return after
}

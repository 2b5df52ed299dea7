package slurm

import (
	"iter"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/tree"
)

// This file chooses the indexes in which a selector looks for ended jobs. Each index scan is a stream of usage records,
// newest first by end time, and a term is the key that it looks up. A group is the runs (executions of jobs) with the
// same partition, project and cluster, for one user or for all. Either all runs of a group match the filters or none
// does, apart from their times. Runs longer than meter.LongestShortRun are also indexed by start.

const (
	// maxMergedProjects is how many projects a selector reads one by one. For more, it reads their resources.
	maxMergedProjects = 200
	// maxMergedGroups is how many groups of a resource a selector reads before it falls back to ownerStreams.
	maxMergedGroups = 5000
	// maxMisses is how many records of other groups a search reads before it turns to the groups that match.
	maxMisses = 300
)

// candidates returns the records before a key that may match, newest first. Without job ids or users, it first scans
// all records of the project or the resources, which is cheapest if many of them match. After maxMisses records that do
// not match, it switches to the matching groups.
func (s *selector) candidates(tables []meter.RecordIndexes, before bill.RecordKey) iter.Seq[bill.Record] {
	if len(s.jobs) > 0 {
		return mergeStreams(s.namedStreams(tables), before)
	}
	if len(s.users) > 0 {
		return mergeStreams(s.periodStreams(tables, s.groupStreams), before)
	}
	return func(yield func(bill.Record) bool) {
		misses := 0
		for r := range mergeStreams(s.periodStreams(tables, s.ownerStreams), before) {
			if !yield(r) {
				return
			}
			if r.Key.End < s.endOfShortRuns() && !s.matchesLabels(&r) { // long runs are read either way
				misses++
			}
			if misses == maxMisses {
				mergeStreams(s.periodStreams(tables, s.groupStreams), r.Key)(yield)
				return
			}
		}
	}
}

func (s *selector) namedStreams(tables []meter.RecordIndexes) (streams []recordStream) {
	for _, indexes := range tables {
		for _, resource := range s.resources {
			streams = append(streams, unindexedStream(s.r, indexes, resource.NodeID).endingBetween(s.from, schema.MaxTime))
			for _, job := range s.jobs {
				streams = append(streams, s.jobStreams(indexes, resource.NodeID, job)...)
			}
		}
	}
	return streams
}

func (s *selector) jobStreams(indexes meter.RecordIndexes, resource uint64, job string) (streams []recordStream) {
	for _, term := range s.termsOf(resource, job) {
		streams = append(streams, termStream(s.r, indexes, term).endingBetween(s.from, schema.MaxTime))
	}
	return streams
}

// periodStreams returns streams for the runs that overlap the selected period. It cuts the given streams off once all
// short runs of the period must have ended, and adds streams for the long runs that ended later.
func (s *selector) periodStreams(tables []meter.RecordIndexes, streamsOf func(meter.RecordIndexes) []recordStream) (streams []recordStream) {
	for _, indexes := range tables {
		border := max(s.endOfShortRuns(), s.groupedFrom(indexes))
		for _, stream := range streamsOf(indexes) {
			streams = append(streams, stream.endingBetween(s.from, border))
		}
		if border == schema.MaxTime {
			continue
		}
		for _, resource := range s.resources {
			for _, term := range meter.LongRunTerms(resource.NodeID, s.until) {
				streams = append(streams, termStream(s.r, indexes, term).endingBetween(border, schema.MaxTime))
			}
		}
	}
	return streams
}

// endOfShortRuns returns a time before which all short runs that overlap the period have ended.
func (s *selector) endOfShortRuns() int64 {
	return s.until + min(meter.LongestShortRun, schema.MaxTime-s.until)
}

// groupedFrom returns the time since which the runs of all selected resources are indexed by group.
func (s *selector) groupedFrom(indexes meter.RecordIndexes) (from int64) {
	for _, resource := range s.resources {
		_, grouped := indexes.CompleteFrom(s.r, resource.NodeID)
		from = max(from, grouped)
	}
	return from
}

// groupStreams returns the records of the groups that match, and those that have no group.
func (s *selector) groupStreams(indexes meter.RecordIndexes) (streams []recordStream) {
	for _, resource := range s.resources {
		read := 0
		for group := range s.groupsOn(indexes, resource.NodeID) {
			read++
			if read > maxMergedGroups {
				return s.ownerStreams(indexes)
			}
			if s.matchesSource(group.Source) && s.matchesOwner(s.projectOf(group.Project), resource) {
				streams = append(streams, termStream(s.r, indexes, group.Term))
			}
		}
	}
	return append(streams, s.ungroupedStreams(indexes)...)
}

func (s *selector) groupsOn(indexes meter.RecordIndexes, resource uint64) iter.Seq[meter.SlurmGroup] {
	if len(s.users) == 0 {
		return indexes.SlurmGroups(s.r, resource, "", s.partition)
	}
	return func(yield func(meter.SlurmGroup) bool) {
		for _, user := range s.users {
			for group := range indexes.SlurmGroups(s.r, resource, user, s.partition) {
				if !yield(group) {
					return
				}
			}
		}
	}
}

// ungroupedStreams returns the records from before format 5, which have no group.
func (s *selector) ungroupedStreams(indexes meter.RecordIndexes) (streams []recordStream) {
	if len(s.users) > 0 {
		for _, resource := range s.resources {
			for _, user := range s.users {
				streams = append(streams, termStream(s.r, indexes, meter.UserTerm(resource.NodeID, user)))
			}
			streams = append(streams, unindexedStream(s.r, indexes, resource.NodeID))
		}
		return streams
	}
	until := s.groupedFrom(indexes)
	for _, stream := range s.ownerStreams(indexes) {
		streams = append(streams, stream.endingBetween(0, until))
	}
	return streams
}

// ownerStreams returns the records of the project, or else of the resources.
func (s *selector) ownerStreams(indexes meter.RecordIndexes) (streams []recordStream) {
	if len(s.users) == 0 && s.project != "" { // a user's jobs include those of removed subprojects
		streams = s.projectStreams(indexes)
		if streams != nil {
			return streams
		}
	}
	for _, resource := range s.resources {
		streams = append(streams, streamOf(s.r, indexes.ByResource, resource.NodeID))
	}
	return streams
}

// projectStreams returns nil if the project has too many subprojects.
func (s *selector) projectStreams(indexes meter.RecordIndexes) (streams []recordStream) {
	for n := range tree.Subtree(s.r, s.project, "") {
		if len(streams) == maxMergedProjects {
			return nil
		}
		streams = append(streams, streamOf(s.r, indexes.ByProject, n.NodeID))
	}
	return streams
}

// projectOf finds the path of a project, which may have been removed, in one of its series.
func (s *selector) projectOf(nodeID uint64) tree.Ref {
	project, known := s.projects[nodeID]
	if known {
		return project
	}
	for series := range bill.SeriesByProject.Scan(s.r, schema.NodeID(nodeID), nil, false) {
		project = tree.Ref{Path: series.ProjectPath, NodeID: nodeID}
		break
	}
	s.projects[nodeID] = project
	return project
}

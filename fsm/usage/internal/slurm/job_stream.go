package slurm

import (
	"cmp"
	"iter"
	"slices"

	"acquired/fsm/kv"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/meter"
	"acquired/fsm/usage/internal/schema"
)

func slurmIndexedFrom(r kv.Reader, resource uint64) int64 {
	if s, ok := meter.SlurmResources.Get(r, schema.NodeID(resource)); ok {
		return s.IndexedFrom
	}
	return schema.MaxTime
}

// resourcesWithSlurm returns the resources that have a connector or indexed records.
func resourcesWithSlurm(r kv.Reader) (found []*tree.Node) {
	for n := range tree.Descendants(r, tree.Resources, "") {
		if funds.Connectors.Ref(r, schema.NodeID(n.Born)) != nil || meter.SlurmResources.Ref(r, schema.NodeID(n.Born)) != nil {
			found = append(found, n)
		}
	}
	return found
}

// A recordStream returns records before a key, the newest first.
type recordStream func(before bill.RecordKey) iter.Seq[bill.Record]

func streamOf(r kv.Reader, index *kv.Index[schema.NodeID, bill.Record], born uint64) recordStream {
	return func(before bill.RecordKey) iter.Seq[bill.Record] {
		return index.Scan(r, schema.NodeID(born), before, true)
	}
}

// maxMergedProjects is how many projects a selector reads one by one. For more, it reads their resources.
const maxMergedProjects = 200

// streams returns all records that can match, from the index that has the fewest others.
func (s *selector) streams(indexes meter.RecordIndexes) (streams []recordStream) {
	if len(s.jobs) > 0 {
		for _, resource := range s.resources {
			streams = append(streams, unindexedStream(s.r, indexes, resource.Born).ending(s.from, schema.MaxTime))
			for _, job := range s.jobs {
				streams = append(streams, s.jobStreams(indexes, resource.Born, job)...)
			}
		}
		return streams
	}
	// Beyond the border, only long runs can overlap the period, and all of them have a length class.
	border := s.latestEnd(0)
	for _, resource := range s.resources {
		indexed, _ := meter.SlurmResources.Get(s.r, schema.NodeID(resource.Born))
		border = max(border, cmp.Or(indexed.LengthsFrom, schema.MaxTime))
	}
	for _, stream := range s.ownerStreams(indexes) {
		streams = append(streams, stream.ending(s.from, border))
	}
	for _, resource := range s.resources {
		for class := 1; class < len(meter.LongestRuns); class++ {
			long := termStream(s.r, indexes, meter.LengthTerm(resource.Born, class))
			streams = append(streams, long.ending(border, s.latestEnd(class)))
		}
	}
	return streams
}

// latestEnd returns a time before which all runs of a length class have ended that overlap the period.
func (s *selector) latestEnd(class int) int64 {
	return s.until + min(meter.LongestRuns[class], schema.MaxTime-s.until)
}

func (s *selector) jobStreams(indexes meter.RecordIndexes, resource uint64, job string) (streams []recordStream) {
	for _, term := range s.termsOf(resource, job) {
		streams = append(streams, termStream(s.r, indexes, term).ending(s.from, schema.MaxTime))
	}
	return streams
}

// ownerStreams returns the records of the user, or else of the project, or else of the resources.
func (s *selector) ownerStreams(indexes meter.RecordIndexes) (streams []recordStream) {
	if s.user == "" && s.project != "" {
		streams = s.projectStreams(indexes)
		if streams != nil {
			return streams
		}
	}
	for _, resource := range s.resources {
		if s.user == "" {
			streams = append(streams, streamOf(s.r, indexes.ByResource, resource.Born))
		} else {
			streams = append(streams, termStream(s.r, indexes, meter.UserTerm(resource.Born, s.user)), unindexedStream(s.r, indexes, resource.Born))
		}
	}
	return streams
}

// projectStreams returns nil if the project has too many subprojects.
func (s *selector) projectStreams(indexes meter.RecordIndexes) (streams []recordStream) {
	for n := range tree.Subtree(s.r, s.project, "") {
		if len(streams) == maxMergedProjects {
			return nil
		}
		streams = append(streams, streamOf(s.r, indexes.ByProject, n.Born))
	}
	return streams
}

func termStream(r kv.Reader, indexes meter.RecordIndexes, term meter.SlurmTerm) recordStream {
	return func(before bill.RecordKey) iter.Seq[bill.Record] {
		return indexes.BySlurmTerm.Scan(r, term, before, true)
	}
}

// unindexedStream has the records of a resource that may predate the index of terms.
func unindexedStream(r kv.Reader, indexes meter.RecordIndexes, resource uint64) recordStream {
	return streamOf(r, indexes.ByResource, resource).ending(0, slurmIndexedFrom(r, resource))
}

// ending keeps the records that end at or after from, and before until.
func (stream recordStream) ending(from, until int64) recordStream {
	return func(before bill.RecordKey) iter.Seq[bill.Record] {
		if before.End >= until {
			before = bill.RecordKey{End: until}
		}
		return func(yield func(bill.Record) bool) {
			if from >= until {
				return
			}
			for r := range stream(before) {
				if r.Key.End < from || !yield(r) {
					return
				}
			}
		}
	}
}

// streamBuffer reads ahead in a stream. It doubles its reads, so that many idle streams cost little.
type streamBuffer struct {
	stream  recordStream
	records []bill.Record
	size    int
}

func (b *streamBuffer) fill(before bill.RecordKey) {
	const largest = 256
	b.size = min(max(2*b.size, 1), largest)
	for one := range b.stream(before) {
		b.records = append(b.records, one)
		if len(b.records) == b.size {
			break
		}
	}
}

// mergeStreams returns the records of all streams before a key, each once and the newest first.
func mergeStreams(streams []recordStream, before bill.RecordKey) iter.Seq[bill.Record] {
	return func(yield func(bill.Record) bool) {
		var buffers []*streamBuffer
		for _, stream := range streams {
			b := &streamBuffer{stream: stream}
			b.fill(before)
			buffers = append(buffers, b)
		}
		for {
			buffers = slices.DeleteFunc(buffers, func(b *streamBuffer) bool { return len(b.records) == 0 })
			if len(buffers) == 0 {
				return
			}
			newest := slices.MaxFunc(buffers, func(a, b *streamBuffer) int { return a.records[0].Key.Compare(b.records[0].Key) })
			next := newest.records[0]
			if next.Key != before && !yield(next) {
				return
			}
			before = next.Key
			newest.records = newest.records[1:]
			if len(newest.records) == 0 {
				newest.fill(next.Key)
			}
		}
	}
}

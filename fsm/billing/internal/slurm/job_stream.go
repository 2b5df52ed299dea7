package slurm

import (
	"iter"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
)

// resourcesWithSlurm returns the resources that have a connector or indexed records.
func resourcesWithSlurm(r kv.Reader) (found []*tree.Node) {
	for n := range tree.Descendants(r, tree.Resources, "") {
		if funds.Connectors.Ref(r, schema.NodeID(n.NodeID)) != nil || meter.SlurmResources.Ref(r, schema.NodeID(n.NodeID)) != nil {
			found = append(found, n)
		}
	}
	return found
}

// A recordStream returns records before a key, the newest first.
type recordStream func(before bill.RecordKey) iter.Seq[bill.Record]

func streamOf(r kv.Reader, index *kv.Index[schema.NodeID, bill.Record], nodeID uint64) recordStream {
	return func(before bill.RecordKey) iter.Seq[bill.Record] {
		return index.Scan(r, schema.NodeID(nodeID), before, true)
	}
}

func termStream(r kv.Reader, indexes meter.RecordIndexes, term meter.SlurmTerm) recordStream {
	return func(before bill.RecordKey) iter.Seq[bill.Record] {
		return indexes.BySlurmTerm.Scan(r, term, before, true)
	}
}

// unindexedStream returns the records of a resource that may be too old to be in the index of job ids and users.
func unindexedStream(r kv.Reader, indexes meter.RecordIndexes, resource uint64) recordStream {
	indexedFrom, _ := indexes.CompleteFrom(r, resource)
	return streamOf(r, indexes.ByResource, resource).endingBetween(0, indexedFrom)
}

// endingBetween keeps the records that end at or after from, and before until.
func (stream recordStream) endingBetween(from, until int64) recordStream {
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
		var buffers []*streamBuffer // sorted by their next record
		for _, stream := range streams {
			b := &streamBuffer{stream: stream}
			b.fill(before)
			buffers = insertBuffer(buffers, b)
		}
		for len(buffers) > 0 {
			last := len(buffers) - 1
			newest := buffers[last]
			next := newest.records[0]
			if next.Key != before && !yield(next) {
				return
			}
			before = next.Key
			newest.records = newest.records[1:]
			if len(newest.records) == 0 {
				newest.fill(next.Key)
			}
			buffers = insertBuffer(buffers[:last], newest)
		}
	}
}

// insertBuffer drops a buffer whose stream has ended.
func insertBuffer(sorted []*streamBuffer, b *streamBuffer) []*streamBuffer {
	if len(b.records) == 0 {
		return sorted
	}
	at, _ := slices.BinarySearchFunc(sorted, b.records[0].Key, func(other *streamBuffer, key bill.RecordKey) int {
		return other.records[0].Key.Compare(key)
	})
	return slices.Insert(sorted, at, b)
}

package slurm

import (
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

// termStream has the records with a term, and then all of the resource that may predate the index.
func termStream(r kv.Reader, x meter.RecordIndexes, term meter.SlurmTerm) recordStream {
	border := bill.RecordKey{End: slurmIndexedFrom(r, term.Resource)}
	return func(before bill.RecordKey) iter.Seq[bill.Record] {
		return func(yield func(bill.Record) bool) {
			for one := range x.BySlurmTerm.Scan(r, term, before, true) {
				if one.Key.End < border.End {
					break
				}
				if !yield(one) {
					return
				}
			}
			if border.Compare(before) < 0 {
				before = border
			}
			x.ByResource.Scan(r, schema.NodeID(term.Resource), before, true)(yield)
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

// mergeStreams returns the records of all streams before a key, the newest first.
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
			if !yield(next) {
				return
			}
			newest.records = newest.records[1:]
			if len(newest.records) == 0 {
				newest.fill(next.Key)
			}
		}
	}
}

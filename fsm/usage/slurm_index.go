package usage

import (
	"iter"
	"slices"
	"strings"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/schema"
)

// The record of a Slurm job has the source slurm/CLUSTER and the id JOBID-SUBMITTIME. From format 4,
// such records are indexed by user and by job id. Older ones are found by reading their resource's records.

const slurmSourcePrefix = "slurm/"

func isSlurmSource(source string) bool { return strings.HasPrefix(source, slurmSourcePrefix) }

// slurmJobOf returns the job id in the id of a run.
func slurmJobOf(run string) string {
	job, _, _ := strings.Cut(run, "-")
	return job
}

// slurmTerm is a user, or else a job, on a resource.
type slurmTerm struct {
	resource uint64
	isUser   bool
	name     string
}

// AppendKey implements kv.Key.
func (t slurmTerm) AppendKey(b []byte) []byte {
	return kv.StringKey(t.name).AppendKey(kv.AppendBool(kv.AppendUint64Key(b, t.resource), t.isUser))
}

// userTerm ignores the letter case, as Unix names do.
func userTerm(resource uint64, user string) slurmTerm {
	return slurmTerm{resource, true, strings.ToLower(user)}
}

func slurmTerms(r bill.Record, add func(slurmTerm)) {
	if r.Slurm.Indexed {
		add(userTerm(r.Seen.Resource, r.Slurm.User))
		add(slurmTerm{r.Seen.Resource, false, slurmJobOf(r.ID)})
	}
}

// slurmResource is a resource that has indexed records.
type slurmResource struct {
	resource tree.Ref
	// indexedFrom is a time from which on the records of all Slurm jobs are indexed, by their end.
	indexedFrom int64
}

func (s *slurmResource) fields(f kv.Fields) kv.Fields {
	return f.With(s.resource.Fields).Int(&s.indexedFrom)
}

var (
	recordsBySlurmTerm = kv.NewIndex(&Schema, bill.Records, "usage/record_by_slurm_term", slurmTerms)
	voidedBySlurmTerm  = kv.NewIndex(&Schema, voided, "usage/voided_by_slurm_term", slurmTerms)

	slurmResources = kv.NewTable(&Schema, "usage/slurm_resource", (*slurmResource).fields,
		func(s slurmResource) schema.NodeID { return schema.NodeID(s.resource.Born) }, 0)
)

// recordIndexes are the indexes of the counted records, or those of the voided ones.
type recordIndexes struct {
	byResource, byProject *kv.Index[schema.NodeID, bill.Record]
	bySlurmTerm           *kv.Index[slurmTerm, bill.Record]
}

var (
	countedIndexes = recordIndexes{bill.RecordsByResource, bill.RecordsByProject, recordsBySlurmTerm}
	voidedIndexes  = recordIndexes{voidedByResource, voidedByProject, voidedBySlurmTerm}
)

// markSlurmRun has the record indexed if it is that of a Slurm job. Call it before the record is stored.
func (c *counting) markSlurmRun(s *bill.Series, r *bill.Record) {
	if c.tx.Format < 4 || !isSlurmSource(r.Source) {
		return
	}
	r.Slurm.Indexed, r.Slurm.User = true, s.Consumer
	if c.slurmResource == s.Resource {
		return
	}
	c.slurmResource = s.Resource
	if slurmResources.Ref(c.tx, schema.NodeID(s.Resource)) == nil {
		addSlurmResource(c.tx, tree.Ref{Path: s.ResourcePath, Born: s.Resource})
	}
}

func addSlurmResource(tx *command.Tx, resource tree.Ref) {
	added := slurmResource{resource: resource}
	for _, indexes := range []recordIndexes{countedIndexes, voidedIndexes} {
		for newest := range indexes.byResource.Scan(tx, schema.NodeID(resource.Born), nil, true) {
			added.indexedFrom = max(added.indexedFrom, newest.Key.End+1)
			break
		}
	}
	slurmResources.Insert(tx.Tx, added)
}

func slurmIndexedFrom(r kv.Reader, resource uint64) int64 {
	if s, ok := slurmResources.Get(r, schema.NodeID(resource)); ok {
		return s.indexedFrom
	}
	return schema.MaxTime
}

// resourcesWithSlurm returns the resources that have a connector or indexed records.
func resourcesWithSlurm(r kv.Reader) (found []*tree.Node) {
	for n := range tree.Descendants(r, tree.Resources, "") {
		if funds.Connectors.Ref(r, schema.NodeID(n.Born)) != nil || slurmResources.Ref(r, schema.NodeID(n.Born)) != nil {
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
func (x recordIndexes) termStream(r kv.Reader, term slurmTerm) recordStream {
	border := bill.RecordKey{End: slurmIndexedFrom(r, term.resource)}
	return func(before bill.RecordKey) iter.Seq[bill.Record] {
		return func(yield func(bill.Record) bool) {
			for one := range x.bySlurmTerm.Scan(r, term, before, true) {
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
			x.byResource.Scan(r, schema.NodeID(term.resource), before, true)(yield)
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

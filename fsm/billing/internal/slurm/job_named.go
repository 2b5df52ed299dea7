package slurm

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// This file finds the runs of the jobs that a refund or a move names by id. A run is one execution of a job, and has
// one usage record. Slurm reuses job ids, so an id that matches unrelated jobs is refused. Large corrections are made
// in steps, one for each call.

// requeueGap is the longest time between the end of a run and the submission of the same job's next run. A longer gap
// is taken to mean that Slurm has reused the id for another job.
const requeueGap = calendar.Day

// An array can have more tasks than a step reads. To notice a reused id before anything changes, each step
// also reads the oldest and the newest runs of each id: sampledRuns for all ids, but minSampledRuns for each.
const (
	sampledRuns    = 500
	minSampledRuns = 10
)

// namedJobs are the jobs that a correction names by their ids.
type namedJobs struct {
	*selector
	resource *tree.Node
	// unindexed has the jobs' records from before format 4, which the index of job ids lacks, newest first. truncated
	// is set if there were too many old records to search them all.
	unindexed []bill.Record
	truncated bool
}

func findNamedJobs(s *selector) *namedJobs {
	n := &namedJobs{selector: s, resource: s.resources[0]}
	n.searchUnindexed(meter.CountedIndexes)
	n.searchUnindexed(meter.VoidedIndexes)
	// A full run id can still be looked up directly.
	if n.truncated {
		for _, run := range s.jobs {
			key := meter.SeenKeyOf(n.resource.NodeID, s.source, run)
			if r, ok := bill.RecordsSeen.Find(s.r, key); ok {
				n.unindexed = append(n.unindexed, r)
			}
			n.unindexed = slices.AppendSeq(n.unindexed, meter.VoidedByContent.WithPrefix(s.r, key))
		}
	}
	n.unindexed = slices.DeleteFunc(n.unindexed, func(r bill.Record) bool { return !s.matches(&r) })
	slices.SortFunc(n.unindexed, func(a, b bill.Record) int { return b.Key.Compare(a.Key) })
	return n
}

func (n *namedJobs) searchUnindexed(indexes meter.RecordIndexes) {
	read := 0
	for r := range unindexedStream(n.r, indexes, n.resource.NodeID)(bill.RecordKey{End: schema.MaxTime}) {
		read++
		if read > schema.MaxReadPerPage/2 {
			n.truncated = true
			return
		}
		if !r.Slurm.Indexed {
			n.unindexed = append(n.unindexed, r)
		}
	}
}

func (n *namedJobs) streams() []recordStream {
	streams := []recordStream{func(before bill.RecordKey) iter.Seq[bill.Record] {
		isNotBefore := func(r bill.Record) bool { return r.Key.Compare(before) >= 0 }
		return slices.Values(slices.DeleteFunc(slices.Clone(n.unindexed), isNotBefore))
	}}
	for _, job := range n.jobs {
		streams = append(streams, n.jobStreams(meter.CountedIndexes, n.resource.NodeID, job)...)
		streams = append(streams, n.jobStreams(meter.VoidedIndexes, n.resource.NodeID, job)...)
	}
	return streams
}

// check returns an error if an id matches no job, or several jobs. step and next are the results of readStep.
func (n *namedJobs) check(req correctionRequest, step []bill.Record, next string) error {
	byID := make(map[string][]bill.Record)
	for _, r := range slices.Concat(step, n.unindexed) {
		for _, id := range n.idsOf(&r) {
			if n.hasID(id) {
				byID[id] = append(byID[id], r)
			}
		}
	}
	isFirst := req.GetNextStep() == ""
	for _, id := range n.jobs {
		runs, complete := byID[id], true
		if !isFirst && len(runs) == 0 {
			continue
		}
		// A correction in several steps sees only some runs in each, so also check a sample of the others.
		if !isFirst || next != "" {
			runs, complete = n.appendSample(runs, id)
		}
		if len(runs) == 0 && complete {
			return n.notFound(req, id)
		}
		if err := n.checkOneJob(id, runs); err != nil {
			return err
		}
	}
	return nil
}

// appendSample adds the oldest and the newest selected runs of an id, and reports whether these are all.
func (n *namedJobs) appendSample(runs []bill.Record, id string) (_ []bill.Record, complete bool) {
	limit := max(sampledRuns/len(n.jobs), minSampledRuns)
	readAll := func(records iter.Seq[bill.Record]) bool {
		read := 0
		for r := range records {
			read++
			if read > limit {
				return false
			}
			if slices.Contains(n.idsOf(&r), id) && n.matches(&r) {
				runs = append(runs, r)
			}
		}
		return true
	}
	complete = true
	for _, term := range n.termsOf(n.resource.NodeID, id) {
		for _, indexes := range []meter.RecordIndexes{meter.CountedIndexes, meter.VoidedIndexes} {
			if !readAll(indexes.BySlurmTerm.Scan(n.r, term, bill.RecordKey{End: n.from}, false)) {
				readAll(indexes.BySlurmTerm.Scan(n.r, term, nil, true))
				complete = false
			}
		}
	}
	return runs, complete
}

func (n *namedJobs) notFound(req filters, id string) error {
	advice := "it has not ended, was not charged, or its record is no longer kept"
	switch {
	case strings.ContainsAny(id, "[,"):
		advice = "name the whole array, or each of its tasks"
	case strings.ContainsAny(id, "_+"):
		advice += ". A task that was reported without sacct's JobID is known only by its JobIDRaw"
	case n.truncated:
		advice += ". For a job from before the upgrade to format 4, name its cluster and its run, which acquired slurm jobs lists"
	case !n.wholeArrays:
		advice += ". If it is an array, add --whole-arrays"
	}
	return fault.NotFound.New("%s has no record of the Slurm job %s%s: %s", n.resource.Path, fault.Quote(id), describeFilters(req), advice).With("id", id)
}

// checkOneJob refuses runs that belong to different jobs with the same id. The runs of one job have one
// cluster and one user, and each was submitted with the first, or soon after another had ended.
func (n *namedJobs) checkOneJob(id string, runs []bill.Record) error {
	if len(runs) < 2 {
		return nil
	}
	submitted := func(r *bill.Record) int64 { return cmp.Or(submitTime(r), r.Start) }
	slices.SortFunc(runs, func(a, b bill.Record) int {
		return cmp.Or(cmp.Compare(submitted(&a), submitted(&b)), a.Key.Compare(b.Key))
	})
	last := &runs[0]
	for i := range runs {
		r := &runs[i]
		if r.Source != last.Source {
			return fault.Conflict.New("the clusters %s and %s both have a job %s: name the cluster",
				strings.TrimPrefix(last.Source, meter.SlurmSourcePrefix), strings.TrimPrefix(r.Source, meter.SlurmSourcePrefix), id).With("id", id)
		}
		sameUser := strings.EqualFold(n.seriesOf(r).Consumer, n.seriesOf(last).Consumer)
		if r.ID != last.ID && (!sameUser || submitted(r) > last.Key.End+requeueGap) {
			return fault.Conflict.New("Slurm has used the id %s for several jobs: add a user or a period, or name a run, such as %s, which ended on %s, or %s, which ended on %s",
				id, last.ID, calendar.Format(last.Key.End)[:10], r.ID, calendar.Format(r.Key.End)[:10]).With("id", id)
		}
		if r.Key.End > last.Key.End {
			last = r
		}
	}
	return nil
}

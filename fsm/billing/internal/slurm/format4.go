package slurm

import (
	"cmp"
	"slices"
	"strings"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// findRunsFormat4 returns one record for each run of the jobs: the counted one, or else a voided one.
func findRunsFormat4(tx *command.Tx, resourcePath, cluster string, jobs []string) (runs []bill.Record, err error) {
	resourcePath, _ = namedOrOnlySlurmResource(tx, resourcePath)
	resource, err := schema.FindResource(tx, resourcePath)
	if err != nil {
		return nil, err
	}
	search := &runSearchFormat4{tx: tx, resource: resource}
	if cluster != "" {
		search.source = meter.SlurmSourcePrefix + strings.ToLower(cluster)
	}
	search.readUnindexed()
	met := make(map[bill.SeenKey]bool)
	for _, job := range jobs {
		found, err := search.runsOf(job)
		if err != nil {
			return nil, err
		}
		for _, r := range found {
			if !met[r.Seen] {
				met[r.Seen], runs = true, append(runs, r)
			}
		}
	}
	return runs, nil
}

// runSearchFormat4 finds the runs of jobs on a resource.
type runSearchFormat4 struct {
	tx       *command.Tx
	resource *tree.Node
	// source is empty if no cluster is named.
	source string
	// unindexed has the newest records from before format 4 by job id, and truncated says that there are more.
	unindexed map[string][]bill.Record
	truncated bool
}

func (s *runSearchFormat4) readUnindexed() {
	s.unindexed = make(map[string][]bill.Record)
	border := bill.RecordKey{End: slurmIndexedFrom(s.tx, s.resource.NodeID)}
	for _, indexes := range []meter.RecordIndexes{meter.CountedIndexes, meter.VoidedIndexes} {
		looked := 0
		for r := range indexes.ByResource.Scan(s.tx, schema.NodeID(s.resource.NodeID), border, true) {
			looked++
			if looked > schema.MaxReadPerPage/2 {
				s.truncated = true
				break
			}
			if job := meter.SlurmJobOf(r.ID); meter.IsSlurmSource(r.Source) && !r.Slurm.Indexed {
				s.unindexed[job] = append(s.unindexed[job], r)
			}
		}
	}
}

// runsOf returns the runs that a job id or the id of a run names. Counted records come first.
func (s *runSearchFormat4) runsOf(name string) ([]bill.Record, error) {
	job := meter.SlurmJobOf(name)
	runs := slices.Clone(s.unindexed[job])
	for _, indexes := range []meter.RecordIndexes{meter.CountedIndexes, meter.VoidedIndexes} {
		runs = slices.AppendSeq(runs, indexes.BySlurmTerm.Scan(s.tx, meter.SlurmTerm{Resource: s.resource.NodeID, IsUser: false, Name: job}, nil, false))
	}
	if key := meter.SeenKeyOf(s.resource.NodeID, s.source, name); s.truncated && name != job {
		if r, ok := bill.RecordsSeen.Find(s.tx, key); ok {
			runs = append(runs, r)
		}
		runs = slices.AppendSeq(runs, meter.VoidedByContent.WithPrefix(s.tx, key))
	}
	runs = slices.DeleteFunc(runs, func(r bill.Record) bool {
		return r.Paid || s.source != "" && r.Source != s.source || name != job && r.ID != name
	})
	if len(runs) == 0 {
		return nil, s.notFound(name)
	}
	slices.SortStableFunc(runs, func(a, b bill.Record) int { return a.Key.Compare(b.Key) })
	if err := checkOneJobFormat4(name, runs); err != nil {
		return nil, err
	}
	slices.SortStableFunc(runs, func(a, b bill.Record) int { return schema.CompareBool(a.Void.When != 0, b.Void.When != 0) })
	return runs, nil
}

func (s *runSearchFormat4) notFound(name string) error {
	advice := "it has not ended, was not charged, or its record is no longer kept"
	switch {
	case strings.ContainsAny(name, "_+"):
		advice = "each task of an array has an id of its own, which sacct shows as JobIDRaw"
	case s.truncated:
		advice += ". For a job from before the upgrade to format 4, name its cluster and its run, which acquired slurm jobs lists"
	}
	return fault.NotFound.New("%s has no record of the Slurm job %s: %s", s.resource.Path, fault.Quote(name), advice).With("id", name)
}

// checkOneJobFormat4 refuses runs, in the order of their ends, that belong to different jobs with the same id.
func checkOneJobFormat4(name string, runs []bill.Record) error {
	for i := 1; i < len(runs); i++ {
		earlier, later := &runs[i-1], &runs[i]
		if earlier.Source != later.Source {
			return fault.Conflict.New("the clusters %s and %s both have a job %s: name the cluster",
				strings.TrimPrefix(earlier.Source, meter.SlurmSourcePrefix), strings.TrimPrefix(later.Source, meter.SlurmSourcePrefix), name).With("id", name)
		}
		if earlier.ID != later.ID && cmp.Or(submitTime(later), later.Start) > earlier.Key.End+requeueGap {
			return fault.Conflict.New("Slurm has used the id %s for several jobs: name a run instead, such as %s, which ended on %s, or %s, which ended on %s",
				name, earlier.ID, calendar.Format(earlier.Key.End)[:10], later.ID, calendar.Format(later.Key.End)[:10]).With("id", name)
		}
	}
	return nil
}

func slurmIndexedFrom(r kv.Reader, resource uint64) int64 {
	if s, ok := meter.SlurmResources.Get(r, schema.NodeID(resource)); ok {
		return s.IndexedFrom
	}
	return schema.MaxTime
}

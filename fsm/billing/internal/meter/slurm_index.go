package meter

import (
	"cmp"
	"strings"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
)

// The record of a Slurm job has the source slurm/CLUSTER and the id JOBID-SUBMITTIME. From format 4,
// such records are indexed by user and by job id. Older ones are found by reading their resource's records.
//
// A run is one such record, and a term is a key of the index. A group (see SlurmGroup) is a term for filtered lists.

// SlurmSelectorFormat indexes runs by task, array, group and start, and lets corrections select them by filters.
const SlurmSelectorFormat = 5

// SlurmSourcePrefix precedes the cluster's name in the source of a Slurm job's record.
const SlurmSourcePrefix = "slurm/"

// IsSlurmSource reports whether records with this source are Slurm jobs.
func IsSlurmSource(source string) bool { return strings.HasPrefix(source, SlurmSourcePrefix) }

// SlurmJobOf returns the job id in the id of a run.
func SlurmJobOf(run string) string {
	job, _, _ := strings.Cut(run, "-")
	return job
}

// SlurmTerm is a user, or else a job, on a resource.
type SlurmTerm struct {
	Resource uint64
	IsUser   bool
	Name     string
}

// AppendKey implements kv.Key.
func (t SlurmTerm) AppendKey(b []byte) []byte {
	return kv.StringKey(t.Name).AppendKey(kv.AppendBool(kv.AppendUint64Key(b, t.Resource), t.IsUser))
}

// UserTerm finds a user's runs that have no group. It ignores the letter case, as Unix names do.
func UserTerm(resource uint64, user string) SlurmTerm {
	return SlurmTerm{Resource: resource, IsUser: true, Name: strings.ToLower(user)}
}

// JobTerm finds the runs of a job or a task.
func JobTerm(resource uint64, job string) SlurmTerm { return SlurmTerm{resource, false, job} }

// ArrayTerm finds the runs of all tasks of an array. It differs from the JobTerm of the task that has
// the array's id as its raw id, so that task is found without reading the others.
func ArrayTerm(resource uint64, array string) SlurmTerm { return JobTerm(resource, array+"_") }

func slurmTerms(r bill.Record, add func(SlurmTerm)) {
	if !r.Slurm.Indexed {
		return
	}
	resource, job := r.Seen.Resource, SlurmJobOf(r.ID)
	if r.Slurm.Grouped {
		addGroupTerms(&r, add)
		addStartTerm(&r, add)
	} else {
		add(UserTerm(resource, r.Slurm.User))
	}
	add(JobTerm(resource, job))
	if r.Slurm.Task != "" {
		add(ArrayTerm(resource, SlurmArrayOf(r.Slurm.Task)))
		if r.Slurm.Task != job {
			add(JobTerm(resource, r.Slurm.Task))
		}
	}
}

// SlurmResource is a resource that has indexed records.
type SlurmResource struct {
	resource tree.Ref
	// IndexedFrom is a time such that all Slurm records that end at or after it are indexed.
	IndexedFrom int64
	// GroupedFrom is the same for their groups, or 0 if no record has one yet.
	GroupedFrom int64
}

func (s *SlurmResource) fields(f kv.Fields) kv.Fields {
	f = f.With(s.resource.Fields).Int(&s.IndexedFrom)
	if f.End(s.GroupedFrom == 0) {
		return f
	}
	return f.Int(&s.GroupedFrom)
}

var (
	recordsBySlurmTerm = kv.NewIndex(&schema.Tables, bill.Records, "usage/record_by_slurm_term", slurmTerms)
	voidedBySlurmTerm  = kv.NewIndex(&schema.Tables, voided, "usage/voided_by_slurm_term", slurmTerms)

	// SlurmResources has the resources with indexed Slurm jobs.
	SlurmResources = kv.NewTable(&schema.Tables, "usage/slurm_resource", (*SlurmResource).fields,
		func(s SlurmResource) schema.NodeID { return schema.NodeID(s.resource.NodeID) }, 0)
)

// RecordIndexes are the indexes of the counted records, or those of the voided ones.
type RecordIndexes struct {
	ByResource, ByProject *kv.Index[schema.NodeID, bill.Record]
	BySlurmTerm           *kv.Index[SlurmTerm, bill.Record]
}

var (
	// CountedIndexes find the records that count.
	CountedIndexes = RecordIndexes{bill.RecordsByResource, bill.RecordsByProject, recordsBySlurmTerm}
	// VoidedIndexes find the records that were voided.
	VoidedIndexes = RecordIndexes{voidedByResource, voidedByProject, voidedBySlurmTerm}
)

// CompleteFrom returns the times from which on all runs of a resource are indexed, and have a group.
func (indexes RecordIndexes) CompleteFrom(r kv.Reader, resource uint64) (indexed, grouped int64) {
	if indexes == CountedIndexes && isBackfilled(r) {
		return 0, 0
	}
	row, found := SlurmResources.Get(r, schema.NodeID(resource))
	if !found {
		return schema.MaxTime, schema.MaxTime
	}
	return row.IndexedFrom, cmp.Or(row.GroupedFrom, schema.MaxTime)
}

// markSlurmRun has the record indexed if it is that of a Slurm job. Call it before the record is stored.
func (batch *Batch) markSlurmRun(s *bill.Series, r *bill.Record) {
	if batch.tx.Format < 4 || !IsSlurmSource(r.Source) {
		return
	}
	r.Slurm.Indexed, r.Slurm.User = true, s.Consumer
	if batch.tx.Format >= SlurmSelectorFormat {
		r.Slurm.Grouped, r.Slurm.Partition = true, s.Instance
	}
	if batch.slurmResource == s.Resource {
		return
	}
	batch.slurmResource = s.Resource
	if SlurmResources.Ref(batch.tx, schema.NodeID(s.Resource)) == nil {
		resource := tree.Ref{Path: s.ResourcePath, NodeID: s.Resource}
		SlurmResources.Insert(batch.tx.Tx, SlurmResource{resource: resource, IndexedFrom: timeAfterAllRecords(batch.tx, s.Resource)})
	}
	if batch.tx.Format >= SlurmSelectorFormat {
		startGrouping(batch.tx, s.Resource)
	}
}

func startGrouping(tx *command.Tx, resource uint64) {
	row, _ := SlurmResources.Get(tx, schema.NodeID(resource))
	if row.GroupedFrom == 0 {
		row.GroupedFrom = max(timeAfterAllRecords(tx, resource), 1)
		SlurmResources.Put(tx.Tx, row)
	}
}

// timeAfterAllRecords returns the first time after the ends of a resource's records, or 0 if it has none.
func timeAfterAllRecords(r kv.Reader, resource uint64) int64 {
	return max(timeAfterNewest(r, CountedIndexes, resource), timeAfterNewest(r, VoidedIndexes, resource))
}

func timeAfterNewest(r kv.Reader, indexes RecordIndexes, resource uint64) int64 {
	for newest := range indexes.ByResource.Scan(r, schema.NodeID(resource), nil, true) {
		return newest.Key.End + 1
	}
	return 0
}

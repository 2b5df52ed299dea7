package meter

import (
	"strings"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/schema"
)

// The record of a Slurm job has the source slurm/CLUSTER and the id JOBID-SUBMITTIME. From format 4,
// such records are indexed by user and by job id. Older ones are found by reading their resource's records.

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

// UserTerm ignores the letter case, as Unix names do.
func UserTerm(resource uint64, user string) SlurmTerm {
	return SlurmTerm{resource, true, strings.ToLower(user)}
}

func slurmTerms(r bill.Record, add func(SlurmTerm)) {
	if r.Slurm.Indexed {
		add(UserTerm(r.Seen.Resource, r.Slurm.User))
		add(SlurmTerm{r.Seen.Resource, false, SlurmJobOf(r.ID)})
	}
}

// SlurmResource is a resource that has indexed records.
type SlurmResource struct {
	resource tree.Ref
	// IndexedFrom is a time from which on the records of all Slurm jobs are indexed, by their end.
	IndexedFrom int64
}

func (s *SlurmResource) fields(f kv.Fields) kv.Fields {
	return f.With(s.resource.Fields).Int(&s.IndexedFrom)
}

var (
	recordsBySlurmTerm = kv.NewIndex(&schema.Tables, bill.Records, "usage/record_by_slurm_term", slurmTerms)
	voidedBySlurmTerm  = kv.NewIndex(&schema.Tables, voided, "usage/voided_by_slurm_term", slurmTerms)

	// SlurmResources has the resources with indexed Slurm jobs.
	SlurmResources = kv.NewTable(&schema.Tables, "usage/slurm_resource", (*SlurmResource).fields,
		func(s SlurmResource) schema.NodeID { return schema.NodeID(s.resource.Born) }, 0)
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

// markSlurmRun has the record indexed if it is that of a Slurm job. Call it before the record is stored.
func (batch *Batch) markSlurmRun(s *bill.Series, r *bill.Record) {
	if batch.tx.Format < 4 || !IsSlurmSource(r.Source) {
		return
	}
	r.Slurm.Indexed, r.Slurm.User = true, s.Consumer
	if batch.slurmResource == s.Resource {
		return
	}
	batch.slurmResource = s.Resource
	if SlurmResources.Ref(batch.tx, schema.NodeID(s.Resource)) == nil {
		addSlurmResource(batch.tx, tree.Ref{Path: s.ResourcePath, Born: s.Resource})
	}
}

func addSlurmResource(tx *command.Tx, resource tree.Ref) {
	added := SlurmResource{resource: resource}
	for _, indexes := range []RecordIndexes{CountedIndexes, VoidedIndexes} {
		for newest := range indexes.ByResource.Scan(tx, schema.NodeID(resource.Born), nil, true) {
			added.IndexedFrom = max(added.IndexedFrom, newest.Key.End+1)
			break
		}
	}
	SlurmResources.Insert(tx.Tx, added)
}

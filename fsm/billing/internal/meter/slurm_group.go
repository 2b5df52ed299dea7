package meter

import (
	"iter"
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/core/kv"
)

// This file indexes the records of Slurm jobs (runs) for filtered lists. A term is a key of that index.

// SlurmGroup is the set of runs with the same partition, project and cluster, either of one user or of all users. Apart
// from their times, either all runs of a group match a filter or none does. A list can therefore merge the matching
// groups, and need not read any other run.
type SlurmGroup struct {
	Term    SlurmTerm
	Project uint64
	Source  string
}

// groupSeparator joins the user, partition, project and cluster in the name of a term. No label can contain it.
const groupSeparator = "\x01"

// projectBase is the radix in which a term spells the project's id. A large radix keeps the terms short.
const projectBase = 32

func addGroupTerms(r *bill.Record, add func(SlurmTerm)) {
	partitions := []string{r.Slurm.Partition}
	if strings.Contains(r.Slurm.Partition, ",") { // the job ended while it waited in several
		partitions = slices.Compact(slices.Sorted(strings.SplitSeq(r.Slurm.Partition, ",")))
	}
	user := strings.ToLower(r.Slurm.User)
	project := strconv.FormatUint(r.Project, projectBase)
	cluster := strings.TrimPrefix(r.Source, SlurmSourcePrefix)
	for _, partition := range partitions {
		name := user + groupSeparator + partition + groupSeparator + project + groupSeparator + cluster
		add(SlurmTerm{Resource: r.Seen.Resource, IsUser: true, Name: name})
		if user != "" {
			add(SlurmTerm{Resource: r.Seen.Resource, IsUser: true, Name: name[len(user):]})
		}
	}
}

// termPrefix is the key of all terms whose names begin with its own.
type termPrefix SlurmTerm

// AppendKey implements kv.Key.
func (p termPrefix) AppendKey(b []byte) []byte {
	b = SlurmTerm(p).AppendKey(b)
	return b[:len(b)-1] // without the zero that ends a name
}

// SlurmGroups returns the groups of a user in a partition. Either may be empty, for all.
func (indexes RecordIndexes) SlurmGroups(r kv.Reader, resource uint64, user, partition string) iter.Seq[SlurmGroup] {
	prefix := termPrefix{Resource: resource, IsUser: true, Name: strings.ToLower(user) + groupSeparator}
	if partition != "" {
		prefix.Name += partition + groupSeparator
	}
	return func(yield func(SlurmGroup) bool) {
		for rest := range indexes.BySlurmTerm.TextsAfter(r, prefix) {
			term := SlurmTerm{Resource: resource, IsUser: true, Name: prefix.Name + rest}
			parts := strings.Split(term.Name, groupSeparator)
			project, _ := strconv.ParseUint(parts[2], projectBase, 64)
			if !yield(SlurmGroup{Term: term, Project: project, Source: SlurmSourcePrefix + parts[3]}) {
				return
			}
		}
	}
}

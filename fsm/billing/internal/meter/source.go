package meter

import (
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// A record is looked up by its source (the name of its sender) and its id. This file lists the sources of each resource,
// so that a record can be found by its id alone, with one lookup for each source.

const (
	// sourcesFormat is the first format that lists the sources.
	sourcesFormat = 5
	// maxSources is how many are listed. The records of a resource with more have to be searched.
	maxSources = 16
)

// resourceSources has the sources of a resource's records.
type resourceSources struct {
	resource uint64
	// sources has more than maxSources if it is incomplete.
	sources []string
	// Voided records that end before voidedFrom may have other sources.
	voidedFrom int64
}

func (s *resourceSources) fields(f kv.Fields) kv.Fields {
	f = f.Uint(&s.resource).Int(&s.voidedFrom)
	return kv.List(f, &s.sources, maxSources+1, func(source *string, f kv.Fields) kv.Fields { return f.Text(source) })
}

var allSources = kv.NewTable(&schema.Tables, "usage/sources", (*resourceSources).fields,
	func(s resourceSources) schema.NodeID { return schema.NodeID(s.resource) }, kv.Resident)

// noteSource must be called before a record is stored as counted or as voided.
func noteSource(tx *command.Tx, r *bill.Record) {
	if tx.Format < sourcesFormat {
		return
	}
	resource := schema.NodeID(r.Seen.Resource)
	row, found := allSources.Get(tx, resource)
	if len(row.sources) > maxSources || slices.Contains(row.sources, r.Source) {
		return
	}
	changed := resourceSources{r.Seen.Resource, append(slices.Clone(row.sources), r.Source), row.voidedFrom}
	if !found {
		changed.voidedFrom = timeAfterNewest(tx, VoidedIndexes, r.Seen.Resource)
	}
	allSources.Put(tx.Tx, changed)
}

// sourcesOf returns the sources that a record may have: the named one, or else all of the resource. It
// reports false if these are unknown.
func sourcesOf(r kv.Reader, resource uint64, named string) (_ resourceSources, known bool) {
	if named != "" {
		return resourceSources{resource: resource, sources: []string{named}}, true
	}
	row, found := allSources.Get(r, schema.NodeID(resource))
	return row, found && len(row.sources) <= maxSources && isBackfilled(r)
}

// voidedWithID returns the voided records of all sources that have an id.
func (s *resourceSources) voidedWithID(r kv.Reader, id string) (found []bill.Record) {
	for _, source := range s.sources {
		found = slices.AppendSeq(found, VoidedByContent.WithPrefix(r, SeenKeyOf(s.resource, source, id)))
	}
	return found
}

// countedWithID returns the counted records of all sources that have an id.
func (s *resourceSources) countedWithID(r kv.Reader, id string) (found []bill.Record) {
	for _, source := range s.sources {
		record, ok := bill.RecordsSeen.Find(r, SeenKeyOf(s.resource, source, id))
		if ok {
			found = append(found, record)
		}
	}
	return found
}

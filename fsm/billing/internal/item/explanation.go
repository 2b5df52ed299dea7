package item

import (
	"slices"
	"strings"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// Explanation says why a bill was corrected. It is stored with the bill until the next settlement, which copies it to
// its postings (the rows of the monthly file for the finance office).
type Explanation struct {
	Reason string
	// IDs are those of the corrected jobs or records.
	IDs []string
	// Charges is true if the correction can make accounts pay. If it is false, only refunds show the reason, because any
	// payment in the same settlement is for other usage.
	Charges bool
}

const (
	// maxLateIDs limits the ids of late records that an item lists. maxReasons limits the combined length, in bytes, of
	// the reasons for all corrections between two settlements.
	maxLateIDs = 100
	maxReasons = 1024
	// maxImportedIDs is how many imported records a bill names for each set of funds.
	maxImportedIDs = 100
	// andOthers ends a list that has reached its limit.
	andOthers = "and others"

	// ReasonLate explains a record that arrived after its month had closed.
	ReasonLate = "usage was reported late"
	// ReasonDebt explains a payment that was made by hand, or after its month had closed.
	ReasonDebt     = "a debt was paid"
	reasonReduced  = "the charge was reduced"
	reasonImported = "usage was imported"
	reasonRemoved  = "the project was removed"
)

// DescribeCredit returns the reason of a credit's waiver as statements show it. The stored text is frozen.
func DescribeCredit(reason string) string {
	if reason == reasonReduced {
		return "a credit lapsed, because its charge was reduced"
	}
	return reason
}

func (e *Explanation) fields(f kv.Fields) kv.Fields {
	return idFields(&e.IDs, f.Text(&e.Reason).Bool(&e.Charges))
}

func idFields(ids *[]string, f kv.Fields) kv.Fields { return f.Texts(ids, schema.MaxStored) }

// Explain adds to the explanation of the next settlement.
func (b *Bill) Explain(more Explanation) { b.explanation = b.explanation.merge(more) }

// Explain is [Bill.Explain] for a bill that is not loaded, and also lists the corrected records. If there are several,
// each item stores the ids of its own records too, so that a posting lists only the records of its account.
func Explain(tx *command.Tx, key schema.BillKey, more Explanation, corrected []bill.Record) {
	header := HeaderOf(tx, key)
	mayGetMore := tx.Format >= bill.OwnMonthFormat && header.IsClosed // late records wait for the next settlement
	areSeveral := len(corrected) > 1 || header.explanation.hasImport() || mayGetMore
	var keys []Key
	ids := make(map[Key][]string)
	for _, r := range corrected {
		more.IDs = append(more.IDs, r.ID)
		k := header.KeyOf(&r)
		if ids[k] == nil && areSeveral {
			keys = append(keys, k)
		}
		ids[k] = append(ids[k], r.ID)
	}
	for _, k := range keys {
		if it, exists := items.Get(tx, k); exists {
			it.recordIDs = addIDs(it.recordIDs, ids[k], schema.MaxRecords)
			items.Put(tx.Tx, it)
		}
	}
	header.explanation = header.explanation.merge(more)
	headers.Put(tx.Tx, header)
}

// ExplainImport makes the items name the records that were imported after the bill's month had closed.
func (b *Bill) ExplainImport(records []bill.Record) {
	b.Explain(Explanation{Reason: reasonImported, Charges: true})
	named := make([]int, len(b.Funds))
	for _, it := range b.Items {
		named[it.Funds] += len(it.recordIDs)
	}
	for _, r := range records {
		it := b.Find(b.KeyOf(&r))
		if it == nil { // it has only gauges
			continue
		}
		id := r.ID
		if named[it.Funds] >= maxImportedIDs {
			id = andOthers
		}
		it.recordIDs = addIDs(it.recordIDs, []string{id}, schema.MaxRecords)
		named[it.Funds]++
	}
}

func (e Explanation) hasImport() bool { return strings.Contains(e.Reason, reasonImported) }

func (e Explanation) merge(more Explanation) Explanation {
	switch {
	case e.Reason == "":
		e.Reason = more.Reason
	case strings.Contains(e.Reason, more.Reason) || strings.HasSuffix(e.Reason, "; "+andOthers):
	case len(e.Reason)+len(more.Reason) > maxReasons:
		e.Reason += "; " + andOthers
	default:
		e.Reason += "; " + more.Reason
	}
	e.IDs = addIDs(e.IDs, more.IDs, schema.MaxRecords)
	e.Charges = e.Charges || more.Charges
	return e
}

// addIDs returns a list with the ids that are new, up to a limit.
func addIDs(ids, more []string, limit int) []string {
	existing := ids
	ids = slices.Clip(ids)
	for _, id := range more {
		switch {
		case len(ids) > limit || slices.Contains(existing, id):
		case len(ids) == limit:
			ids = append(ids, andOthers)
		default:
			ids = append(ids, id)
		}
	}
	return ids
}

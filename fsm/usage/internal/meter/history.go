package meter

import (
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/item"
	"acquired/fsm/usage/internal/posting"
	"acquired/fsm/usage/internal/schema"
)

// An import adds to the statements of a closed month only if the centre has never billed that month. Otherwise
// they have been sent, and the import is a correction. This is decided for all projects together, because they
// share the month's FOCUS export.

// loadedMonth is a closed month into which charged usage was imported.
type loadedMonth struct {
	month int64
	// billedIn is the month itself or, if it had not been billed, the month of its first import. Its
	// statements are final once that has closed.
	billedIn int64
}

func (m *loadedMonth) fields(f kv.Fields) kv.Fields { return f.Int(&m.month, &m.billedIn) }

var loadedMonths = kv.NewTable(&schema.Tables, "usage/loaded_month", (*loadedMonth).fields,
	func(m loadedMonth) schema.NodeID { return schema.NodeID(m.month) }, kv.Resident)

// isHistory reports whether a month was first billed by an import, after it had closed.
func isHistory(r kv.Reader, month int64) bool {
	loaded, _ := loadedMonths.Get(r, schema.NodeID(month))
	return loaded.billedIn > month
}

// maxSearches bounds the postings that are read of a file, and the searches for bills in one call.
const maxSearches = 5000

// BilledMonths finds out for one call which closed months have been billed. Its zero value is ready to use.
type BilledMonths struct {
	known    map[int64]bool
	searches int
}

// load returns the month in which a closed month is billed, and stores that before its first import.
func (b *BilledMonths) load(tx *command.Tx, month int64) (billedIn int64) {
	if loaded, ok := loadedMonths.Get(tx, schema.NodeID(month)); ok {
		return loaded.billedIn
	}
	billedIn = month
	if !b.has(tx, month) {
		billedIn, _ = calendar.Month(tx.Time)
	}
	loadedMonths.Put(tx.Tx, loadedMonth{month, billedIn})
	return billedIn
}

// WasLoadedAfter reports whether a month is history that was loaded after a later month had been billed.
// The balances of that later month then leave it out.
func (b *BilledMonths) WasLoadedAfter(r kv.Reader, month, later int64) bool {
	history, _ := loadedMonths.Get(r, schema.NodeID(month))
	if history.billedIn <= later {
		return false
	}
	if loaded, ok := loadedMonths.Get(r, schema.NodeID(later)); ok {
		return loaded.billedIn < history.billedIn
	}
	return b.has(r, later)
}

func (b *BilledMonths) has(r kv.Reader, month int64) bool {
	if b.known == nil {
		b.known = make(map[int64]bool)
	}
	billed, ok := b.known[month]
	if !ok {
		billed = hasOwnPostings(r, month) || b.hasChargedBill(r, month)
		b.known[month] = billed
	}
	return billed
}

// hasOwnPostings reports whether a month's file has more than the payments for history.
func hasOwnPostings(r kv.Reader, month int64) bool {
	read := 0
	for p := range posting.InFile(r, month, posting.Key{}) {
		if !isHistory(r, p.UsageMonth) {
			return true
		}
		read++
		if read == maxSearches {
			break
		}
	}
	return false
}

// hasChargedBill skips from each project's bills of the month to those of the next project.
func (b *BilledMonths) hasChargedBill(r kv.Reader, month int64) bool {
	project := uint64(0)
	for more := true; more && b.searches < maxSearches; b.searches++ {
		more = false
		for row := range bill.Table.From(r, schema.FirstBillKey(project, month)) {
			if row.Key.Month == month && wasChargedAtClosing(r, row.Key) {
				return true
			}
			project, more = row.Key.Project, row.Key.Month != month
			if row.Key.Month > month {
				project++
			}
			if more {
				break
			}
		}
	}
	return false
}

func wasChargedAtClosing(r kv.Reader, key schema.BillKey) bool {
	h := item.HeaderOf(r, key)
	if !h.IsClosed {
		return h.WasCharged()
	}
	return slices.ContainsFunc(h.ClosedCharges, func(c bill.Charge) bool { return !c.Uncharged && c.Amount.Sign() != 0 })
}

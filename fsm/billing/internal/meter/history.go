package meter

import (
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/format4"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// This file decides how a charged import treats a closed month. If the month was never billed, the import reopens it for
// a day, and the month is called "history". Otherwise its statements have been sent, and the import is a correction. The
// decision applies to all projects, because they share the month's FOCUS export. It only changes where the usage is
// shown: the same accounts pay either way.

// loadingTime lets a month be imported in several calls and files.
const loadingTime = calendar.Day

// loadedMonth is a closed month that an import has reopened.
type loadedMonth struct {
	month int64
	// at is the time of that import, and firstOpen the first open month then.
	at, firstOpen int64
}

func (m *loadedMonth) fields(f kv.Fields) kv.Fields { return f.Int(&m.month, &m.at, &m.firstOpen) }

var loadedMonths = kv.NewTable(&schema.Tables, "usage/loaded_month", (*loadedMonth).fields,
	func(m loadedMonth) schema.NodeID { return schema.NodeID(m.month) }, kv.Resident)

// isLoading reports whether the month still accepts imports. That ends after loadingTime, or as soon as another month
// closes, because the balance of that month includes this one.
func (m *loadedMonth) isLoading(r kv.Reader, now int64) bool {
	return now < m.at+loadingTime && m.firstOpen == schema.FirstOpenMonth(r, now)
}

// IsLoading reports whether imports can still add to the statements of a closed month from first to last.
func IsLoading(v *command.ReadView, first, last int64) bool {
	for loaded := range loadedMonths.Between(v, schema.NodeID(first), schema.NodeID(last+1)) {
		if loaded.isLoading(v, v.Time) {
			return true
		}
	}
	return false
}

// isHistory reports whether a month was first billed by an import, after it had closed.
func isHistory(r kv.Reader, month int64) bool {
	return loadedMonths.Ref(r, schema.NodeID(month)) != nil
}

// BilledMonths finds out for one call which closed months have been billed. Its zero value is ready to use.
type BilledMonths struct {
	known map[int64]bool
}

// tryReopen reopens a closed month unless it has been billed, and reports whether it is open for imports.
func (b *BilledMonths) tryReopen(tx *command.Tx, month int64) bool {
	if loaded, ok := loadedMonths.Get(tx, schema.NodeID(month)); ok && loaded.isLoading(tx, tx.Time) {
		return true
	}
	if b.wasBilled(tx, month) {
		return false
	}
	loadedMonths.Put(tx.Tx, loadedMonth{month, tx.Time, schema.FirstOpenMonth(tx, tx.Time)})
	return true
}

// WasLoadedAfter reports whether a month is history that was loaded after a later month had been billed.
// The balances of that later month then leave it out.
func (b *BilledMonths) WasLoadedAfter(r kv.Reader, month, later int64) bool {
	history, _ := loadedMonths.Get(r, schema.NodeID(month))
	if history.firstOpen <= later {
		return false
	}
	// If both months are history, the later month must have stopped loading before the other was reopened.
	if loaded, ok := loadedMonths.Get(r, schema.NodeID(later)); ok {
		return loaded.firstOpen < history.firstOpen || loaded.at+loadingTime <= history.at
	}
	return b.wasBilled(r, later)
}

func (b *BilledMonths) wasBilled(r kv.Reader, month int64) bool {
	if b.known == nil {
		b.known = make(map[int64]bool)
	}
	billed, ok := b.known[month]
	if !ok {
		billed = hasOwnPostings(r, month) || hasSentBill(r, month)
		b.known[month] = billed
	}
	return billed
}

// maxPostingsRead bounds the search in a file that is full of payments for earlier months.
const maxPostingsRead = 5000

// hasOwnPostings reports whether a month's file has postings for that month. Jobs and claims have no bills.
func hasOwnPostings(r kv.Reader, month int64) bool {
	read := 0
	for p := range posting.InFile(r, month, posting.Key{}) {
		if p.UsageMonth == month {
			return true
		}
		read++
		if read == maxPostingsRead {
			break
		}
	}
	return false
}

// hasSentBill reports whether any project has a sent bill for the month. Bills are ordered by project and then month, so
// it seeks to that month in each project.
func hasSentBill(r kv.Reader, month int64) bool {
	project := uint64(0)
	for more := true; more; {
		more = false
		for row := range bill.Table.From(r, schema.FirstBillKey(project, month)) {
			if row.Key.Month == month && wasSent(r, row.Key) {
				return true
			}
			project = row.Key.Project
			more = row.Key.Month != month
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

// wasSent reports whether a closed bill has charges, or corrects a month that was billed in time. Corrections
// of history do not count, because a centre that imports each month after its end has yet to send them.
func wasSent(r kv.Reader, key schema.BillKey) bool {
	for c := range bill.CorrectionsBilledOn(r, key) {
		if !isHistory(r, c.Key.Corrected.Month) && wasChargedAtClosing(r, c.Key.Corrected) {
			return true
		}
	}
	return wasChargedAtClosing(r, key)
}

func wasChargedAtClosing(r kv.Reader, key schema.BillKey) bool {
	header := item.HeaderOf(r, key)
	if !header.IsClosed {
		row, _ := bill.Table.Get(r, key)
		return header.WasCharged() || format4.WasCharged(r, &row)
	}
	return slices.ContainsFunc(header.ClosedCharges, func(c bill.Charge) bool { return !c.Uncharged && c.Amount.Sign() != 0 })
}

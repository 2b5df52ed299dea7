package report

import (
	"slices"
)

type summedRow struct {
	row
	sums
}

// window keeps the rows that may be on the next pages, and drops all others before they are priced.
type window struct {
	rows  map[row]*sums
	order []*summedRow
	// size is the number of rows to keep, or 0 for no limit. It includes one extra row, which shows whether another
	// page follows.
	size int
	// A row can only be on the page if it sorts later than after, and no later than last. Either may be nil.
	after, last *row
	// hasEarlier says that some usage belongs to an earlier page.
	hasEarlier bool
}

// preallocate makes room for some rows in an empty window.
func (w *window) preallocate(rows int) {
	if len(w.rows) == 0 {
		w.rows = make(map[row]*sums, min(rows, w.size))
	}
}

// sumsOf returns the sums of a row, or nil if it cannot be on the page.
func (w *window) sumsOf(r *row) *sums {
	if w.after != nil && r.compare(w.after) <= 0 {
		w.hasEarlier = true
		return nil
	}
	if w.last != nil && r.compare(w.last) > 0 {
		return nil
	}
	sum := w.rows[*r]
	if sum != nil {
		return sum
	}
	added := &summedRow{row: *r}
	w.rows[*r] = &added.sums
	w.order = append(w.order, added)
	// Sort when the window first fills up, which sets last, and again whenever it has grown to twice its size.
	if len(w.order) == w.size || len(w.order) == 2*w.size {
		w.sortAndTrim()
	}
	return &added.sums
}

func (w *window) sortAndTrim() {
	slices.SortFunc(w.order, func(a, b *summedRow) int { return a.compare(&b.row) })
	if w.size == 0 || len(w.order) < w.size {
		return
	}
	for _, r := range w.order[w.size:] {
		delete(w.rows, r.row)
	}
	w.order = slices.Delete(w.order, w.size, len(w.order))
	w.last = &w.order[w.size-1].row
}

func (w *window) sorted() sortedRows {
	w.sortAndTrim()
	return sortedRows{rows: w.order, isCut: w.last != nil}
}

// overlapsMonth is overlaps for all rows of a month.
func (w *window) overlapsMonth(name string) bool {
	const afterAllDays = "~"
	return w.overlaps(rowPrefix{name}, rowPrefix{name, afterAllDays})
}

// rowPrefix is the month, day and project of a row.
type rowPrefix [3]string

// overlaps reports whether the page may have rows with prefixes from first to last.
func (w *window) overlaps(first, last rowPrefix) bool {
	if w.after != nil && slices.Compare(last[:], w.after.values[:len(last)]) < 0 {
		w.hasEarlier = true
		return false
	}
	return w.last == nil || slices.Compare(first[:], w.last.values[:len(first)]) <= 0
}

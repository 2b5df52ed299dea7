package report

import (
	"slices"
)

// window keeps the rows that may be on one page, and drops all others before they are priced.
type window struct {
	rows  map[row]*sums
	order []*row
	// size is one more than the page has, which shows whether another page follows. 0 is no limit.
	size int
	// Only rows behind after, and up to last, can be on the page. Either may be nil.
	after, last *row
	// hasEarlier says that some usage belongs to an earlier page.
	hasEarlier bool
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
	sum = new(sums)
	w.rows[*r] = sum
	w.order = append(w.order, new(*r))
	if len(w.order) == w.size || len(w.order) == 2*w.size {
		w.trim()
	}
	return sum
}

func (w *window) trim() {
	slices.SortFunc(w.order, (*row).compare)
	for _, r := range w.order[w.size:] {
		delete(w.rows, *r)
	}
	w.order = w.order[:w.size]
	w.last = w.order[w.size-1]
}

// rowPrefix is the month, day and project of a row.
type rowPrefix [3]string

// overlaps reports whether the page may have rows with prefixes from first to last.
func (w *window) overlaps(first, last rowPrefix) bool {
	if w.after != nil && slices.Compare(last[:], w.after.of[:len(last)]) < 0 {
		w.hasEarlier = true
		return false
	}
	return w.last == nil || slices.Compare(first[:], w.last.of[:len(first)]) <= 0
}

package journal

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// place is a position in the journal. Index and counter 0 are its beginning.
type place struct {
	index   uint64
	counter uint32
	// known is false if no position has been read.
	known bool
}

// parsePlace parses a cursor. "INDEX.COUNTER" is one entry, "INDEX" includes all entries at that index, and ""
// is the beginning. field names the cursor in errors.
func parsePlace(field, cursor string) (place, error) {
	if cursor == "" {
		return place{known: true}, nil
	}
	first, second, isEntry := strings.Cut(cursor, ".")
	index, err := strconv.ParseUint(first, 10, 64)
	counter := uint64(math.MaxUint32)
	if err == nil && isEntry {
		counter, err = strconv.ParseUint(second, 10, 32)
	}
	if err != nil {
		return place{}, fmt.Errorf("%s: %q is not a valid cursor", field, shortened(cursor))
	}
	return place{index, uint32(counter), true}, nil
}

func (p place) compare(q place) int {
	return cmp.Or(cmp.Compare(p.index, q.index), cmp.Compare(p.counter, q.counter))
}

func (p place) String() string {
	if p.counter == math.MaxUint32 {
		return strconv.FormatUint(p.index, 10)
	}
	return fmt.Sprintf("%d.%d", p.index, p.counter)
}

// trackPosition advances r.reached past a line. It returns an error if a part starts beyond that position,
// which would leave a gap.
func (r *Reader) trackPosition(line *Line) error {
	switch {
	case line.Begins:
		after, err := parsePlace("after", line.After)
		if err != nil {
			return err
		}
		if r.reached.known && after.compare(r.reached) > 0 {
			return fmt.Errorf("after: entries are missing: this export starts after %s, but the previous one ends at %s", after, r.reached)
		}
		r.reach(after)
	case line.Page != "":
		until, err := parsePlace("until", line.Page)
		if err != nil {
			return err
		}
		r.reach(until)
	case line.Entry != nil && r.reached.known:
		r.reach(place{line.Entry.Index, line.Entry.Counter, true})
	}
	return nil
}

func (r *Reader) reach(p place) {
	if !r.reached.known || p.compare(r.reached) > 0 {
		r.reached = p
	}
}

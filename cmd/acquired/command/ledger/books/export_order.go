package books

import (
	"bufio"
	"cmp"
	"errors"
	"io"
	"os"
	"slices"
)

// dayOrder buffers an export in a temporary file, and returns it sorted by day. Plain-text accounting tools
// expect that order, but the journal has backdated entries where they were posted.
type dayOrder struct {
	file  *os.File
	w     *bufio.Writer
	size  int64
	parts []dayPart
}

// Consecutive texts of a day share a part up to maxDayPart bytes, so memory does not grow with each entry.
const maxDayPart = 1 << 20

// dayPart is a range of the temporary file whose text belongs to one day.
type dayPart struct {
	day    int64
	at     int64
	length int
}

func newDayOrder() (*dayOrder, error) {
	file, err := os.CreateTemp("", "acquired-export-*")
	if err != nil {
		return nil, err
	}
	// Unlink the file now, so that it disappears when it is closed.
	return &dayOrder{file: file, w: bufio.NewWriter(file)}, os.Remove(file.Name())
}

// add buffers text for a day. Texts of the same day keep their order.
func (o *dayOrder) add(day int64, text []byte) error {
	if len(text) == 0 {
		return nil
	}
	last := len(o.parts) - 1
	if last >= 0 && o.parts[last].day == day && o.parts[last].length < maxDayPart {
		o.parts[last].length += len(text)
	} else {
		o.parts = append(o.parts, dayPart{day, o.size, len(text)})
	}
	o.size += int64(len(text))
	_, err := o.w.Write(text)
	return err
}

// each calls write with the buffered text, in the order of the days.
func (o *dayOrder) each(write func(text []byte) error) error {
	if err := o.w.Flush(); err != nil {
		return err
	}
	slices.SortStableFunc(o.parts, func(a, b dayPart) int { return cmp.Compare(a.day, b.day) })
	var text []byte
	for _, part := range o.parts {
		text = slices.Grow(text[:0], part.length)[:part.length]
		if _, err := o.file.ReadAt(text, part.at); err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		if err := write(text); err != nil {
			return err
		}
	}
	return nil
}

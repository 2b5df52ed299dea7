package accounting

import (
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	"acquired/server/shared/sheet"
)

// Schedulers write text that users choose, such as a job name, without quotes. A line break in that text spreads a
// row over several lines, some of which may look like rows themselves. This file joins such lines again, and refuses
// lines that can be read in two ways. A line is whole if it has the shape of a row, and a fragment otherwise.

// maxRowLines is how many lines a row without quotes can span.
const maxRowLines = 64

// rowFormat reads the rows of one format.
type rowFormat struct {
	parse func(text string) Line
	// isWhole reports whether a text has the shape of a row. It is nil if rows have no users' text.
	isWhole func(text string) bool
	// endsInText says that the last column is users' text.
	endsInText bool
	// quoted, if set, returns the row that begins at the first line and how many lines it spans, or 0.
	quoted func() (Line, int)
}

// rowReader has the lines of a file from the start of a row on.
type rowReader struct {
	*sheet.Lines
	rowFormat
}

func readRows(in *sheet.Lines, format rowFormat, handle func(Line) error) error {
	r := rowReader{in, format}
	for r.First() != nil {
		row, lines := r.next()
		for i, l := range r.Ahead(lines) {
			// The row is reported once, at its first line. Its other lines are reported only if the row is ambiguous,
			// or if they were taken as the rest of a final text column in a format without quotes.
			outcome := row
			switch {
			case i == 0:
			case l.IsBlank():
				continue
			case errors.Is(row.Err, errAmbiguous):
			case r.endsInText && r.quoted == nil:
				outcome = Line{Err: Skip{Reason: fmt.Sprint("taken as text of the row in line ", r.Peek(0).Number)}}
			default:
				continue
			}
			outcome.Number = l.Number
			if err := handle(outcome); err != nil {
				return err
			}
		}
		r.Drop(lines)
	}
	return r.Err()
}

var errAmbiguous = errors.New("the row is ambiguous")

// next returns the row that begins at the first line, and how many lines it spans.
func (r rowReader) next() (Line, int) {
	first := *r.Peek(0)
	if first.TooLong {
		return Line{Err: sheet.ErrLineTooLong}, 1
	}
	if r.quoted != nil {
		if row, lines := r.quoted(); lines > 0 {
			return row, lines
		}
	}
	row := r.parse(first.Text)
	switch {
	case r.isWhole == nil:
		return row, 1
	case r.isWhole(first.Text):
		return r.withRest(row)
	}
	if joined, last := r.joinFragments(0); last > 0 {
		return joined, last + 1
	}
	if last := r.endOfBrokenRow(); last > 0 {
		return r.ambiguous(last)
	}
	return row, 1
}

func (r rowReader) ambiguous(last int) (Line, int) {
	err := fmt.Errorf("%w: lines %d to %d may be one row with a line break in a user's text", errAmbiguous, r.Peek(0).Number, r.Peek(last).Number)
	return Line{Err: err}, last + 1
}

func (r rowReader) isFragment(i int) bool {
	l := r.Peek(i)
	return l != nil && !l.TooLong && (l.IsBlank() || !r.isWhole(l.Text))
}

// parseJoined reads several lines as one row, and reports whether that is a valid one.
func (r rowReader) parseJoined(first, last int) (Line, bool) {
	text := r.Joined(first, last)
	if r.Peek(last).IsBlank() || len(text) > sheet.MaxLine || !r.isWhole(text) {
		return Line{}, false
	}
	row := r.parse(text)
	return row, row.isValid()
}

// joinFragments joins the line at index first with the fragments that follow it until they form a valid row. It
// returns that row and the index of its last line, or 0 if they form none.
func (r rowReader) joinFragments(first int) (row Line, last int) {
	for last = first + 1; last < first+maxRowLines && r.isFragment(last); last++ {
		if row, ok := r.parseJoined(first, last); ok {
			return row, last
		}
	}
	return Line{}, 0
}

// withRest handles a first line that looks whole but may continue in the fragments after it. It returns the row and
// the number of lines that it spans. If joining the fragments gives a different valid row, the lines are ambiguous.
func (r rowReader) withRest(row Line) (Line, int) {
	lines := 1
	for last := 1; last < maxRowLines && r.isFragment(last); last++ {
		if r.Peek(last).IsBlank() {
			continue
		}
		if _, end := r.joinFragments(last); end > 0 && !r.endsInText { // the next row begins here
			break
		}
		switch joined, ok := r.parseJoined(0, last); {
		case ok && !row.isValid(): // the text has enough delimiters to fill the first line
			row, lines = joined, last+1
		case ok && !joined.saysSame(row):
			return r.ambiguous(last)
		case ok && r.endsInText:
			lines = last + 1
		}
	}
	return row, lines
}

// endOfBrokenRow searches for a later line that would complete the first line to a valid row, even if lines in
// between look like whole rows. It returns the index of that line, or 0. A fragment is preferred to a whole line, and
// the search stops at fragments that form a row of their own.
func (r rowReader) endOfBrokenRow() int {
	end := 0
	for last := 1; last < maxRowLines && r.Peek(last) != nil; last++ {
		isFragment := r.isFragment(last)
		if isFragment && !r.Peek(last).IsBlank() {
			if _, own := r.joinFragments(last); own > 0 {
				break
			}
		}
		if !isFragment && end > 0 {
			continue
		}
		if _, ok := r.parseJoined(0, last); ok && isFragment {
			return last
		} else if ok {
			end = last
		}
	}
	return end
}

// isValid reports whether the line was understood, even if it is not counted.
func (l Line) isValid() bool {
	_, skipped := errors.AsType[Skip](l.Err)
	return l.Err == nil || skipped || l.understood
}

// saysSame reports whether two lines have the same account and record, or the same error.
func (l Line) saysSame(other Line) bool {
	if l.Err != nil || other.Err != nil {
		return l.Err != nil && other.Err != nil && l.Err.Error() == other.Err.Error()
	}
	return l.Account == other.Account && proto.Equal(l.Record, other.Record)
}

package accounting

import (
	"fmt"
	"slices"
	"strings"

	"acquired/cmd/acquired/cli/argtype"
)

// This file splits a line into cells. Schedulers do not quote text that users choose, such as a job name, so a
// delimiter in that text gives the line more cells than the table has columns. A reading is one way to merge these
// surplus cells back into the text columns. A row is accepted only if all its valid readings give the same result.

// maxReadings is the maximum number of readings for one row. A row that has more is refused as ambiguous.
const maxReadings = 1000

// parse reads a row whose cells have no quotes.
func (t *table) parse(text string) Line { return t.parseCells(t.unquotedCells(text)) }

func (t *table) unquotedCells(text string) []string {
	cells := t.split(text)
	if t.isCSV() && strings.Contains(text, `"`) { // quotes that break the rules may still be meant as quotes
		if lazy := t.in.SplitLeniently(text); len(lazy) == len(t.columns) && len(cells) != len(lazy) {
			cells = lazy
		}
	}
	return cells
}

func isEmptyRow(cells []string) bool {
	return !slices.ContainsFunc(cells, func(cell string) bool { return strings.TrimSpace(cell) != "" })
}

func (t *table) parseCells(cells []string) Line {
	l := t.convertCells(cells)
	l.cells = cells
	return l
}

func (t *table) convertCells(cells []string) Line {
	surplus := len(cells) - len(t.columns)
	switch {
	case isEmptyRow(cells):
		return Line{Err: errEmptyRow}
	case t.comments && strings.HasPrefix(cells[0], "#"):
		return Line{Err: Skip{"a comment", true}}
	case t.isHeader(cells):
		return Line{Err: Skip{"a repeated header", true}}
	case t.spans != nil:
		if err := t.checkTruncated(cells); err != nil {
			return Line{Err: err}
		}
		return t.convert(row{t.index, cells})
	case surplus >= 0 && t.realign != nil:
		return t.onlyReading(t.realign(cells), len(cells))
	case surplus == 0, surplus > 0 && t.openEnded:
		return t.convert(row{t.index, cells})
	}
	var readings [][]string
	// sacct -p ends each line with a delimiter, which adds an empty cell.
	if surplus == 1 && cells[len(cells)-1] == "" && t.columns[len(t.columns)-1] != "" {
		readings = append(readings, cells[:len(t.columns)])
	}
	if surplus > 0 {
		readings = t.spread(readings, cells, t.textColumns, surplus)
	}
	return t.onlyReading(readings, len(cells))
}

// isHeader reports whether cells repeat the header or, in fixed-width output, the line of dashes below it.
func (t *table) isHeader(cells []string) bool {
	if len(cells) != len(t.columns) || !strings.EqualFold(strings.Trim(cells[0], "\" \t"), t.columns[0]) {
		return t.spans != nil && strings.Trim(strings.Join(cells, ""), "- ") == ""
	}
	return slices.EqualFunc(cells, t.columns, func(cell, column string) bool { return columnName(cell) == column })
}

// spread appends one reading for each way to distribute the surplus cells among the text columns at positions.
func (t *table) spread(readings [][]string, cells []string, positions []int, surplus int) [][]string {
	switch {
	case len(positions) == 0 || len(readings) > maxReadings:
		return readings
	case len(positions) == 1:
		return append(readings, mergeCells(cells, positions[0], surplus, t.in.Delimiter))
	// For two adjacent text columns, it does not matter which one contained the delimiters.
	case positions[1] == positions[0]+1:
		return t.spread(readings, cells, positions[1:], surplus)
	}
	for here := 0; here <= surplus && len(readings) <= maxReadings; here++ {
		readings = t.spread(readings, mergeCells(cells, positions[0], here, t.in.Delimiter), positions[1:], surplus-here)
	}
	return readings
}

// mergeCells returns the cells with one of them joined to some that follow it.
func mergeCells(cells []string, at, following int, delimiter string) []string {
	merged := strings.Join(cells[at:at+following+1], delimiter)
	return slices.Concat(cells[:at], []string{merged}, cells[at+following+1:])
}

// onlyReading converts each reading, and returns the result if all valid readings agree. If they disagree, the row is
// ambiguous. If no reading is valid, it returns the error of the first.
func (t *table) onlyReading(readings [][]string, fields int) Line {
	if len(readings) == 0 {
		return Line{Err: fmt.Errorf("the line has %d fields, which cannot be matched to the table's %d columns", fields, len(t.columns))}
	}
	ambiguous := Line{Err: fmt.Errorf("%w: a user's text in it contains the delimiter %q", errAmbiguous, t.in.Delimiter), understood: true}
	if len(readings) > maxReadings {
		return ambiguous
	}
	chosen := t.convert(row{t.index, readings[0]})
	for _, cells := range readings[1:] {
		switch other := t.convert(row{t.index, cells}); {
		case !other.isValid():
		case !chosen.isValid():
			chosen = other
		case !chosen.saysSame(other):
			return ambiguous
		}
	}
	return chosen
}

var slurmJobID = argtype.LazyRegexp(`^\d[\d_+]*(\[.*|\..*)?$`)

// isWhole reports whether text looks like a complete row, and not like a fragment of a row with a line break in it.
// It must have enough cells and, for sacct, a valid job id if that column precedes all text columns.
func (t *table) isWhole(text string) bool {
	cells := t.split(text)
	switch {
	case t.comments && strings.HasPrefix(text, "#"), t.isHeader(cells):
		return true
	case t.spans != nil && len(text) <= t.spans[len(t.spans)-1][0], len(cells) < len(t.columns):
		return false
	}
	for _, name := range []string{"jobidraw", "jobid"} {
		if at, ok := t.index[name]; ok && t.isSacct && at < t.textColumns[0] {
			return slurmJobID().MatchString(strings.TrimSpace(cells[at]))
		}
	}
	return true
}

func (t *table) isCSV() bool {
	return t.quoting && slices.Contains([]string{",", ";", "\t"}, t.in.Delimiter)
}

// quotedCells parses the next row as strict CSV, and returns its cells and the number of lines that it spans. It
// returns 0 lines if the row has no quotes or does not follow the rules of CSV, so that a stray quote cannot swallow
// the rows after it.
func (t *table) quotedCells() (cells []string, lines int) {
	if !t.isCSV() {
		return nil, 0
	}
	cells, lines, err := t.in.Quoted()
	if err != nil || len(cells) != len(t.columns) && (lines > 1 || t.isSacct) {
		return nil, 0
	}
	return cells, lines
}

// quotedRow reads the row that quotedCells finds.
func (t *table) quotedRow() (Line, int) {
	cells, lines := t.quotedCells()
	switch {
	case lines == 0:
		return Line{}, 0
	case lines > 1 && t.isRowWithoutQuotes(0) && t.isRowWithoutQuotes(lines-1):
		return Line{Err: fmt.Errorf("%w: lines %d to %d are rows with stray quotes, or one row with a quoted line break",
			errAmbiguous, t.in.Peek(0).Number, t.in.Peek(lines-1).Number)}, lines
	}
	return t.parseCells(cells), lines
}

func (t *table) isRowWithoutQuotes(line int) bool {
	return t.parseCells(t.split(t.in.Peek(line).Text)).isValid()
}

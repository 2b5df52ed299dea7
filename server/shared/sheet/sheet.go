// Package sheet reads tables as people and spreadsheets save them: their rows, numbers, dates and totals. It serves
// imports of usage and projects, and class lists. [Reader] streams a table, and [Format.Read] returns a whole one.
package sheet

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"unicode"
)

// A Column describes a column to look for. A heading matches if it is the Name or one of the Headings.
type Column struct {
	Name string
	// Headings lists alternative headings, in the form that Normalize returns.
	Headings []string
	Required bool
}

// A Format describes the table to look for.
type Format struct {
	Columns []Column
	// Renamed maps headings to the names of columns, or to "-" to ignore them.
	Renamed map[string]string
	// IsHeader can reject a line that has the required columns. names is as in Table.
	IsHeader func(names []string, isFirstLine bool) bool
	// MaxRows limits the rows below the header; 0 is no limit.
	MaxRows int
}

// A Table is a header and the rows below it.
type Table struct {
	HeaderLine int
	Delimiter  string
	// Headings holds the cells of the header. Names holds the matching Column.Name for each heading, or "".
	Headings, Names []string
	Rows            []Row
	// AllCells has the cells of each row, also those of unknown columns. A row can be shorter than the header.
	AllCells [][]string
}

// A Row is a line that is not blank.
type Row struct {
	Line int
	// Cells maps the name of each recognized column to its value. If several headings match one column, the first
	// non-empty value is used.
	Cells map[string]string
	// Surplus has the cells to the right of the last heading, unless all are blank.
	Surplus []string
}

// ErrTooManyRows is returned for a table with more than Format.MaxRows rows.
var ErrTooManyRows = errors.New("the table has too many rows")

// Normalize removes everything but letters and digits from a text, and converts it to lower case.
func Normalize(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, text)
}

// clean removes the spaces around a cell, and the ="..." with which exports keep a cell as text.
func clean(cell string) string {
	cell = strings.TrimFunc(cell, func(r rune) bool { return unicode.IsSpace(r) || r == '\u200b' || r == '\ufeff' })
	if len(cell) >= 3 && strings.HasPrefix(cell, `="`) && strings.HasSuffix(cell, `"`) {
		return cell[2 : len(cell)-1]
	}
	return cell
}

// Read finds the delimiter and the header, and reads the rows below it. Its error is ErrNoHeader, ErrTooManyRows or a
// *LineError.
func (f Format) Read(text string) (*Table, error) {
	reader := &Reader{Lines: NewLines(strings.NewReader(text)), AllowsPadding: true}
	header, err := reader.ReadHeader(func(headings []string, isFirstLine bool) bool {
		return f.accepts(f.columnNames(headings), isFirstLine)
	})
	if err != nil {
		return nil, err
	}
	t := &Table{HeaderLine: header.Line, Delimiter: reader.Delimiter, Headings: header.Headings, Names: f.columnNames(header.Headings)}
	used := make([]string, len(t.Names))
	for i, name := range t.Names {
		if name != "" {
			used[i] = Normalize(t.Headings[i])
		}
	}
	if err := header.CheckRepeated(used); err != nil {
		return nil, err
	}
	return t, f.readRows(t, reader)
}

func (f Format) accepts(names []string, isFirstLine bool) bool {
	for _, c := range f.Columns {
		if c.Required && !slices.Contains(names, c.Name) {
			return false
		}
	}
	return f.IsHeader == nil || f.IsHeader(names, isFirstLine)
}

func (f Format) columnNames(headings []string) []string {
	names := make([]string, len(headings))
	for i, heading := range headings {
		names[i] = f.columnName(heading)
	}
	return names
}

func (f Format) columnName(heading string) string {
	if strings.HasPrefix(heading, "/") { // a path, such as /user/name
		return ""
	}
	heading = Normalize(heading)
	for from, to := range f.Renamed {
		if Normalize(from) == heading {
			heading = Normalize(to)
			break
		}
	}
	for _, c := range f.Columns {
		if heading != "" && (heading == Normalize(c.Name) || slices.Contains(c.Headings, heading)) {
			return c.Name
		}
	}
	return ""
}

func (f Format) readRows(t *Table, reader *Reader) error {
	// Even a short row has a value for each recognized column. It is not padded to the header's width, which would let a
	// small file take gigabytes.
	emptyCells := make(map[string]string)
	for _, name := range t.Names {
		if name != "" {
			emptyCells[name] = ""
		}
	}
	for reader.First() != nil {
		line := reader.Peek(0).Number
		cells, err := reader.readRow()
		if err != nil {
			return err
		}
		for i, cell := range cells {
			cells[i] = clean(cell)
		}
		if isBlank(cells) || f.repeatsHeader(t, cells) {
			continue
		}
		if f.MaxRows > 0 && len(t.Rows) == f.MaxRows {
			return ErrTooManyRows
		}
		t.addRow(Row{Line: line, Cells: maps.Clone(emptyCells)}, cells)
	}
	return nil
}

// repeatsHeader reports whether a row is the header again, as in joined files.
func (f Format) repeatsHeader(t *Table, cells []string) bool {
	return len(cells) > 1 && slices.EqualFunc(cells, t.Names, func(cell, name string) bool { return f.columnName(cell) == name })
}

// addRow fills r with its cells, and appends it.
func (t *Table) addRow(r Row, cells []string) {
	width := min(len(cells), len(t.Names))
	for i, name := range t.Names[:width] {
		if name != "" && r.Cells[name] == "" {
			r.Cells[name] = cells[i]
		}
	}
	if surplus := cells[width:]; !isBlank(surplus) {
		r.Surplus = surplus
	}
	t.Rows = append(t.Rows, r)
	t.AllCells = append(t.AllCells, cells)
}

func isBlank(cells []string) bool { return strings.Join(cells, "") == "" }

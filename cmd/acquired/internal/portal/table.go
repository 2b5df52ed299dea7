package portal

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"
)

// maxTitleRows is how many rows may stand above the header.
const maxTitleRows = 20

// A column is found by its name or another usual heading.
type column struct {
	name     string
	headings []string
	required bool
}

// A row has the cells of one line, by the names of their columns.
type row struct {
	file  string
	line  int
	cells map[string]string
	// surplus is set if there are values to the right of the last heading.
	surplus bool
}

type table struct {
	rows []row
	// ignored are the headings that name no column.
	ignored []string
}

// normalize leaves the letters and digits of a heading, in lower case.
func normalize(heading string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, heading)
}

// clean removes the spaces around a cell, and the ="..." with which exports keep a cell as text.
func clean(cell string) string {
	cell = strings.TrimFunc(cell, func(r rune) bool { return unicode.IsSpace(r) || r == '\u200b' || r == '\ufeff' })
	if len(cell) >= 3 && strings.HasPrefix(cell, `="`) && strings.HasSuffix(cell, `"`) {
		return cell[2 : len(cell)-1]
	}
	return cell
}

// readTable finds the delimiter and the header, and reads the rows below it. renamed maps normalized
// headings to column names, or to "-" for those to ignore.
func readTable(file, text string, columns []column, renamed map[string]string) (*table, error) {
	lines := strings.SplitAfterN(text, "\n", maxTitleRows+2)
	offset := 0
	for above, line := range lines[:min(len(lines), maxTitleRows+1)] {
		for _, delimiter := range ",;\t|" {
			reader := csv.NewReader(strings.NewReader(text[offset:]))
			reader.Comma, reader.FieldsPerRecord, reader.TrimLeadingSpace = delimiter, -1, delimiter != '\t'
			header, err := reader.Read()
			if err != nil {
				continue
			}
			names := columnNames(header, columns, renamed)
			if !slices.ContainsFunc(columns, func(c column) bool { return c.required && !slices.Contains(names, c.name) }) {
				return readRows(file, above, reader, header, names)
			}
		}
		offset += len(line)
	}
	var required []string
	for _, c := range columns {
		if c.required {
			required = append(required, c.name)
		}
	}
	return nil, fmt.Errorf("%s has no header with the columns %s: name them so, or use --column HEADING=NAME", file, strings.Join(required, ", "))
}

// columnNames returns the column of each heading, or "".
func columnNames(header []string, columns []column, renamed map[string]string) []string {
	names := make([]string, len(header))
	for i, heading := range header {
		heading = normalize(heading)
		if name, ok := renamed[heading]; ok {
			heading = normalize(name)
		}
		for _, c := range columns {
			if heading != "" && names[i] == "" && (heading == normalize(c.name) || slices.Contains(c.headings, heading)) {
				names[i] = c.name
			}
		}
	}
	return names
}

func readRows(file string, linesAbove int, reader *csv.Reader, header, names []string) (*table, error) {
	t := &table{}
	for i, name := range names {
		switch first := slices.Index(names, name); {
		case name == "" && clean(header[i]) != "":
			t.ignored = append(t.ignored, clean(header[i]))
		case name != "" && first < i:
			return nil, fmt.Errorf("%s: the headings %q and %q both mean %s: ignore one with --column HEADING=-", file, header[first], header[i], name)
		}
	}
	for {
		cells, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return t, nil
		}
		if broken, ok := errors.AsType[*csv.ParseError](err); ok {
			return nil, fmt.Errorf("%s:%d: %v", file, linesAbove+broken.StartLine, broken.Err)
		}
		if err != nil {
			return nil, err
		}
		if clean(strings.Join(cells, "")) == "" || slices.Equal(cells, header) {
			continue
		}
		line, _ := reader.FieldPos(0)
		r := row{file: file, line: linesAbove + line, cells: make(map[string]string)}
		for i, cell := range cells {
			if i >= len(names) {
				r.surplus = r.surplus || clean(cell) != ""
			} else if names[i] != "" {
				r.cells[names[i]] = clean(cell)
			}
		}
		t.rows = append(t.rows, r)
	}
}

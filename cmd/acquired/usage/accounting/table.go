package accounting

import (
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

// maxTitleLines is how many lines may precede a header.
const maxTitleLines = 20

// table splits the lines of a file into cells.
type table struct {
	in *lineReader
	preset
	// index has the position of each column, by its name in lower case.
	index map[string]int
	// spans are the positions of the cells in sacct's default output, which has no delimiter.
	spans [][]int
	// quoted reads the rows after the header if cells can be quoted.
	quoted *csv.Reader
}

// row is a line of a table.
type row struct {
	index map[string]int
	cells []string
}

func (r row) get(column string) string {
	if i, ok := r.index[column]; ok && i < len(r.cells) {
		return strings.TrimSpace(r.cells[i])
	}
	return ""
}

func readTable(in *lineReader, o Options, handle func(Line) error) error {
	p, err := presetFor(o)
	if err != nil {
		return err
	}
	t := &table{in: in, preset: p}
	if err := t.readHeader(handle); err != nil {
		return err
	}
	if t.quoting && slices.Contains([]string{",", ";", "\t"}, t.delimiter) {
		t.quoted = csv.NewReader(in)
		t.quoted.Comma, t.quoted.FieldsPerRecord, t.quoted.LazyQuotes = rune(t.delimiter[0]), -1, true
	}
	for {
		cells, number, err := t.next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(cells, func(cell string) bool { return strings.TrimSpace(cell) != "" }) {
			continue
		}
		var l Line
		if cells, l.Err = t.fit(cells); l.Err == nil {
			l = t.convert(row{t.index, cells})
		}
		l.Number = number
		if err := handle(l); err != nil {
			return err
		}
	}
}

// readHeader finds the columns and the delimiter.
func (t *table) readHeader(handle func(Line) error) error {
	if len(t.columns) > 0 {
		start, _ := t.in.Peek(4096) // an error recurs when the lines are read
		first, _, _ := strings.Cut(strings.TrimSpace(string(start)), "\n")
		t.delimiter = cmp.Or(t.delimiter, detectDelimiter(first))
		if missing := t.setColumns(t.columns); missing != "" {
			return fmt.Errorf("--columns lacks %s", missing)
		}
		return nil
	}
	given, firstMissing := t.delimiter, ""
	var titles []int
	for range maxTitleLines {
		text, err := t.in.next()
		if err == io.EOF {
			break
		}
		if err != nil {
			return err
		}
		t.delimiter = cmp.Or(given, detectDelimiter(text))
		missing := t.setColumns(t.split(text))
		if missing == "" {
			for _, number := range titles {
				if err := handle(Line{Number: number, Err: Skip{Reason: "text before the header"}}); err != nil {
					return err
				}
			}
			return nil
		}
		firstMissing, titles = cmp.Or(firstMissing, missing), append(titles, t.in.number)
	}
	if firstMissing == "" {
		return errors.New("the file is empty")
	}
	return fmt.Errorf("found no header with the column %s: if the file has none, name its columns with --columns", firstMissing)
}

// setColumns returns a required column that the names lack, or "".
func (t *table) setColumns(names []string) (missing string) {
	t.columns, t.index = make([]string, len(names)), make(map[string]int)
	for i, name := range slices.Backward(names) {
		t.columns[i] = columnName(name)
		t.index[t.columns[i]] = i
	}
	for _, choices := range t.required {
		if !slices.ContainsFunc(choices, func(name string) bool { _, ok := t.index[name]; return ok }) {
			return strings.Join(choices, " or ")
		}
	}
	return ""
}

var widthSuffix = regexp.MustCompile(`%-?\d+$`) // as in sacct --format=Account%30

func columnName(cell string) string {
	return strings.ToLower(widthSuffix.ReplaceAllString(strings.Trim(cell, "\" \t"), ""))
}

// detectDelimiter returns " " for columns that are separated by white space.
func detectDelimiter(line string) string {
	if strings.Count(line, "|") > 1 { // the cells of sacct have many commas
		return "|"
	}
	best, most := " ", 0
	for _, delimiter := range [...]string{"\t", ";", ",", "|"} {
		if n := strings.Count(line, delimiter); n > most {
			best, most = delimiter, n
		}
	}
	return best
}

func (t *table) split(text string) []string {
	switch {
	case t.spans != nil:
		cells := make([]string, len(t.spans))
		for i, span := range t.spans {
			cells[i] = text[min(span[0], len(text)):min(span[1], len(text))]
		}
		return cells
	case t.delimiter == " ":
		return strings.Fields(text)
	}
	return strings.Split(text, t.delimiter)
}

var dashes = regexp.MustCompile(`-+`)

// next returns the cells of the next row and the number of its first line.
func (t *table) next() (cells []string, number int, err error) {
	if t.quoted != nil {
		if cells, err = t.quoted.Read(); err != nil {
			return nil, 0, err
		}
		line, _ := t.quoted.FieldPos(0)
		return cells, t.in.number + line, nil
	}
	for {
		text, err := t.in.next()
		switch {
		case err != nil:
			return nil, 0, err
		case t.delimiter == " " && strings.Trim(text, "- ") == "":
			t.spans = dashes.FindAllStringIndex(text, -1)
		default:
			return t.split(text), t.in.number, nil
		}
	}
}

// fit returns one cell for each column.
func (t *table) fit(cells []string) ([]string, error) {
	surplus := len(cells) - len(t.columns)
	switch {
	case t.comments && strings.HasPrefix(cells[0], "#"):
		return nil, Skip{"a comment", true}
	case surplus == 0 && strings.EqualFold(strings.TrimSpace(cells[0]), t.columns[0]) && columnName(cells[len(cells)-1]) == t.columns[len(cells)-1]:
		return nil, Skip{"a repeated header", true}
	case t.spans != nil:
		return cells, t.checkTruncated(cells)
	case surplus == 0, surplus > 0 && t.openEnded:
		return cells, nil
	case surplus == 1 && cells[len(cells)-1] == "" && t.columns[len(t.columns)-1] != "": // sacct -p
		return cells[:len(t.columns)], nil
	}
	// sacct does not quote, so the surplus belongs to a column of free text, if there is only one.
	free := slices.DeleteFunc(slices.Clone(t.columns), func(name string) bool { return !slices.Contains(t.freeText, name) })
	if surplus > 0 && len(free) == 1 {
		at := t.index[free[0]]
		return slices.Delete(cells, at, at+surplus), nil
	}
	return nil, fmt.Errorf("the line has %d fields, and the table has %d columns", len(cells), len(t.columns))
}

// checkTruncated refuses a row of sacct in which a cell that matters was cut to its column's width.
func (t *table) checkTruncated(cells []string) error {
	r := row{t.index, cells}
	if strings.Contains(cmp.Or(r.get("jobidraw"), r.get("jobid")), ".") { // a step
		return nil
	}
	for _, name := range [...]string{"jobid", "jobidraw", "cluster", "account", "user", "partition", "qos", "alloctres"} {
		if strings.HasSuffix(r.get(name), "+") {
			return fmt.Errorf("sacct has truncated %s to %q: run it with --parsable2", name, r.get(name))
		}
	}
	return nil
}

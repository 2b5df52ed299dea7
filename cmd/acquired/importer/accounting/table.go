package accounting

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"acquired/cmd/acquired/cli/argtype"
	"acquired/server/shared/sheet"
	"acquired/server/shared/textfile"
)

// table splits the lines of a file into cells.
type table struct {
	in *sheet.Reader
	preset
	// index has the position of each column, by its name in lower case.
	index map[string]int
	// spans are the positions of the cells in sacct's default output, which has no delimiter.
	spans [][]int
	// textColumns are the positions of the columns that have users' text.
	textColumns []int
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

func readTable(in *sheet.Lines, o Options, handle func(Line) error) error {
	p, err := presetFor(o)
	if err != nil {
		return err
	}
	t := &table{in: &sheet.Reader{Lines: in, Delimiter: p.delimiter, AllowsWhiteSpace: true}, preset: p}
	if err := t.readHeader(handle); err != nil {
		return err
	}
	t.readSpans()
	if len(t.costs) > 0 {
		if err := surveyOf(t).checkCosts(); err != nil {
			return err
		}
	}
	if t.sheet != nil {
		surveyOf(t).settleStyle()
		if !o.NoTotals {
			handle = t.handlingTotals(handle)
		}
	}
	format := rowFormat{parse: t.parse}
	if t.isCSV() {
		format.quoted = t.quotedRow
	}
	for i, name := range t.columns {
		if slices.Contains(t.freeText, name) {
			t.textColumns = append(t.textColumns, i)
			format.isWhole = t.isWhole
			format.endsInText = i == len(t.columns)-1 && t.spans == nil
		}
	}
	if t.isSacct && len(t.textColumns) > 0 && t.spans == nil && o.Warn != nil {
		o.Warn("the column " + t.columns[t.textColumns[0]] + " has users' text, which sacct does not quote: text that imitates whole rows cannot always be told from them. Export without it")
	}
	return readRows(in, format, handle)
}

var dashes = argtype.LazyRegexp(`-+`)

// readSpans reads the line of dashes below the header of sacct's default output.
func (t *table) readSpans() {
	if l := t.in.First(); l != nil && !l.TooLong && t.in.Delimiter == sheet.WhiteSpace && strings.Trim(l.Text, "- ") == "" {
		t.spans = dashes().FindAllStringIndex(l.Text, -1)
		t.in.Drop(1)
	}
}

// readHeader finds the columns and the delimiter.
func (t *table) readHeader(handle func(Line) error) error {
	if len(t.columns) > 0 {
		if first := t.in.First(); first != nil && t.in.Delimiter == "" {
			t.in.Delimiter = delimiterFor(first.Text, len(t.columns))
		}
		if missing := t.setColumns(t.columns); len(missing) > 0 {
			return fmt.Errorf("--columns lacks %s", strings.Join(missing[0], " or "))
		}
		return nil
	}
	fewestMissing := t.required
	header, err := t.in.ReadHeader(func(headings []string, _ bool) bool {
		missing := t.setColumns(headings)
		if len(missing) < len(fewestMissing) {
			fewestMissing = missing
		}
		return len(missing) == 0
	})
	if errors.Is(err, sheet.ErrNoHeader) {
		return errNoHeader(header.Titles, fewestMissing)
	}
	if err != nil {
		return err
	}
	t.setColumns(header.Headings)
	if t.sheet != nil {
		if err := header.CheckRepeated(t.usedColumns()); err != nil {
			return err
		}
	}
	for _, title := range header.Titles {
		if err := handle(Line{Number: title.Number, Err: Skip{Reason: "text before the header"}}); err != nil {
			return err
		}
	}
	return nil
}

// errNoHeader explains why none of the lines that were tried is the header.
func errNoHeader(tried []sheet.Line, missing [][]string) error {
	if len(tried) == 0 {
		return errors.New("the file is empty")
	}
	problem := "found no header with the column " + strings.Join(missing[0], " or ")
	// Other bytes in a row's text are harmless, and only a heading beyond ASCII can be hidden by them.
	isBeyondASCII := strings.ContainsFunc(problem, func(r rune) bool { return r >= utf8.RuneSelf })
	for _, l := range tried {
		switch {
		case strings.Contains(l.Text, "\x00"):
			return fmt.Errorf("line %d: %w, or give --encoding utf-16le", l.Number, textfile.ErrZeroByte)
		case isBeyondASCII && !utf8.ValidString(l.Text):
			return fmt.Errorf("%s: line %d is not UTF-8: %s", problem, l.Number, encodingAdvice)
		}
	}
	return fmt.Errorf("%s: if the file has none, name its columns with --columns", problem)
}

// usedColumns returns the names of the columns, with "" for those that no field or measure uses.
func (t *table) usedColumns() []string {
	used := make([]string, len(t.columns))
	for i, name := range t.columns {
		if slices.Contains(slices.Concat(t.required...), name) {
			used[i] = name
		}
	}
	return used
}

// setColumns stores the names of the columns. It returns the required columns that are missing from them.
func (t *table) setColumns(names []string) (missing [][]string) {
	t.columns, t.index = make([]string, len(names)), make(map[string]int)
	for i, name := range slices.Backward(names) {
		t.columns[i] = columnName(name)
		t.index[t.columns[i]] = i
	}
	for _, choices := range t.required {
		if !slices.ContainsFunc(choices, func(name string) bool { _, ok := t.index[name]; return ok }) {
			missing = append(missing, choices)
		}
	}
	return missing
}

var widthSuffix = argtype.LazyRegexp(`%-?\d+$`) // as in sacct --format=Account%30

// columnName returns the first line of a heading, in lower case.
func columnName(cell string) string {
	cell, _, _ = strings.Cut(cell, "\n")
	return strings.ToLower(widthSuffix().ReplaceAllString(strings.Trim(cell, "\" \t"), ""))
}

// delimiterFor guesses the delimiter of a file without a header. It prefers a delimiter that splits the row into the
// expected number of cells, because text from users may make another delimiter more frequent.
func delimiterFor(row string, columns int) string {
	for _, delimiter := range [...]string{"|", "\t", ";", ","} {
		if columns > 1 && strings.Count(row, delimiter) == columns-1 {
			return delimiter
		}
	}
	return detectDelimiter(row)
}

// detectDelimiter returns the most frequent delimiter of a row.
func detectDelimiter(line string) string {
	if strings.Count(line, "|") > 1 { // the cells of sacct have many commas
		return "|"
	}
	best, most := sheet.WhiteSpace, 0
	for _, delimiter := range [...]string{"\t", ";", ",", "|"} {
		if n := strings.Count(line, delimiter); n > most {
			best, most = delimiter, n
		}
	}
	return best
}

func (t *table) split(text string) []string {
	if t.spans == nil {
		return t.in.Split(text)
	}
	cells := make([]string, len(t.spans))
	for i, span := range t.spans {
		cells[i] = text[min(span[0], len(text)):min(span[1], len(text))]
	}
	return cells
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

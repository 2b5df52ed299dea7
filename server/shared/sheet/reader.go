package sheet

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// maxTitleRows is how many rows may stand above the header.
const maxTitleRows = 20

// maxColumns is as many as Excel and LibreOffice have. They can save that many, with nearly all of them empty.
const maxColumns = 16384

// delimiters are those that ReadHeader tries. In a tie, the first wins.
const delimiters = ",;\t|"

// WhiteSpace is the delimiter of columns that are separated by any amount of white space.
const WhiteSpace = " "

// ErrNoHeader is returned for a text without a table of the format.
var ErrNoHeader = errors.New("the header row is missing")

var errTooWide = fmt.Errorf("the row has more than %d columns", maxColumns)

// A LineError says what is wrong with the row that begins in a line.
type LineError struct {
	Line int
	Err  error
}

func (e *LineError) Error() string { return fmt.Sprintf("line %d: %v", e.Line, e.Err) }

// A Reader finds the header of a table, and splits its lines into cells. It streams, so the table can have any length.
type Reader struct {
	*Lines
	// Delimiter is set by ReadHeader if it is empty.
	Delimiter string
	// AllowsWhiteSpace lets ReadHeader choose WhiteSpace for a line that has no other delimiter.
	AllowsWhiteSpace bool
	// AllowsPadding lets spaces precede the quote that opens a cell.
	AllowsPadding bool
}

// A Header is the row that names the columns.
type Header struct {
	Line     int
	Headings []string
	// Titles are the lines above it, except blank ones.
	Titles []Line
	// span is how many lines it has.
	span int
}

// ReadHeader consumes the lines up to the first row that accepts takes for a header. If several delimiters make it one,
// the delimiter that yields the most columns wins. With ErrNoHeader, Titles has the lines that were tried.
func (r *Reader) ReadHeader(accepts func(headings []string, isFirstLine bool) bool) (Header, error) {
	var h Header
	for len(h.Titles) <= maxTitleRows && r.First() != nil {
		line, delimiter := *r.Peek(0), ""
		for _, candidate := range r.delimitersFor(line.Text) {
			trial := *r
			trial.Delimiter = candidate
			headings, span := trial.headings()
			if len(headings) > maxColumns {
				return h, &LineError{line.Number, errTooWide}
			}
			if len(headings) > len(h.Headings) && accepts(headings, len(h.Titles) == 0) {
				h.Line, h.Headings, h.span, delimiter = line.Number, headings, span, candidate
			}
		}
		if h.Headings != nil {
			r.Delimiter = delimiter
			r.Drop(h.span)
			return h, nil
		}
		h.Titles = append(h.Titles, line)
		r.Drop(1)
	}
	if err := r.Err(); err != nil {
		return h, err
	}
	return h, ErrNoHeader
}

func (r *Reader) delimitersFor(text string) []string {
	switch {
	case r.Delimiter != "":
		return []string{r.Delimiter}
	case r.AllowsWhiteSpace && !strings.ContainsAny(text, delimiters):
		return []string{WhiteSpace}
	}
	return strings.Split(delimiters, "")
}

// headings reads the next row as a header. It follows quotes only if they enclose a delimiter or a line break. Doubled
// quotes thus stay doubled, as they are in the hashes that identify imported rows.
func (r *Reader) headings() (headings []string, span int) {
	headings, span = r.Split(r.Peek(0).Text), 1
	if cells, lines, err := r.Quoted(); err == nil && (lines > 1 || lines == 1 && len(cells) != len(headings)) {
		headings, span = cells, lines
	}
	for i, heading := range headings {
		headings[i] = strings.Trim(heading, "\" \t")
	}
	return headings, span
}

// CheckRepeated refuses a header in which a heading that is used occurs twice, as with booked and used hours below a
// common title. keys has each heading in the form in which it is compared, or "" if it is not used.
func (h Header) CheckRepeated(keys []string) error {
	for i, key := range keys {
		if key == "" {
			continue
		}
		if first := slices.Index(keys, key); first < i {
			return &LineError{h.Line, fmt.Errorf("columns %d and %d are both headed %.60q: delete the one that is not meant", first+1, i+1, h.Headings[first])}
		}
	}
	return nil
}

// Split splits a text at each delimiter, whatever its quotes.
func (r *Reader) Split(text string) []string {
	if r.Delimiter == WhiteSpace {
		return strings.Fields(text)
	}
	return strings.Split(text, r.Delimiter)
}

// SplitLeniently splits a text whose quotes may break the rules of CSV.
func (r *Reader) SplitLeniently(text string) []string {
	if !r.hasQuotes(text) {
		return r.Split(text)
	}
	reader := r.csvReader(strings.NewReader(text))
	reader.LazyQuotes = true
	cells, _ := reader.Read() // with lazy quotes, every text is valid
	return cells
}

// Quoted parses the next row as strict CSV, without consuming it. It returns the cells and how many lines they span, or
// 0 lines if the row has no quotes.
func (r *Reader) Quoted() (cells []string, lines int, _ error) {
	if !r.hasQuotes(r.Peek(0).Text) {
		return nil, 0, nil
	}
	feed := &lineFeed{in: r.Lines}
	cells, err := r.csvReader(feed).Read()
	if broken, ok := errors.AsType[*csv.ParseError](err); ok {
		err = fmt.Errorf("the row is not valid CSV: %w", broken.Err)
	}
	return cells, feed.lines, err
}

func (r *Reader) hasQuotes(text string) bool {
	return len(r.Delimiter) == 1 && strings.Contains(delimiters, r.Delimiter) && strings.Contains(text, `"`)
}

func (r *Reader) csvReader(text io.Reader) *csv.Reader {
	reader := csv.NewReader(text)
	reader.Comma, reader.FieldsPerRecord = rune(r.Delimiter[0]), -1
	reader.TrimLeadingSpace = r.AllowsPadding && r.Delimiter != "\t"
	return reader
}

// readRow consumes the next row. It fails if the row breaks the rules of CSV, or a limit.
func (r *Reader) readRow() ([]string, error) {
	line := *r.Peek(0)
	cells, lines, err := r.Quoted()
	if lines == 0 {
		cells, lines = r.Split(line.Text), 1
	}
	switch {
	case line.TooLong:
		err = ErrLineTooLong
	case len(cells) > maxColumns:
		err = errTooWide
	}
	if err != nil {
		return nil, &LineError{line.Number, err}
	}
	r.Drop(lines)
	return cells, nil
}

// lineFeed reads the lines ahead, one at a time, up to MaxLine bytes.
type lineFeed struct {
	in           *Lines
	lines, bytes int
	rest         string
}

func (f *lineFeed) Read(p []byte) (int, error) {
	if f.rest == "" {
		l := f.in.Peek(f.lines)
		if l == nil || l.TooLong || f.bytes > MaxLine {
			return 0, io.EOF
		}
		f.rest = l.Text + "\n"
		f.lines, f.bytes = f.lines+1, f.bytes+len(f.rest)
	}
	n := copy(p, f.rest)
	f.rest = f.rest[n:]
	return n, nil
}

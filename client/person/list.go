package person

import (
	"cmp"
	"context"
	"encoding/csv"
	"errors"
	"io"
	"slices"
	"strings"
	"time"
	"unicode"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// MaxList is how many people one call can add in every cluster. It adds them all, or none.
const MaxList = 1000

// maxEntries is how many people a list may have. A cluster accepts that many from format 5.
const maxEntries = 2000

// An Entry is one person of a list.
type Entry struct {
	// Line is where the list has it, or 0.
	Line int
	Name string
	// Address is used if Name is a login that nobody has. It must not be another user's.
	Address string
	// End is the end of the row's own last day, in nanoseconds since 1970, or 0.
	End int64
}

// A List is the people in a pasted text or a CSV file.
type List struct {
	Entries []Entry
	// HeaderLine is the line of the table's header, or 0 if there is none. Lines above it are not read.
	HeaderLine int
}

// ParseList reads a table whose header names a column of logins, e-mail addresses or names. Without a
// header, it reads people separated by lines, commas or semicolons.
func ParseList(text string) (list List, err error) {
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\u00a0", " ", "\ufeff", "", "\u200b", "").Replace(text)
	if t, ok := findTable(text); ok {
		list.HeaderLine = t.headerLine
		list.Entries, err = t.entries()
	} else {
		list.Entries, err = parsePasted(text)
	}
	switch {
	case err != nil:
		return List{}, err
	case len(list.Entries) == 0:
		return List{}, fault.Invalid.New("the list names nobody")
	case len(list.Entries) > maxEntries:
		return List{}, fault.Invalid.New("the list has %d people, and the limit is %d: split it", len(list.Entries), maxEntries)
	}
	for _, e := range list.Entries {
		if len(e.Name) > MaxName || len(e.Address) > MaxName {
			return List{}, fault.Invalid.New("line %d: a name may have at most %d bytes", e.Line, MaxName)
		}
	}
	return list, nil
}

// column is what a column of a table holds.
type column int

const (
	otherColumn column = iota
	loginColumn
	addressColumn
	nameColumn
	givenNameColumn
	familyNameColumn
	endColumn
)

// headings are in lower case, and have only letters.
var headings = [...]string{
	loginColumn:      "login logins loginname loginid sisloginid username usernames user uid netid account principal",
	addressColumn:    "email emails emailaddress emailaddresses mail mailaddress",
	nameColumn:       "name names fullname displayname student studentname person member",
	givenNameColumn:  "firstname givenname first forename",
	familyNameColumn: "lastname surname familyname last",
	endColumn:        "end enddate ends lastday until expires expiry expirydate",
}

func columnOf(heading string) column {
	if strings.ContainsAny(heading, "@/0123456789") { // such as the login user1
		return otherColumn
	}
	letters := strings.Join(strings.FieldsFunc(strings.ToLower(heading), func(r rune) bool { return !unicode.IsLetter(r) }), "")
	for c, words := range headings {
		if slices.Contains(strings.Fields(words), letters) {
			return column(c)
		}
	}
	return otherColumn
}

// table is a CSV file that has been read up to its header.
type table struct {
	reader     *csv.Reader
	columns    []column
	headerLine int
}

// maxTitleRows is how many rows may come before a header.
const maxTitleRows = 10

// findTable returns the reading of the text that gives the first header with the most columns.
func findTable(text string) (best table, found bool) {
	for _, separator := range ",;\t|" {
		t, ok := findHeader(text, separator)
		if ok && (!found || t.headerLine < best.headerLine || t.headerLine == best.headerLine && len(t.columns) > len(best.columns)) {
			best, found = t, true
		}
	}
	return best, found
}

func findHeader(text string, separator rune) (table, bool) {
	t := table{reader: csv.NewReader(strings.NewReader(text))}
	t.reader.Comma, t.reader.FieldsPerRecord, t.reader.LazyQuotes = separator, -1, true
	t.reader.TrimLeadingSpace = separator != '\t'
	for above := range maxTitleRows {
		row, err := t.reader.Read()
		if err != nil {
			break
		}
		t.columns = nil
		known := 0
		for _, cell := range row {
			c := columnOf(cell)
			if t.columns = append(t.columns, c); c != otherColumn {
				known++
			}
		}
		// Further down a pasted list, one word such as "student" may be a login.
		certain := above == 0 || known > 1 || t.has(addressColumn) || len(row) > 1 && t.has(loginColumn)
		if certain && (t.has(loginColumn) || t.has(addressColumn) || t.has(nameColumn) || t.has(givenNameColumn) && t.has(familyNameColumn)) {
			t.headerLine, _ = t.reader.FieldPos(0)
			t.reader.LazyQuotes = false // or an open quote would swallow the rows after it
			return t, true
		}
	}
	return table{}, false
}

func (t table) has(c column) bool { return slices.Contains(t.columns, c) }

// cell returns the first value that a row has in a kind of column.
func (t table) cell(row []string, c column) string {
	for i, value := range row[:min(len(row), len(t.columns))] {
		if value = strings.TrimPrefix(strings.TrimSpace(value), "'"); t.columns[i] == c && value != "" {
			return value
		}
	}
	return ""
}

func (t table) entries() (entries []Entry, _ error) {
	for {
		row, err := t.reader.Read()
		if errors.Is(err, io.EOF) {
			return entries, nil
		}
		if err != nil {
			return nil, fault.Invalid.New("the list is not valid CSV: %v", err)
		}
		if isBlank(row) || slices.EqualFunc(row, t.columns, func(cell string, c column) bool { return columnOf(cell) == c }) && len(row) > 1 {
			continue // or the header again, as in joined files
		}
		line, _ := t.reader.FieldPos(0)
		if len(t.columns) == 1 {
			row = []string{strings.Join(row, ", ")} // "Lovelace, Ada"
		}
		if len(row) > len(t.columns) && !isBlank(row[len(t.columns):]) {
			return nil, fault.Invalid.New("line %d has %d columns, and the header has %d: put values that contain %q in quotes", line, len(row), len(t.columns), t.reader.Comma)
		}
		e := Entry{Line: line, Address: t.cell(row, addressColumn)}
		joined := strings.TrimSpace(t.cell(row, givenNameColumn) + " " + t.cell(row, familyNameColumn))
		if e.Name = cmp.Or(t.cell(row, loginColumn), e.Address, t.cell(row, nameColumn), joined); e.Name == "" {
			return nil, fault.Invalid.New("line %d has no login, e-mail address or name", line)
		}
		if e.End, err = parseLastDay(t.cell(row, endColumn)); err != nil {
			return nil, fault.Invalid.New("line %d: %v", line, err)
		}
		entries = append(entries, e)
	}
}

func isBlank(cells []string) bool { return strings.TrimSpace(strings.Join(cells, "")) == "" }

// dayLayouts leave out 01/02/2027, which is read in two ways.
var dayLayouts = []string{"2006-1-2", "2006/1/2", "2.1.2006", "2 Jan 2006", "2 January 2006", "2-Jan-2006", "Jan 2, 2006", "January 2, 2006"}

// parseLastDay returns the end of a day in UTC, or 0 for an empty text.
func parseLastDay(text string) (int64, error) {
	if text == "" {
		return 0, nil
	}
	for _, midnight := range []string{"", " 00:00", " 00:00:00", "T00:00:00"} {
		for _, layout := range dayLayouts {
			if day, err := time.Parse(layout, strings.TrimSuffix(text, midnight)); err == nil && day.Year() > 1970 && day.Year() <= 2200 {
				return day.AddDate(0, 0, 1).UnixNano(), nil
			}
		}
	}
	return 0, fault.Invalid.New("the last day %s is ambiguous or not a date: write it as 2027-01-31", fault.Quote(text))
}

// pastedLine is a line of a list without a header.
type pastedLine struct {
	number int
	cells  []string
	// addresses are the cells that have an e-mail address.
	addresses []string
}

func parsePasted(text string) (entries []Entry, _ error) {
	var lines []pastedLine
	for i, text := range strings.Split(text, "\n") {
		line := pastedLine{number: i + 1, cells: splitLine(text)}
		for _, cell := range line.cells {
			if strings.Contains(cell, "@") {
				line.addresses = append(line.addresses, cell)
			}
		}
		if len(line.cells) > 0 {
			lines = append(lines, line)
		}
	}
	// In a table, the cells of a row are one person. Taken for several, a given name could match a stranger's login.
	isTable := len(lines) > 1 && !slices.ContainsFunc(lines, func(l pastedLine) bool { return len(l.cells) < 2 || len(l.addresses) > 1 })
	for _, line := range lines {
		names := line.cells
		if isTable {
			names = line.addresses
		}
		if len(names) == 0 {
			return nil, fault.Invalid.New("line %d looks like a row of a table: add a header such as login, email or name, or put one person on each line", line.number)
		}
		for _, name := range names {
			entries = append(entries, Entry{Line: line.number, Name: name})
		}
	}
	return entries, nil
}

// splitLine splits at tabs and semicolons or, if there are none, at commas outside quotes.
func splitLine(line string) (cells []string) {
	separators := ","
	if strings.ContainsAny(line, "\t;") {
		separators = "\t;"
	}
	quoted := false
	for _, cell := range strings.FieldsFunc(line, func(r rune) bool {
		quoted = quoted != (r == '"')
		return !quoted && strings.ContainsRune(separators, r)
	}) {
		cell = strings.TrimSpace(strings.ReplaceAll(cell, `"`, ""))
		if words := strings.Fields(cell); !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(word, "@") }) {
			cells = append(cells, words...) // addresses separated by spaces, or nothing
		} else {
			cells = append(cells, cell)
		}
	}
	if separators == "," && len(cells) == 2 && isFamilyName(cells[0]) && unicode.IsUpper([]rune(cells[1])[0]) {
		return []string{cells[0] + ", " + cells[1]}
	}
	return cells
}

// isFamilyName reports whether a text could be the start of "Lovelace, Ada" or "van Rossum, Guido".
func isFamilyName(text string) bool {
	capitalized := 0
	for word := range strings.FieldsSeq(text) {
		if strings.ContainsFunc(word, unicode.IsUpper) {
			capitalized++
		}
	}
	return capitalized == 1 && !strings.ContainsAny(text, "@0123456789")
}

// MatchEntries returns a match for each entry.
func MatchEntries(ctx context.Context, people pb.PeopleClient, entries []Entry) ([]*pb.PersonMatch, error) {
	var names []string
	for _, e := range entries {
		names = append(names, e.Name)
	}
	matches, err := Match(ctx, people, names)
	if err != nil {
		return nil, err
	}
	var retried []int
	var addresses []string
	for i, e := range entries {
		if e.Address != "" && e.Address != e.Name {
			retried, addresses = append(retried, i), append(addresses, e.Address)
		}
	}
	byAddress, err := Match(ctx, people, addresses)
	for i, match := range byAddress {
		switch byLogin := matches[retried[i]]; {
		case byLogin.Person == nil && (match.Person != nil || byLogin.Reason == "unknown"):
			matches[retried[i]] = match
		case match.Person != nil && match.Person.Path != byLogin.Person.Path:
			byLogin.Reason, byLogin.Problem = "ambiguous", "the login "+fault.Quote(byLogin.Name)+" and the address "+fault.Quote(match.Name)+" are those of two users"
			byLogin.Person, byLogin.Candidates = nil, []*pb.Person{byLogin.Person, match.Person}
		}
	}
	return matches, err
}

// Invitable reports whether a match is an e-mail address that no user is known to have.
func Invitable(match *pb.PersonMatch) bool {
	return match.Person == nil && match.Address != "" && match.Reason != "ambiguous"
}

// NewMembers returns the users and the invitable addresses of a list, each once, with the latest of their
// ends. end is for the entries that have none of their own.
func NewMembers(entries []Entry, matches []*pb.PersonMatch, end int64) (members []*pb.NewMember) {
	listed := make(map[string]*pb.NewMember)
	for i, match := range matches {
		next := &pb.NewMember{Principal: match.Person.GetPath(), EndUnixNanos: cmp.Or(entries[i].End, end)}
		if Invitable(match) {
			next.Address = match.Address
		}
		key := next.Principal + strings.ToLower(next.Address)
		switch earlier := listed[key]; {
		case key == "":
		case earlier == nil:
			listed[key], members = next, append(members, next)
		case earlier.EndUnixNanos != 0 && (next.EndUnixNanos == 0 || next.EndUnixNanos > earlier.EndUnixNanos):
			earlier.EndUnixNanos = next.EndUnixNanos
		}
	}
	return members
}

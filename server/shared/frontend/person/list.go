package person

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"unicode"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/sheet"
)

// MaxList is how many people one call can add in every cluster. It adds them all, or none.
const MaxList = 1000

// maxEntries is how many people a list may have.
const maxEntries = 2000

// maxRows is where reading stops. It exceeds maxEntries, because a list can also have rows of people who have dropped.
const maxRows = 10_000

func errTooLong() error {
	return fault.Invalid.New("the list has more than %d entries, and the limit is %d people: split it", maxRows, maxEntries)
}

// An Entry is one person of a list.
type Entry struct {
	// Line is where the list has it, or 0.
	Line int
	Name string
	// Address is the person's e-mail address. It identifies the person if Name matches no user. If Name and Address
	// match different users, the entry is ambiguous.
	Address string
	// End is the end of the last day that the person's row gives, in nanoseconds since 1970, or 0 if the row gives
	// none.
	End int64
}

// A List is the people in a pasted text or a CSV file.
type List struct {
	Entries []Entry
	// HeaderLine is the line of the table's header, or 0 if there is none. Lines above it are not read.
	HeaderLine int
	// Dropped are left out of Entries, because their rows have a status such as "dropped" or "withdrawn".
	Dropped []Entry
	// Ignored has the headings of the columns that were not read, apart from those that the format ignores.
	Ignored []string
	// TotalsLine is the line number of a final row of totals, or 0. If the row's label could also be a person's
	// name, the row stays in Entries until Match has looked the name up.
	TotalsLine int
}

// A ListFormat says how to read a table. The zero value goes by its headings and dates.
type ListFormat struct {
	// DateOrder is "dmy" or "mdy", for a date such as 01/02/2027.
	DateOrder string
	// Columns maps headings to "login", "email", "name", "end", "status", "dropped" or "still enrolled", or to "-" to ignore them.
	Columns map[string]string
}

// Parse reads a table whose header names a column of logins, e-mail addresses or names. Without a
// header, it reads people separated by lines, commas or semicolons.
func (f ListFormat) Parse(text string) (list List, err error) {
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\u00a0", " ", "\ufeff", "", "\u200b", "").Replace(text)
	table, err := sheet.Format{Columns: columns, Renamed: f.Columns, IsHeader: isHeader, MaxRows: maxRows}.Read(text)
	switch {
	case errors.Is(err, sheet.ErrNoHeader):
		list.Entries, err = parsePasted(text)
	case errors.Is(err, sheet.ErrTooManyRows):
		err = errTooLong()
	case err != nil:
		err = fault.Invalid.New("%v", err)
	default:
		list, err = f.listIn(table)
	}
	switch {
	case err != nil:
		return List{}, err
	case len(list.Entries) == 0 && len(list.Dropped) > 0:
		return List{}, fault.Invalid.New("everybody in the list is marked as dropped or inactive")
	case len(list.Entries) == 0:
		return List{}, fault.Invalid.New("the list is empty")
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

// pastedLine is a line of a list without a header.
type pastedLine struct {
	number int
	cells  []string
	// addresses are the cells that have an e-mail address.
	addresses []string
}

func parsePasted(text string) (entries []Entry, _ error) {
	var lines []pastedLine
	number := 0
	for text := range strings.SplitSeq(text, "\n") {
		number++
		line := pastedLine{number: number, cells: splitLine(text)}
		for _, cell := range line.cells {
			if strings.Contains(cell, "@") {
				line.addresses = append(line.addresses, cell)
			}
		}
		if len(line.cells) > 0 {
			lines = append(lines, line)
		}
		if len(lines) > maxRows {
			return nil, errTooLong()
		}
	}
	// Treat the text as a table if it has several lines, and each has at least two cells and at most one address. A
	// row of a table describes one person, so only its address is used. If every cell were taken for a person, a
	// first name could match a stranger's login.
	isTable := len(lines) > 1 && !slices.ContainsFunc(lines, func(l pastedLine) bool { return len(l.cells) < 2 || len(l.addresses) > 1 })
	for _, line := range lines {
		names := line.cells
		if isTable {
			names = line.addresses
		}
		if len(names) == 0 {
			return nil, fault.Invalid.New("line %d looks like a row of a table: add a header such as login, email or name, or put one person on each line", line.number)
		}
		if len(entries)+len(names) > maxRows {
			return nil, errTooLong()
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
	// "Lovelace, Ada" is one person, not two.
	if separators == "," && len(cells) == 2 && isFamilyName(cells[0]) && unicode.IsUpper([]rune(cells[1])[0]) {
		return []string{cells[0] + ", " + cells[1]}
	}
	return cells
}

// isFamilyName reports whether a text could be the family name in "Lovelace, Ada" or "van Rossum, Guido". It must
// have exactly one capitalized word, and no digit or "@".
func isFamilyName(text string) bool {
	capitalized := 0
	for word := range strings.FieldsSeq(text) {
		if strings.ContainsFunc(word, unicode.IsUpper) {
			capitalized++
		}
	}
	return capitalized == 1 && !strings.ContainsAny(text, "@0123456789")
}

// Match returns a match for each entry. It removes the entry of a row of totals, unless a user has that name.
func (l *List) Match(ctx context.Context, people pb.PeopleClient) ([]*pb.PersonMatch, error) {
	matches, err := MatchEntries(ctx, people, l.Entries)
	last := len(l.Entries) - 1
	if err != nil || l.TotalsLine == 0 || last < 0 || l.Entries[last].Line != l.TotalsLine {
		return matches, err
	}
	if last == 0 || matches[last].Reason != "unknown" {
		l.TotalsLine = 0
		return matches, nil
	}
	l.Entries = l.Entries[:last]
	return matches[:last], nil
}

// MatchEntries returns a match for each entry. It looks up both the entry's name and its address. The address
// decides if the name identifies no user, and the match is ambiguous if the two identify different users.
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
			byLogin.Reason, byLogin.Problem = "ambiguous", "the login "+fault.Quote(byLogin.Name)+" and the address "+fault.Quote(match.Name)+" belong to two different users"
			byLogin.Person, byLogin.Candidates = nil, []*pb.Person{byLogin.Person, match.Person}
		}
	}
	return matches, err
}

// Invitable reports whether a match is an e-mail address that no user is known to have.
func Invitable(match *pb.PersonMatch) bool {
	return match.Person == nil && match.Address != "" && match.Reason != "ambiguous"
}

// NewMembers returns one member for each distinct user and invitable address in a list. A person who is listed
// several times gets the latest end date, where 0 means no end. end is the default for entries without an end date.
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

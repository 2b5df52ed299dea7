package person

import (
	"cmp"
	"math/big"
	"slices"
	"strings"

	"acquired/proto/fault"
	"acquired/server/shared/sheet"
)

// This file reads a list of people, such as a registrar's class list, from a table with a header row.

var columns = []sheet.Column{
	{Name: "login", Headings: strings.Fields("logins loginname loginid sisloginid username usernames user uid netid account principal")},
	{Name: "email", Headings: strings.Fields("emails emailaddress emailaddresses mail mailaddress studentemail campusemail universityemail primaryemail")},
	{Name: "name", Headings: strings.Fields("names fullname displayname student studentname person member")},
	{Name: "first name", Headings: strings.Fields("givenname first forename")},
	{Name: "last name", Headings: strings.Fields("surname familyname last")},
	{Name: "end", Headings: strings.Fields("enddate ends lastday until expires expiry expirydate")},
	// The remaining columns can mark a person as dropped. They are separate columns because a list can have several
	// of them, and because its "State" may be part of a postal address.
	{Name: "status"},
	{Name: "student status"},
	{Name: "state"},
	{Name: "enrollment", Headings: strings.Fields("enrolment enrollmentstatus enrolmentstatus enrollmentstate registrationstatus regstatus")},
	{Name: "dropped", Headings: strings.Fields("withdrawn droppedon datedropped")},
	{Name: "still enrolled"},
}

// isHeader reports whether a line is the header of a table of people. names has the recognized column of each cell,
// or "".
func isHeader(names []string, isFirstLine bool) bool {
	has := func(name string) bool { return slices.Contains(names, name) }
	known := 0
	for _, name := range names {
		if name != "" {
			known++
		}
	}
	// Below the first line, a single word such as "student" may be a login rather than a heading, so more evidence
	// is required there.
	isCertain := isFirstLine || known > 1 || has("email") || len(names) > 1 && has("login")
	namesPeople := has("login") || has("email") || has("name") || has("first name") && has("last name")
	return isCertain && namesPeople
}

func (f ListFormat) listIn(t *sheet.Table) (List, error) {
	list := List{HeaderLine: t.HeaderLine, TotalsLine: totalsLine(t)}
	inferredOrder, _ := t.InferDateOrder("end")
	dateOrder := cmp.Or(f.DateOrder, inferredOrder)
	statuses := statusColumnsOf(t)
	ignored, err := f.ignoredColumns(t, statuses)
	if err != nil {
		return List{}, err
	}
	list.Ignored = ignored
	for i, row := range t.Rows {
		e, err := personIn(t, row)
		if err != nil && row.Line == list.TotalsLine {
			continue
		}
		if err != nil {
			return List{}, err
		}
		hasDropped, err := statuses.hasDropped(row.Line, t.AllCells[i])
		if err != nil {
			return List{}, err
		}
		if hasDropped {
			list.Dropped = append(list.Dropped, e)
			continue
		}
		if text := cellOf(row, "end"); text != "" {
			lastDay, err := sheet.ParseDay(text, dateOrder)
			if err != nil {
				return List{}, errLastDay(row.Line, text)
			}
			e.End = lastDay.AddDate(0, 0, 1).UnixNano()
		}
		list.Entries = append(list.Entries, e)
	}
	return list, nil
}

// DateDetail is the detail of a refusal that has a date which ListFormat.DateOrder would settle.
const DateDetail = "date"

func errLastDay(line int, text string) error {
	refusal := fault.Invalid.New("line %d: the last day %s is ambiguous or not a date: write it as 2027-01-31", line, fault.Quote(text))
	if isDate(text) {
		return refusal.With(DateDetail, text)
	}
	return refusal
}

// maxSummedColumns limits the numbers of a last row that are compared with their columns.
const maxSummedColumns = 20

// totalsLine returns the line of the last row if it has only totals, or else 0. Each of its numbers must be the sum of
// several rows, because "Sum" is also a name, and classmates often have the same number of credits.
func totalsLine(t *sheet.Table) int {
	if len(t.Rows) == 0 {
		return 0
	}
	last := len(t.Rows) - 1
	var summed []int
	for column := range t.AllCells[last] {
		if len(summed) < maxSummedColumns && numberIn(t.AllCells[last], column) != nil {
			summed = append(summed, column)
		}
	}
	var totals sheet.Totals
	var verdict sheet.Verdict
	for i, row := range t.Rows {
		c := sheet.Candidate{Cells: t.AllCells[i], Dates: []string{row.Cells["end"]}}
		for _, column := range []string{"login", "email", "name", "first name", "last name"} {
			c.Names = append(c.Names, row.Cells[column])
		}
		for _, column := range summed {
			c.Numbers = append(c.Numbers, numberIn(c.Cells, column))
		}
		verdict = totals.Check(c)
	}
	if !verdict.AllAddUp || verdict.MayBeData {
		return 0
	}
	return t.Rows[last].Line
}

// numberIn returns nil for a cell that is missing or not a number.
func numberIn(cells []string, column int) *big.Rat {
	if column >= len(cells) {
		return nil
	}
	n, _ := sheet.ParseNumber(cells[column], "")
	return n
}

// cellOf returns a cell without the leading apostrophe with which spreadsheets mark a cell as text.
func cellOf(row sheet.Row, column string) string { return strings.TrimPrefix(row.Cells[column], "'") }

func personIn(t *sheet.Table, row sheet.Row) (Entry, error) {
	if len(row.Surplus) > 0 {
		if len(t.Names) > 1 {
			return Entry{}, fault.Invalid.New("line %d has %d columns, and the header has %d: put values that contain %q in quotes",
				row.Line, len(t.Names)+len(row.Surplus), len(t.Names), t.Delimiter)
		}
		row.Cells[t.Names[0]] += ", " + strings.Join(row.Surplus, ", ") // "Lovelace, Ada"
	}
	address := cellOf(row, "email")
	joined := strings.TrimSpace(cellOf(row, "first name") + " " + cellOf(row, "last name"))
	name := cmp.Or(cellOf(row, "login"), address, cellOf(row, "name"), joined)
	if name == "" {
		return Entry{}, fault.Invalid.New("line %d has no login, e-mail address or name", row.Line)
	}
	return Entry{Line: row.Line, Name: name, Address: address}, nil
}

package accounting

import (
	"fmt"
	"slices"

	"acquired/cmd/acquired/cli/argtype"
	"acquired/server/shared/sheet"
)

// Rows are charged while the file is being read, so it would be too late if a later row contradicted the order of day
// and month that was assumed for them. A spreadsheet is therefore read up to these limits first. In a larger one, each
// date is interpreted on its own.
const (
	maxSurveyLines = 100_000
	maxSurveyBytes = 16 << 20
)

// A survey holds the rows of a spreadsheet, read in advance. It answers questions that no single row can, such as the
// order of day and month in dates, or the decimal mark.
type survey struct {
	table
	rows []row
	// lines has the line in which each row begins.
	lines []int
	// hasAllRows is set if no rows are missing.
	hasAllRows bool
	// mayHideRows is set if a quoted cell has a line that looks like a row.
	mayHideRows bool
}

// surveyOf reads the remaining rows of a table without consuming them.
func surveyOf(t *table) *survey {
	s := &survey{table: *t}
	s.in = &sheet.Reader{Delimiter: t.in.Delimiter}
	s.in.Lines, s.hasAllRows = t.in.Copy(maxSurveyLines, maxSurveyBytes)
	for s.in.First() != nil {
		first := s.in.Peek(0)
		cells, lines := s.quotedCells()
		if lines == 0 {
			cells, lines = s.unquotedCells(first.Text), 1
		}
		if first.TooLong || !isEmptyRow(cells) && !s.isHeader(cells) {
			s.rows = append(s.rows, row{s.index, cells})
			s.lines = append(s.lines, first.Number)
		}
		if s.sheet != nil {
			s.checkForHiddenRows(s.in.Ahead(lines))
		}
		s.in.Drop(lines)
	}
	return s
}

// settleStyle tells the sheet what its rows show about its numbers and dates.
func (s *survey) settleStyle() {
	var numbers []string
	for _, r := range s.rows {
		for _, column := range s.sheet.numeric {
			numbers = append(numbers, r.get(column))
		}
	}
	s.sheet.hasDecimalPoint = s.sheet.Decimal == "" && sheet.ShowDecimalPoint(numbers)
	if s.sheet.DateOrder == "" && s.hasAllRows {
		s.sheet.DateOrder = s.dateOrder()
		s.sheet.isOrderInferred = s.sheet.DateOrder != ""
	}
}

// checkCosts refuses a FOCUS file that has a cost in the style of a country with decimal commas. Its other rows cannot
// be charged either, because 2.500 may then be thousands.
func (s *survey) checkCosts() error {
	for i, r := range s.rows {
		for _, column := range s.costs {
			cell := r.get(column)
			if sheet.IsPlainNumber(cell) {
				continue
			}
			if _, err := sheet.ParseNumber(cell, sheet.Comma); err == nil {
				return fmt.Errorf("line %d: a spreadsheet has saved the cost %q in a local style, and may have changed others: import the provider's original file", s.lines[i], cell)
			}
		}
	}
	return nil
}

// checkForHiddenRows sets mayHideRows if the lines that quotes have joined into one row look like several rows. It is
// normal for either the first or the last line to look like a row, because one of them holds the row's own date.
func (s *survey) checkForHiddenRows(lines []sheet.Line) {
	if len(lines) == 1 {
		return
	}
	first, middle, last := lines[0], lines[1:len(lines)-1], lines[len(lines)-1]
	if slices.ContainsFunc(middle, s.looksLikeRow) || s.looksLikeRow(first) && s.looksLikeRow(last) {
		s.mayHideRows = true
		s.sheet.warnOnce("quotes", fmt.Sprintf("quotes join lines %d to %d, which look like several rows: check for a stray quote", first.Number, last.Number))
	}
}

var fullYear = argtype.LazyRegexp(`\d{4}`)

func (s *survey) looksLikeRow(l sheet.Line) bool {
	r := row{s.index, s.split(l.Text)}
	return len(r.cells) == len(s.columns) && slices.ContainsFunc(s.datesOf(r), fullYear().MatchString)
}

func (s *survey) datesOf(r row) []string {
	start, _ := sheet.SplitTime(s.field(r, "start"))
	end, _ := sheet.SplitTime(s.field(r, "end"))
	return []string{start, end}
}

// dateOrder returns the order of day and month that the sheet's dates imply, or "" if they do not settle it. A row
// with more cells than columns may have its dates in the wrong columns, so it can confirm or contradict an order but
// cannot establish one.
func (s *survey) dateOrder() string {
	var certain, doubtful []string
	dated := make([]sheet.DatedRow, len(s.rows))
	for i, r := range s.rows {
		dates := s.datesOf(r)
		dated[i] = sheet.DatedRow{Line: s.lines[i], Dates: dates}
		surplus := r.cells[min(len(s.columns), len(r.cells)):]
		if isEmptyRow(surplus) {
			certain = append(certain, dates...)
		} else {
			doubtful = append(doubtful, dates...)
		}
	}
	if s.mayHideRows || len(doubtful) > 0 && sheet.DateOrder(slices.Concat(certain, doubtful)) != sheet.DateOrder(certain) {
		return ""
	}
	order, warning := sheet.InferDateOrder(dated)
	if warning != "" {
		s.sheet.warnOnce("settling line", warning)
	}
	return order
}

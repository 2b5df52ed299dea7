package sheet

import (
	"fmt"
	"slices"
	"strings"
)

// A DatedRow has the dates in one line of a sheet, without their times of day.
type DatedRow struct {
	Line  int
	Dates []string
}

// InferDateOrder is the function of that name for some columns of a table.
func (t *Table) InferDateOrder(columns ...string) (order, warning string) {
	rows := make([]DatedRow, len(t.Rows))
	for i, r := range t.Rows {
		rows[i].Line = r.Line
		for _, column := range columns {
			rows[i].Dates = append(rows[i].Dates, r.Cells[column])
		}
	}
	return InferDateOrder(rows)
}

// InferDateOrder returns "dmy" or "mdy" if the rows settle the order of day and month, or else "". A date such as
// 13/03/2026 settles the order, whereas 03/04/2026 depends on it. If a single line settles the order for ambiguous
// dates, the warning names that line. The order is then "" if that line may be mistyped: other lines depend on it, and
// the opposite order would put all dates into its month.
func InferDateOrder(rows []DatedRow) (order, warning string) {
	var dates []string
	for _, r := range rows {
		dates = append(dates, r.Dates...)
	}
	inferred := DateOrder(dates)
	if inferred == "" {
		return "", ""
	}
	line := onlySettlingLine(rows)
	if line == 0 {
		return inferred, ""
	}
	months, dependentLines := monthsIn(opposite(inferred), rows)
	decidesOtherLines := slices.ContainsFunc(dependentLines, func(dependent int) bool { return dependent != line })
	switch {
	case len(dependentLines) == 0:
		return inferred, ""
	case months == 1 && decidesOtherLines:
		return "", fmt.Sprintf("only line %d puts %s, and the other order would put all dates into its month: correct its date if it is mistyped, or give --date-order",
			line, describe(inferred))
	}
	return inferred, fmt.Sprintf("only line %d puts %s, and the other dates are read in that order: check its date, or give --date-order", line, describe(inferred))
}

// DateOrder returns "dmy" or "mdy" if one of the dates can only be read in that order and none contradicts it, or else "".
func DateOrder(dates []string) string {
	var dayFirst, monthFirst bool
	for _, date := range slices.Compact(slices.Sorted(slices.Values(dates))) {
		text := midnight().ReplaceAllString(date, "")
		if !yearLast().MatchString(text) {
			continue
		}
		// A date with dots has the day first anyway, and says nothing about the order of dates with slashes.
		if strings.Contains(text, ".") {
			return ""
		}
		_, errDayFirst := ParseDay(text, "dmy")
		_, errMonthFirst := ParseDay(text, "mdy")
		dayFirst = dayFirst || errDayFirst == nil && errMonthFirst != nil
		monthFirst = monthFirst || errMonthFirst == nil && errDayFirst != nil
	}
	switch {
	case dayFirst == monthFirst:
		return ""
	case dayFirst:
		return "dmy"
	}
	return "mdy"
}

// onlySettlingLine returns the line whose dates can be read in only one order, or 0 unless there is exactly one.
func onlySettlingLine(rows []DatedRow) int {
	line := 0
	for _, r := range rows {
		if DateOrder(r.Dates) == "" {
			continue
		}
		if line != 0 {
			return 0
		}
		line = r.Line
	}
	return line
}

// monthsIn counts the distinct months of all dates, reading ambiguous dates in the given order. It also returns the
// lines that have ambiguous dates.
func monthsIn(order string, rows []DatedRow) (count int, dependentLines []int) {
	months := make(map[string]bool)
	for _, r := range rows {
		for _, date := range r.Dates {
			day, err := ParseDay(date, "")
			if err != nil {
				day, err = ParseDay(date, order)
				if err == nil {
					dependentLines = append(dependentLines, r.Line)
				}
			}
			if err == nil {
				months[day.Format("2006-01")] = true
			}
		}
	}
	return len(months), dependentLines
}

func opposite(order string) string {
	if order == "dmy" {
		return "mdy"
	}
	return "dmy"
}

func describe(order string) string {
	if order == "dmy" {
		return "the day before the month"
	}
	return "the month before the day"
}

package person

import (
	"slices"
	"strings"

	"acquired/proto/fault"
	"acquired/server/shared/sheet"
)

// This file reads the columns of a class list that can say that a person has left. A status that is not listed here is
// refused, because guessing would give access to somebody who has left, or keep a student out.

// These lists are in the form that sheet.Normalize returns.
var (
	// withdrawalCodes are how registrars abbreviate a drop or a withdrawal.
	withdrawalCodes = strings.Fields("w wd wf wp dd dw")
	// presentStatuses include years of study and roles, which some lists have as their status.
	presentStatuses = strings.Fields(`active current enrolled enroled registered webregistered reregistered confirmed accepted
		admitted approved added invited attending ok e re rw notdropped notwithdrawn
		student undergraduate undergrad graduate grad postgraduate bachelor master masters phd doctoral postdoc
		freshman sophomore junior senior fulltime parttime audit auditor guest ta instructor teacher staff faculty`)
	yesMarks = strings.Fields("yes y true x 1")
	noMarks  = strings.Fields("no n false 0 na null notdropped notwithdrawn")
)

// HeadingDetail is the detail of a refusal that has the heading of a column which the user could ignore.
const HeadingDetail = "heading"

type statusColumn struct {
	position      int
	name, heading string
}

type statusColumns []statusColumn

func statusColumnsOf(t *sheet.Table) (columns statusColumns) {
	for i, name := range t.Names {
		column := statusColumn{i, name, t.Headings[i]}
		switch name {
		case "status", "student status", "enrollment", "dropped", "still enrolled":
			columns = append(columns, column)
		case "state": // which can also be part of a postal address, such as OK for Oklahoma
			hasStatus := func(cells []string) bool {
				_, isKnown := column.read(column.cellIn(cells))
				return isKnown && len(sheet.Normalize(column.cellIn(cells))) > 2
			}
			if slices.ContainsFunc(t.AllCells, hasStatus) {
				columns = append(columns, column)
			}
		}
	}
	return columns
}

// hasDropped reports whether a column says that the person of a row has left. If none does, all must be understood.
func (columns statusColumns) hasDropped(line int, cells []string) (_ bool, err error) {
	for _, column := range columns {
		cell := column.cellIn(cells)
		hasLeft, isKnown := column.read(cell)
		if hasLeft {
			return true, nil
		}
		if !isKnown && err == nil {
			const problem = "line %d: %s in the column %s is an unknown status: change it to %s, or delete the row or the column"
			err = fault.Invalid.New(problem, line, fault.Quote(cell), fault.Quote(column.heading), column.choices()).With(HeadingDetail, column.heading)
		}
	}
	return false, err
}

func (c statusColumn) cellIn(cells []string) string {
	if c.position >= len(cells) {
		return ""
	}
	return cells[c.position]
}

func (c statusColumn) choices() string {
	if c.name == "dropped" || c.name == "still enrolled" {
		return "yes or no"
	}
	return "enrolled or dropped"
}

func (c statusColumn) read(cell string) (hasLeft, isKnown bool) {
	status := sheet.Normalize(cell)
	switch {
	case sheet.IsInactive(cell), slices.Contains(withdrawalCodes, status):
		return true, true
	case c.name == "enrollment" && status == "d": // in other columns, "D" can mean doctoral
		return true, true
	case c.name == "still enrolled": // an empty cell could mean either
		hasLeft = slices.Contains([]string{"no", "n", "false", "0"}, status)
		return hasLeft, hasLeft || slices.Contains(yesMarks, status) || slices.Contains(presentStatuses, status)
	case c.name == "dropped":
		hasLeft = slices.Contains(yesMarks, status) || isDate(cell)
		return hasLeft, hasLeft || isEmptyStatus(cell) || slices.Contains(noMarks, status)
	}
	return false, isEmptyStatus(cell) || slices.Contains(presentStatuses, status)
}

func isEmptyStatus(cell string) bool { return cell == "" || cell == "-" }

func isDate(cell string) bool {
	_, errDayFirst := sheet.ParseDay(cell, "dmy")
	_, errMonthFirst := sheet.ParseDay(cell, "mdy")
	return errDayFirst == nil || errMonthFirst == nil
}

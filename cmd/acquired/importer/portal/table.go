package portal

import (
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"acquired/server/shared/sheet"
)

// A row is one line of a file, with the file's settings for parsing it.
type row struct {
	sheet.Row
	file      string
	dateOrder string
	delimiter string
}

func (r row) hasColumn(name string) bool {
	_, ok := r.Cells[name]
	return ok
}

// isExported reports whether a row has a status, as rows from a portal's database do. Such a row may name a
// person who has left, or have no amount. In a file typed by hand, these are errors.
func (r row) isExported() bool { return r.Cells["status"] != "" }

func hasStatus(r row, statuses ...string) bool {
	return slices.Contains(statuses, sheet.Normalize(r.Cells["status"]))
}

func isActive(r row) bool {
	return hasStatus(r, "", "active", "approved", "enrolled", "new", "ok", "paid", "renewalrequested")
}

// noActiveAllocation is the status that the queries for ColdFront give projects and members without access.
const noActiveAllocation = "noactiveallocation"

func isInactive(r row) bool {
	return sheet.IsInactive(r.Cells["status"]) || hasStatus(r, "pending", "pendingadd", noActiveAllocation)
}

// read parses a file into rows, and skips rows of totals.
func (p *planner) read(file File, columns []sheet.Column) (rows []row, _ error) {
	if file.Name == "" {
		return nil, nil
	}
	columns = append(columns, sheet.Column{Name: "status", Headings: []string{"state"}})
	t, err := sheet.Format{Columns: columns, Renamed: p.Columns}.Read(file.Text)
	if broken, ok := errors.AsType[*sheet.LineError](err); ok {
		return nil, fmt.Errorf("%s:%d: %v", file.Name, broken.Line, broken.Err)
	}
	if errors.Is(err, sheet.ErrNoHeader) {
		return nil, errNoHeader(file.Name, columns)
	}
	if err != nil {
		return nil, err
	}
	if err := p.skipTotals(file.Name, t); err != nil {
		return nil, err
	}
	dateOrder := p.dateOrderOf(file.Name, t)
	for _, r := range t.Rows {
		clearNulls(r)
		rows = append(rows, row{Row: r, file: file.Name, dateOrder: dateOrder, delimiter: t.Delimiter})
	}
	return rows, p.checkHeadings(file.Name, t)
}

// dateOrderOf returns the order of a file's dates, or "" if neither the flag nor the dates settle it.
func (p *planner) dateOrderOf(file string, t *sheet.Table) string {
	if p.DateOrder != "" {
		return p.DateOrder
	}
	order, warning := t.InferDateOrder("start", "end")
	if warning != "" {
		p.Warnings = append(p.Warnings, file+": "+warning)
	}
	return order
}

// skipTotals removes the rows of totals from a table of awards. It refuses one that could also be an award.
func (p *planner) skipTotals(file string, t *sheet.Table) error {
	if p.NoTotals || !slices.Contains(t.Names, "amount") {
		return nil
	}
	var totals sheet.Totals
	var awards []sheet.Row
	for i, r := range t.Rows {
		amount, _ := sheet.ParseNumber(numberOf(r.Cells["amount"]), p.Decimal)
		c := sheet.Candidate{
			Cells: t.AllCells[i], Numbers: []*big.Rat{amount},
			Dates: []string{r.Cells["start"], r.Cells["end"]}, Names: []string{r.Cells["project"], r.Cells["status"]},
		}
		// A project can be called "total". If there is none, the row is refused later.
		if r.Cells["end"] != "" {
			c.KnownName = r.Cells["project"]
		}
		switch v := totals.Check(c); {
		case !v.IsTotals, !v.AddsUp && v.Label == r.Cells["project"]:
			awards = append(awards, r)
		case v.MayBeData:
			return fmt.Errorf("%s:%d: %v, or give --no-totals if all rows are awards", file, r.Line, v.Refusal())
		default:
			p.Warnings = append(p.Warnings, fmt.Sprintf("%s:%d: skipped a row of totals", file, r.Line))
		}
	}
	t.Rows = awards
	return nil
}

// clearNulls empties the numbers and dates that MySQL's clients print as missing.
func clearNulls(r sheet.Row) {
	for _, column := range []string{"amount", "used", "start", "end"} {
		if cell := r.Cells[column]; cell == "NULL" || cell == `\N` {
			r.Cells[column] = ""
		}
	}
}

func errNoHeader(file string, columns []sheet.Column) error {
	var required []string
	for _, c := range columns {
		if c.Required {
			required = append(required, c.Name)
		}
	}
	return fmt.Errorf("%s has no header with the columns %s: rename the headings, or map them with --column HEADING=NAME", file, strings.Join(required, ", "))
}

func (p *planner) checkHeadings(file string, t *sheet.Table) error {
	var ignored []string
	for i, name := range t.Names {
		switch first := slices.Index(t.Names, name); {
		case name == "" && t.Headings[i] != "":
			ignored = append(ignored, t.Headings[i])
		case name != "" && first < i:
			return fmt.Errorf("%s: the headings %q and %q both mean %s: ignore one with --column HEADING=-", file, t.Headings[first], t.Headings[i], name)
		}
	}
	if len(ignored) > 0 {
		p.Warnings = append(p.Warnings, fmt.Sprintf("%s: these columns are ignored: %s", file, strings.Join(ignored, ", ")))
	}
	return nil
}

package accounting

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"acquired/server/shared/sheet"
)

// handlingTotals wraps handle so that a row of totals is never charged. It is skipped if it has no date or name, and
// otherwise refused.
func (t *table) handlingTotals(handle func(Line) error) func(Line) error {
	var totals sheet.Totals
	measures := slices.Sorted(maps.Keys(t.sheet.Measures))
	return func(l Line) error {
		if _, isSkipped := errors.AsType[Skip](l.Err); isSkipped || l.cells == nil {
			return handle(l)
		}
		switch v := totals.Check(t.candidate(row{t.index, l.cells}, measures)); {
		case !v.IsTotals:
		case !v.MayBeData:
			l = Line{Number: l.Number, Err: Skip{Reason: "a row of totals"}}
		case l.Err == nil:
			l = Line{Number: l.Number, Err: fmt.Errorf("%w, or give --no-totals if all rows are usage", v.Refusal())}
		default:
			l.Err = fmt.Errorf("%w; %w", l.Err, v.Refusal())
		}
		return handle(l)
	}
}

func (t *table) candidate(r row, measures []string) sheet.Candidate {
	account := t.field(r, "account")
	c := sheet.Candidate{
		Cells: r.cells,
		Dates: []string{t.field(r, "start"), t.field(r, "end")},
		Names: []string{account, t.field(r, "id"), t.field(r, "consumer"), t.field(r, "instance"), t.field(r, "space"), t.field(r, "region")},
	}
	if t.sheet.HasProject != nil && t.sheet.HasProject(account) {
		c.KnownName = account
	}
	for _, measure := range measures {
		for column := range strings.SplitSeq(strings.ToLower(t.sheet.Measures[measure]), "*") {
			n, _ := t.sheet.quantity(r.get(column), measure)
			c.Numbers = append(c.Numbers, n)
		}
	}
	return c
}

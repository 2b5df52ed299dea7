package portal

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestADateThatSettlesTheOrderAlone(t *testing.T) {
	for _, c := range []struct {
		name, order   string
		periods, ends []string
		warning       string
	}{
		{"one mistyped date", "", []string{",06/01/2030", ",06/02/2030", ",14/06/2030"}, []string{"refused", "refused", "Jun 14"}, "f: only line 4 "},
		{"a correct date", "", []string{",04/03/2030", ",25/03/2030"}, []string{"Mar 4", "Mar 25"}, "f: only line 3 "},
		{"a single award", "", []string{"01/07/2030,31/12/2030"}, []string{"Dec 31"}, "f: only line 2 "},
		{"a single award that could be for one month", "", []string{"09/12/2030,12/20/2030"}, []string{"Dec 20"}, "f: only line 2 "},
		{"two lines", "", []string{",06/01/2030", ",14/06/2030", ",14/06/2030"}, []string{"Jan 6", "Jun 14", "Jun 14"}, ""},
		{"no date depends on it", "", []string{",2030-06-01", ",06/06/2030", ",14/06/2030"}, []string{"Jun 1", "Jun 6", "Jun 14"}, ""},
		{"the flag", "dmy", []string{",25/03/2030", ",03/04/2030"}, []string{"Mar 25", "Apr 3"}, ""},
	} {
		p := new(planner)
		p.DateOrder = c.order
		rows, err := p.read(File{"f", "project,amount,start,end\nlab,1," + strings.Join(c.periods, "\nlab,1,")}, allocationColumns())
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		var ends []string
		for _, r := range rows {
			end, err := p.dayIn(r, "end")
			if err != nil {
				ends = append(ends, "refused")
			} else {
				ends = append(ends, end.Format("Jan 2"))
			}
		}
		warnings := strings.Join(p.Warnings, "\n")
		if !slices.Equal(ends, c.ends) || !strings.HasPrefix(warnings, c.warning) || c.warning == "" && warnings != "" {
			t.Errorf("%s: got %q with the warnings %q, want %q with %q", c.name, ends, warnings, c.ends, c.warning)
		}
	}
}

func TestTotalsAreNoAwards(t *testing.T) {
	const above = "Project,Amount,End,Description\nlab,100,2030-06-30,Pilot\nlab,200 EUR,2030-12-31,Main\n"
	const refused = 0
	for _, c := range []struct {
		rows     string
		noTotals bool
		awards   int
	}{
		{"lab,300,2030-12-31,Total", false, refused},
		{"lab,300,2030-12-31,Total for the lab", false, refused},
		{"lab,300,2030-12-31,Total", true, 3},
		{"lab,300,2030-12-31,Renewal", false, 3},
		{"lab,50,2030-12-31,Total synthesis of taxol", false, 3},
		{"total,300,2030-12-31,", false, 3},
		{"lab Total,300,,\nbio,5,2030-12-31,\nGrand Total,305,,", false, 3},
	} {
		p := new(planner)
		p.NoTotals = c.noTotals
		rows, err := p.read(File{"f", above + c.rows}, allocationColumns())
		if len(rows) != c.awards || c.awards == refused && !strings.Contains(fmt.Sprint(err), "f:4: this looks like a row of totals") {
			t.Errorf("%+v: got %d awards and %v", c, len(rows), err)
		}
	}
}

package sheet_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/server/shared/sheet"
)

var members = sheet.Format{Columns: []sheet.Column{{Name: "login", Required: true}, {Name: "end"}}, MaxRows: 2}

func TestAShortRowHasEveryColumnWithoutPadding(t *testing.T) {
	table, err := members.Read("login,end" + strings.Repeat(",", 16382) + "\nada\n")
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]sheet.Row{{Line: 2, Cells: map[string]string{"login": "ada", "end": ""}}}, table.Rows); diff != "" {
		t.Errorf("rows (-want +got):\n%s", diff)
	}
	if got := len(table.AllCells[0]); got != 1 {
		t.Errorf("the row keeps %d cells, want 1", got)
	}
}

func TestReadingStopsAtTheRowLimit(t *testing.T) {
	const full = "login,end\nada\n,\nlogin,end\nbo\n"
	if _, err := members.Read(full); err != nil {
		t.Errorf("two rows, a blank one and a repeated header: %v", err)
	}
	if _, err := members.Read(full + "cy\n\"broken"); !errors.Is(err, sheet.ErrTooManyRows) {
		t.Errorf("three rows: got %v, want %v", err, sheet.ErrTooManyRows)
	}
}

func TestColumnsAreLimited(t *testing.T) {
	wide := strings.Repeat(",", 16384)
	for want, text := range map[string]string{"line 2": "Title\nlogin" + wide, "line 3": "Title\nlogin\nada" + wide} {
		_, err := members.Read(text)
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "more than 16384 columns") {
			t.Errorf("got %v, want too many columns in %s", err, want)
		}
	}
}

func TestOnlyARepeatedHeadingThatIsUsedIsRefused(t *testing.T) {
	if _, err := members.Read("login,Note,Note,,\nada,a,b,,\n"); err != nil {
		t.Errorf("unused headings: %v", err)
	}
	const want = `line 2: columns 2 and 3 are both headed "End"`
	if _, err := members.Read(",Planned,Actual\nlogin,End,end\nada,,\n"); err == nil || !strings.HasPrefix(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

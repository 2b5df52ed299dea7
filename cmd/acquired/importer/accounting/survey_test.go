package accounting

import (
	"encoding/csv"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/google/go-cmp/cmp"
)

func bookingOptions() Options {
	return Options{
		Format: "table", Zone: time.UTC, Digits: 6,
		Fields: map[string]string{"account": "Lab", "end": "Date"}, Measures: map[string]string{"hours": "Hours"},
	}
}

// A bookingSheet is a generated file, and the outcome of each row as describe writes it, without the line.
type bookingSheet struct {
	text    string
	options Options
	want    []string
}

func randomBookings(random *rand.Rand) bookingSheet {
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	s := bookingSheet{options: bookingOptions()}
	layouts := map[string]string{"dmy": pick("02/01/2006", "2-1-2006"), "mdy": pick("01/02/2006", "1/2/2006")}
	order, clock, mark := pick("dmy", "mdy"), pick("", " 15:04", " 3:04 PM"), pick(".", ",")
	s.options.DateOrder = pick("", "", order)
	hours := func(minutes int) string { // spreadsheets save 15 digits
		return strings.Replace(strconv.FormatFloat(float64(minutes)/60, 'g', 15, 64), ".", mark, 1)
	}

	rows := [][]string{{"Lab", "Date", "Hours", "Note"}}
	var needOrder []int
	var days []time.Time
	total, isSettled := 0, false
	for i := range 1 + random.IntN(5) {
		month, day, minutes := 1+random.IntN(12), 1+random.IntN(18), 1+random.IntN(600)
		at := time.Date(2026, time.Month(month), day, 0, 0, 0, 0, time.UTC)
		if clock != "" {
			at = at.Add(time.Duration(random.IntN(24*60)) * time.Minute)
		}
		note := pick("", "12/25/2026", "25/12/2026", "two\nlines", "moved\nfrom,12/25/2026,\nto;25/12/2026;\nthen", `a 5" wafer`, "subtotalled")
		rows = append(rows, []string{"lab", at.Format(layouts[order] + clock), hours(minutes), note})
		millionths := (minutes*1_000_000 + 30) / 60
		s.want = append(s.want, fmt.Sprint("lab ", at.Format("01-02T15:04 "), float64(millionths)/1e6))
		total += minutes
		days = append(days, at)
		isSettled = isSettled || day > 12
		if day <= 12 && day != month {
			needOrder = append(needOrder, i)
		}
	}

	switch ending := pick("none", "labelled", "bare", "undated", "contradiction"); {
	case ending == "labelled":
		rows = append(rows, []string{pick("Total", "SUM:", "Summe", "Total for December"), "", hours(total), ""})
		s.want = append(s.want, "skip")
	case ending == "bare":
		rows = append(rows, []string{"", "", hours(total), ""})
		s.want = append(s.want, "skip")
	case ending == "undated":
		rows = append(rows, []string{pick("lab", "other", "total-lab"), "", hours(total), pick("", "Total")})
		s.want = append(s.want, "refuse")
	case ending == "contradiction" && s.options.DateOrder == "":
		rows = append(rows, []string{"lab", "25/12/2026", "1", ""}, []string{"lab", "12/25/2026", "1", ""})
		s.want = append(s.want, "lab 12-25T00:00 1", "lab 12-25T00:00 1")
		isSettled = false
	}
	if (!isSettled || looksMistyped(days)) && s.options.DateOrder == "" {
		for _, i := range needOrder {
			s.want[i] = "refuse"
		}
	}
	s.text = saveRandomly(random, rows)
	return s
}

// saveRandomly chooses the delimiter, the line ends, the place of the notes, and how many empty rows follow.
func saveRandomly(random *rand.Rand, rows [][]string) string {
	for range random.IntN(3) {
		rows = append(rows, make([]string, 4))
	}
	notesAt := 1 + random.IntN(3)
	for _, cells := range rows {
		cells[notesAt], cells[3] = cells[3], cells[notesAt]
	}
	var file strings.Builder
	w := csv.NewWriter(&file)
	w.Comma, w.UseCRLF = rune(",;\t"[random.IntN(3)]), random.IntN(2) == 0
	_ = w.WriteAll(rows) // a strings.Builder never fails
	return file.String()
}

// outcomesOf is describe without the numbers of the lines.
func outcomesOf(t *testing.T, text string, o Options) (outcomes []string, ids map[string]bool) {
	t.Helper()
	outcomes, ids, err := describe(strings.NewReader(text), o)
	if err != nil {
		t.Fatalf("%v, in\n%.500s", err, text)
	}
	for i, line := range outcomes {
		_, outcomes[i], _ = strings.Cut(line, " ")
	}
	return outcomes, ids
}

func TestARowIsAcceptedIfItHasOneMeaning(t *testing.T) {
	t.Parallel()
	for seed := range uint64(1000) {
		s := randomBookings(rand.New(rand.NewPCG(seed, 0)))
		got, _ := outcomesOf(t, s.text, s.options)
		if diff := cmp.Diff(s.want, got); diff != "" {
			t.Fatalf("seed %d (-want +got):\n%s\nin\n%s", seed, diff, s.text)
		}
	}
}

func TestLastRows(t *testing.T) {
	t.Parallel()
	const above = "Lab,Date,Hours,Note\na,2026-03-02,1,\nb,2026-03-02,2,\n"
	for rows, want := range map[string]string{
		"Total,,2.99,":                   "skip",
		"Sum,,,":                         "skip",
		",Grand total,3":                 "skip",
		",,4,":                           "refuse",
		",,3,Ada stayed longer":          "refuse",
		"Total Energies,,4,":             "refuse",
		"Total,soon,3,":                  "refuse",
		"Total,2026-03-02,3,":            "refuse",
		"Total,,3,\na,2026-03-02,1,":     "skip; a 03-02T00:00 1",
		"sum,2026-03-02,1,\nsum,,4,":     "refuse; skip",
		",2026-03-02,1,\n,,4,":           " 03-02T00:00 1; skip",
		"Total,,3,\"\na,2026-03-02,1,\"": "refuse",
		"a,2026-03-02,1,\"x\nTotal,,4,":  "a 03-02T00:00 1; skip",
	} {
		outcomes, _ := outcomesOf(t, above+rows, bookingOptions())
		if got := strings.Join(outcomes[2:], "; "); got != want {
			t.Errorf("%q: got %q, want %q", rows, got, want)
		}
	}
}

func TestOnlyLongFractionsAreRounded(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		cell, formula string
		digits        int
		want          string
	}{
		{"1.333333333333", "Hours", 4, "1.3333"},
		{"1.33333333333333", "Hours*60", 6, "80"},
		{"2.77777777777778E-04", "Hours", 6, "0.000278"},
		{"0.000244140625", "Hours*4096", 0, "1"},
		// The importer refuses these, because they have more digits than the plan.
		{"1.33333333333", "Hours", 6, "1.33333333333"},
		{"1.333333333333", "Hours", 3, "1.333333333333"},
		{"1.333333", "Hours*Hours", 6, "1.777776888889"},
	} {
		o := bookingOptions()
		o.Digits, o.Measures["hours"] = c.digits, c.formula
		got, _ := outcomesOf(t, "Lab,Date,Hours\na,2026-03-02,"+c.cell, o)
		if got[0] != "a 03-02T00:00 "+c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestASettledOrderGivesTheIDsOfTheFlag(t *testing.T) {
	t.Parallel()
	const text = "Lab,Date,Hours\na,03/12/2026,1\na,03/12/2026,1\na,25/12/2026,2\n"
	o := bookingOptions()
	_, got := outcomesOf(t, text+"Total,,4\n", o)
	o.DateOrder = "dmy"
	_, want := outcomesOf(t, text, o)
	if len(got) != 3 || !maps.Equal(got, want) {
		t.Errorf("got the ids %v, want %v", got, want)
	}
}

func TestOnlyTheWholeFileSettlesTheOrder(t *testing.T) {
	t.Parallel()
	const start = "Lab,Date,Hours\na,03/12/2026,1\na,25/12/2026,1\n"
	blank := func(lines int) io.Reader { return strings.NewReader(strings.Repeat("\n", lines)) }
	for _, c := range []struct {
		name string
		rest io.Reader
		want string
	}{
		{"as many lines as allowed", blank(100_000 - 2), "2 a 12-03T00:00 1"},
		{"too many lines", blank(100_000 - 1), "2 refuse"},
		{"too many bytes", strings.NewReader(strings.Repeat(strings.Repeat(" ", 1<<19)+"\n", 32)), "2 refuse"},
		{"a late contradiction", io.MultiReader(blank(5000), strings.NewReader("a,12/25/2026,1\n")), "2 refuse"},
		{"a contradiction between stray quotes", strings.NewReader("\"a,12/25/2026,1\nb\",2026-12-25,1\n"), "2 refuse"},
		{"a file that breaks off", io.MultiReader(blank(70_000), iotest.ErrReader(io.ErrClosedPipe)), "2 refuse"},
	} {
		got, _, err := describe(io.MultiReader(strings.NewReader(start), c.rest), bookingOptions())
		if len(got) == 0 || got[0] != c.want {
			t.Errorf("%s: got %q, %v, want first %q", c.name, got, err, c.want)
		}
	}
}

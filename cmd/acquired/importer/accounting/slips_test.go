package accounting

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// readWithWarnings returns the outcome of each row, and all warnings as one text.
func readWithWarnings(t *testing.T, text string, o Options) (outcomes []string, warnings string) {
	t.Helper()
	o.Warn = func(warning string) { warnings += warning + "\n" }
	outcomes, _ = outcomesOf(t, text, o)
	return outcomes, warnings
}

func needsOrder(day time.Time) bool { return day.Day() <= 12 && day.Day() != int(day.Month()) }

// looksMistyped reports whether correct dates read like a sheet for one month with one mistyped date.
func looksMistyped(days []time.Time) bool {
	late := slices.DeleteFunc(slices.Clone(days), func(day time.Time) bool { return day.Day() <= 12 })
	if len(late) != 1 {
		return false
	}
	staysOutside := func(day time.Time) bool { return day.Day() <= 12 && day.Day() != int(late[0].Month()) }
	return !slices.ContainsFunc(days, staysOutside)
}

func randomDays(random *rand.Rand, months int) []time.Time {
	days := make([]time.Time, 1+random.IntN(8))
	firstMonth, lastDay := 1+random.IntN(10), 4+random.IntN(25)
	for i := range days {
		month := time.Month(firstMonth + random.IntN(months))
		days[i] = time.Date(2026, month, 1+random.IntN(lastDay), 0, 0, 0, 0, time.UTC)
	}
	return days
}

// sheetOfDays books an hour on each day. The row with the index mistyped has its date in the other order.
func sheetOfDays(random *rand.Rand, days []time.Time, mistyped int) string {
	layouts := []string{"02/01/2006", "01/02/2006"}
	if random.IntN(2) == 0 {
		slices.Reverse(layouts)
	}
	rows := [][]string{{"Lab", "Date", "Hours", "Note"}}
	for i, day := range days {
		layout := layouts[0]
		if i == mistyped {
			layout = layouts[1]
		}
		rows = append(rows, []string{"lab", day.Format(layout), "1", ""})
	}
	return saveRandomly(random, rows)
}

func hourOn(day time.Time) string { return day.Format("lab 01-02T15:04") + " 1" }

func TestOneMistypedDateMovesNoOtherRow(t *testing.T) {
	t.Parallel()
	for seed := range uint64(250) {
		random := rand.New(rand.NewPCG(seed, 0))
		days := randomDays(random, 1)
		mistyped := random.IntN(len(days))
		text := sheetOfDays(random, days, mistyped)
		got, _ := readWithWarnings(t, text, bookingOptions())
		for i, day := range days {
			if i != mistyped && got[i] != "refuse" && got[i] != hourOn(day) {
				t.Fatalf("seed %d: got %q, want %q or a refusal, in\n%s", seed, got[i], hourOn(day), text)
			}
		}
	}
}

func TestCorrectDatesNeedAFlagOnlyIfTheyLookMistyped(t *testing.T) {
	t.Parallel()
	lookAlikes := 0
	for seed := range uint64(250) {
		random := rand.New(rand.NewPCG(seed, 0))
		days := randomDays(random, 1+random.IntN(3))
		swapsEarlyDays := random.IntN(3) == 0 // look-alikes are rare otherwise
		var settlingLines []int
		for i, day := range days {
			if day.Day() > 12 {
				settlingLines = append(settlingLines, i+2)
			} else if swapsEarlyDays {
				days[i] = time.Date(2026, time.Month(day.Day()), int(day.Month()), 0, 0, 0, 0, time.UTC)
			}
		}
		var want []string
		for _, day := range days {
			if needsOrder(day) && (len(settlingLines) == 0 || looksMistyped(days)) {
				want = append(want, "refuse")
			} else {
				want = append(want, hourOn(day))
			}
		}
		text := sheetOfDays(random, days, -1)
		got, warnings := readWithWarnings(t, text, bookingOptions())
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatalf("seed %d (-want +got):\n%s\nin\n%s", seed, diff, text)
		}
		wantWarning := len(settlingLines) == 1 && slices.ContainsFunc(days, needsOrder)
		if wantWarning && looksMistyped(days) {
			lookAlikes++
		}
		if strings.Contains(warnings, "only line") != wantWarning || wantWarning && !strings.Contains(warnings, fmt.Sprintf("only line %d ", settlingLines[0])) {
			t.Fatalf("seed %d: got the warnings %q, although the lines %v settle the order, in\n%s", seed, warnings, settlingLines, text)
		}
	}
	if lookAlikes == 0 {
		t.Error("no correct sheet looked mistyped")
	}
}

func TestTotalsAreNotChargedAndBookingsAreNotSkipped(t *testing.T) {
	t.Parallel()
	for seed := range uint64(250) {
		random := rand.New(rand.NewPCG(seed, 0))
		o := bookingOptions()
		o.Fields["id"], o.Measures["help"] = "Id", "Help"
		o.HasProject = func(account string) bool { return account == "Suma" }
		text, bookings := "Id,Lab,Date,Hours,Help\n", 1+random.IntN(4)
		var want []string
		totalHours, totalHelp := 0, 0
		for i := range bookings {
			hours, help := 1+random.IntN(3), random.IntN(4)/3
			text += fmt.Sprintf("%d,lab,2026-03-02,%d,%d\n", i, hours, help)
			want = append(want, fmt.Sprintf("lab 03-02T00:00 %d %d", help, hours))
			totalHours, totalHelp = totalHours+hours, totalHelp+help
		}
		hours := totalHours
		start, outcome := "Total,,", "skip"
		switch random.IntN(5) {
		case 0: // a booking that has lost its first cells
			start, hours, totalHelp, outcome = ",,", totalHours+1, 0, "refuse"
		case 1:
			start, outcome = "Total,lab,2026-03-31", "refuse"
		case 2: // a booking of a lab with that name
			start, hours, totalHelp = "9,Suma,2026-03-31", totalHours+1, 0
			outcome = fmt.Sprintf("Suma 03-31T00:00 0 %d", hours)
		case 3: // a booking that is the sum by chance
			start, outcome = "9,lab,2026-03-31", fmt.Sprintf("lab 03-31T00:00 %d %d", totalHelp, hours)
		}
		text += fmt.Sprintf("%s,%d,%d\n", start, hours, totalHelp)
		got, _ := outcomesOf(t, text, o)
		if diff := cmp.Diff(append(want, outcome), got); diff != "" {
			t.Fatalf("seed %d (-want +got):\n%s\nin\n%s", seed, diff, text)
		}
	}
}

func TestRowsWithALabel(t *testing.T) {
	t.Parallel()
	const one = "a,2026-03-02,1,\n"
	// want has a letter for each row: it is charged, skipped or refused.
	for _, c := range []struct{ name, rows, want string }{
		{"a label in a note", one + one + "a,2026-03-31,2,Grand total:", "ccr"},
		{"a label without the sum", one + one + "a,2026-03-31,5,Total", "ccr"},
		{"an account without a project", one + one + "Total,2026-03-31,2,", "ccr"},
		{"an account with a project", one + one + "Sum,2026-03-31,2,", "ccc"},
		{"such an account and a label", one + one + "Sum,2026-03-31,2,Total", "ccr"},
		{"more words and the sum", one + one + "a,2026-03-31,2,Total RNA", "ccr"},
		{"more words and no sum", one + one + "a,2026-03-31,3,Total RNA", "ccc"},
		{"a date and no words", one + one + ",2026-03-31,2,", "ccr"},
		{"dated subtotals", one + "a,2026-03-31,1,Subtotal\n" + one + "a,2026-03-31,1,Subtotal\n" + one, "crcrc"},
		{"Excel's subtotals", one + one + "a Total,,2,\n" + one + "a Total,,1,\nGrand Total,,3,", "ccscss"},
		{"totals above the rows", "Total,,2,\n" + one + one, "scc"},
		{"a month without usage", "a,2026-03-02,0,\na,2026-03-03,0,\nTotal,,0,", "ccs"},
	} {
		o := bookingOptions()
		o.HasProject = func(account string) bool { return account == "Sum" }
		outcomes, _ := outcomesOf(t, "Lab,Date,Hours,Note\n"+c.rows, o)
		got := ""
		for _, outcome := range outcomes {
			if outcome != "skip" && outcome != "refuse" {
				outcome = "charged"
			}
			got += outcome[:1]
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestWithNoTotalsNoRowIsTakenForTotals(t *testing.T) {
	t.Parallel()
	o := bookingOptions()
	o.NoTotals = true
	got, _ := outcomesOf(t, "Lab,Date,Hours,Machine\na,2026-03-02,1,Summa\nTotal,,1,", o)
	if diff := cmp.Diff([]string{"a 03-02T00:00 1", "refuse"}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestNumbersInAMeasureDoNotDecideOnTotals(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, rows, wantLast string
		measures             map[string]string
	}{
		{"a month without usage", "a,2026-03-02,0\na,2026-03-03,0\nTotal,,0", "skip", map[string]string{"hours": "Hours", "sessions": "1"}},
		{"a booking without a date", "a,2026-03-02,1\na,2026-03-03,1\n,,3", "refuse", map[string]string{"minutes": "Hours*60"}},
	} {
		o := bookingOptions()
		o.Measures = c.measures
		got, _ := readWithWarnings(t, "Lab,Date,Hours\n"+c.rows, o)
		if got[len(got)-1] != c.wantLast {
			t.Errorf("%s: got %q, want last %q", c.name, got, c.wantLast)
		}
	}
}

func TestLastRowsWithTwoMeasures(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, rows, wantLast string }{
		{"a rounded total", "a,2026-03-02,0.33,0\na,2026-03-03,1.33,0\nTotal,,1.67,0", "skip"},
		{"a small rounded total", "a,2026-03-02,0.33,0\na,2026-03-03,0.33,0\nTotal,,0.67,0", "skip"},
		{"a total with a unit", "a,2026-03-02,1,0\na,2026-03-03,2.5,0\nTotal,,3.5 h,0", "skip"},
		{"a total of 0 and a blank", "a,2026-03-02,2,0\na,2026-03-03,-2,0\nTotal,,0,", "skip"},
		{"a booking without a date", "a,2026-03-02,1,0\na,2026-03-03,1,0\nSuma,,3,0", "refuse"},
		{"one measure adds up by chance", "a,2026-03-02,1,5\na,2026-03-03,2,10\nSuma,2026-03-04,1,15", "Suma 03-04T00:00 15 1"},
		{"the sum of one row and a zero", "a,2026-03-02,0,0\na,2026-03-03,2,0\nSuma,2026-03-04,2,0", "Suma 03-04T00:00 0 2"},
		{"a dated total with a blank", "a,2026-03-02,1,5\na,2026-03-03,2,10\nTotal,2026-03-31,3,", "refuse"},
		{"a dated total that is rounded", "a,2026-03-02,0.33,5\na,2026-03-03,1.33,10\nTotal,2026-03-31,1.67,15", "refuse"},
	} {
		o := bookingOptions()
		o.Measures["help"] = "Help"
		o.HasProject = func(account string) bool { return account == "Suma" }
		got, _ := readWithWarnings(t, "Lab,Date,Hours,Help\n"+c.rows, o)
		if got[len(got)-1] != c.wantLast {
			t.Errorf("%s: got %q, want last %q", c.name, got, c.wantLast)
		}
	}
}

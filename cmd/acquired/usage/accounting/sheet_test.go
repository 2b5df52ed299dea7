package accounting

import (
	"encoding/csv"
	"fmt"
	"maps"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

// sheetStyle is how a country's spreadsheets write numbers and dates.
type sheetStyle struct{ group, mark, date, clock, decimalFlag, orderFlag string }

var sheetStyles = []sheetStyle{
	{"", ".", "2006-01-02", "T15:04:05", "point", ""}, {",", ".", "1/2/2006", " 3:04 PM", "point", "mdy"},
	{",", ".", "02/01/2006", " 15:04", "point", "dmy"}, {".", ",", "02.01.2006", " 15:04", "comma", ""},
	{"\u202f", ",", "02/01/2006", " 15:04:05", "comma", "dmy"}, {"’", ".", "2.1.2006", ", 15:04", "point", ""},
	{".", ",", "2006-01-02", " 15:04", "comma", ""}, {",", ".", "Jan 2, 2006", " 3:04:05\u202fPM", "point", ""},
}

func (s sheetStyle) number(n *big.Rat) string {
	whole, fraction, hasFraction := strings.Cut(FormatDecimal(n), ".")
	if len(whole) > 3 {
		whole = whole[:len(whole)-3] + s.group + whole[len(whole)-3:]
	}
	if hasFraction {
		return whole + s.mark + fraction
	}
	return whole
}

// randomSheet returns bookings in hours, or sizes on a day, and what each row means.
func randomSheet(random *rand.Rand, style sheetStyle, zone *time.Location) (text string, want []string) {
	var file strings.Builder
	file.WriteString([]string{"", "\ufeff", "Core facility, March\n\n", "sep=;\n"}[random.IntN(4)])
	w := csv.NewWriter(&file)
	w.Comma, w.UseCRLF = rune(",;\t"[random.IntN(3)]), random.IntN(2) == 0
	rows := [][]string{{"Lab", "Date", "Used"}}
	isStorage := random.IntN(2) == 0
	for range 1 + random.IntN(4) {
		at := time.Date(2026, time.Month(1+random.IntN(12)), 1+random.IntN(28), 8+random.IntN(12), 30, 0, 0, zone)
		eighths := 1 + random.Int64N(80)
		used, date, day := big.NewRat(eighths, 8), at.Format(style.date+style.clock), at.UTC().Format(time.RFC3339)
		cell := style.number(used)
		if isStorage {
			used, date, day = big.NewRat(125*eighths, 1), at.Format(style.date), at.Format(time.DateOnly)
			cell = style.number(used)
		} else if random.IntN(3) == 0 {
			cell = time.Unix(eighths*450, 0).UTC().Format(time.TimeOnly)
		}
		rows = append(rows, []string{"lab", date, cell})
		want = append(want, FormatDecimal(used)+" "+day)
	}
	_ = w.WriteAll(rows) // a strings.Builder never fails
	return file.String(), want
}

// TestASheetKeepsItsMeaningHoweverItIsSaved: with the flags every row is right. Without them it is
// right, or the refusal names a flag. What a program could have written is read as before, with a warning.
func TestASheetKeepsItsMeaningHoweverItIsSaved(t *testing.T) {
	t.Parallel()
	outcomes := make(map[string]int)
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		style, zone := sheetStyles[random.IntN(len(sheetStyles))], time.FixedZone("", 3600*(random.IntN(21)-8))
		text, want := randomSheet(random, style, zone)
		hasFlags, isWarned := seed%2 == 0, false
		o := Options{
			Format: "table", Zone: zone, Fields: map[string]string{"account": "Lab", "end": "Date"}, Measures: map[string]string{"used": "Used"},
			NotInSeconds: map[string]bool{"used": true}, Warn: func(string) { isWarned = true },
		}
		if hasFlags {
			o.Decimal, o.DateOrder, o.DurationUnit = style.decimalFlag, style.orderFlag, "hours"
		}
		err := Read(strings.NewReader(text), o, func(l Line) error {
			switch {
			case l.Err == Skip{Reason: "text before the header"}:
				return nil
			case l.Err != nil && (hasFlags || !strings.Contains(l.Err.Error(), " --")):
				return l.Err
			case l.Err != nil:
				outcomes["refused"]++
			case strings.HasPrefix(l.Record.Measures[0].Quantity+" "+time.Unix(0, l.Record.EndUnixNanos).UTC().Format(time.RFC3339), want[0]):
				outcomes["right"]++
			case isWarned && !hasFlags && style.date == time.DateOnly && strings.Contains(text, "Lab,Date"):
				outcomes["as before"]++
			default:
				return fmt.Errorf("got %v, want %s", l.Record, want[0])
			}
			want = want[1:]
			return nil
		})
		if err != nil || len(want) > 0 {
			t.Fatalf("seed %d: %v, with %d rows left of\n%s", seed, err, len(want), text)
		}
	}
	t.Log(outcomes)
}

func TestARowWithoutAnIDIsTheSameInAnotherStyle(t *testing.T) {
	t.Parallel()
	_, plain, _ := describe(strings.NewReader("Lab Name,End,Hours\na,2026-03-02,1.5\na,2026-03-02 10:00,1536.25\n"), mapped)
	_, german, _ := describe(strings.NewReader("Lab Name;End;Hours\na;02.03.2026;1,5\na;2.3.2026 10:00;1.536,25\n"), mapped)
	if len(plain) != 2 || !maps.Equal(plain, german) {
		t.Errorf("got the ids %v and %v", plain, german)
	}
}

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

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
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
// right, or the refusal names a flag.
func TestASheetKeepsItsMeaningHoweverItIsSaved(t *testing.T) {
	t.Parallel()
	outcomes := make(map[string]int)
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		style, zone := sheetStyles[random.IntN(len(sheetStyles))], time.FixedZone("", 3600*(random.IntN(21)-8))
		text, want := randomSheet(random, style, zone)
		hasFlags := seed%2 == 0
		o := Options{
			Format: "table", Zone: zone, Fields: map[string]string{"account": "Lab", "end": "Date"}, Measures: map[string]string{"used": "Used"},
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

func TestCellsWithoutACertainMeaningAreRefused(t *testing.T) {
	t.Parallel()
	o := bookingOptions()
	o.Fields["id"] = "Id"
	for rows, want := range map[string]string{
		"1,a,2026-03-02,12.500\n2,a,2026-03-02,1.250": "refuse; refuse",
		"1,a,2026-03-02,1.250\n2,a,2026-03-02,0.5":    "a 03-02T00:00 1.25; a 03-02T00:00 0.5",
		"1.23E+11,a,2026-03-02,1":                     "refuse",
		"\"1,23457E+11\",a,2026-03-02,1":              "refuse",
		"1,1.23E+11,2026-03-02,1":                     "refuse",
		// These are whole: a well of a plate, a version, R's 100000, and a quantity.
		"1E11,a,2026-03-02,1\n1.23,a,2026-03-02,1":     "a 03-02T00:00 1; a 03-02T00:00 1",
		"1e+05,a,2026-03-02,1\n2,a,2026-03-02,1.2E+01": "a 03-02T00:00 1; a 03-02T00:00 12",
	} {
		outcomes, _ := outcomesOf(t, "Id,Lab,Date,Hours\n"+rows, o)
		if got := strings.Join(outcomes, "; "); got != want {
			t.Errorf("%q: got %q, want %q", rows, got, want)
		}
	}
}

// The ids are those that release 0.9 gave these rows. With others, a repeated import would charge them twice.
func TestRowsKeepTheirIDs(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"Lab,Date,Hours\na,2026-03-02,1.5\n":                                        "33648272fd6bf9934325afbdfb121304-1",
		"Lab;Date;Hours;Ger\xe4t\r\na;02.03.2026;1,5;M\xfcller\r\n":                 "3894bed40097fae186943f243e4d1272-1",
		`"Lab","Date","Hours","5"" wafer"` + "\n" + `"a","2026-03-02","1.5","x, y"`: "b524f19358ace5a566ae743c57f2844b-1",
		"Lab,Date,Hours,Note,Note,\na,2026-03-02,1.5,x,y,z\n":                       "bea2e41c16f9ebe9dd52312f48288c26-1",
		"Lab,Date,Hours,\"Note\n(optional)\"\na,2026-03-02,1.5,x\n":                 "8210d423aaf1944cefef286dda8b1640-1",
		"Lab Date Hours\na 2026-03-02 2.5\n":                                        "2946c4416575b1b6e50b525da75efb93-1",
	} {
		for _, named := range []encoding.Encoding{nil, charmap.Windows1252} {
			o := bookingOptions()
			o.Encoding = named
			if _, ids := outcomesOf(t, text, o); len(ids) != 1 || !ids[want] {
				t.Errorf("%q in the encoding %v: got %v, want %s", text, named, ids, want)
			}
		}
	}
}

func TestANamedEncodingIsRightOrRefused(t *testing.T) {
	t.Parallel()
	const text = "Lab,Date,Hours,Note\nDvo\xf8\xe1k,2026-03-02,1,\na,2026-03-02,2,\x9d\n"
	for _, c := range []struct {
		named encoding.Encoding
		want  string
	}{
		{nil, "refuse; a 03-02T00:00 2"},
		{charmap.Windows1250, "Dvořák 03-02T00:00 1; a 03-02T00:00 2"},
		{unicode.UTF8, "refuse; refuse"},
	} {
		o := bookingOptions()
		o.Encoding = c.named
		outcomes, _ := outcomesOf(t, text, o)
		if got := strings.Join(outcomes, "; "); got != c.want {
			t.Errorf("%v: got %q, want %q", c.named, got, c.want)
		}
	}
}

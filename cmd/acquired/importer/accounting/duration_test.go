package accounting

import (
	"fmt"
	"math/big"
	"regexp"
	"strings"
	"testing"
	"time"
)

// readBooking returns the quantity and the warnings for a sheet with one cell, in a plan with a unit of time.
func readBooking(t *testing.T, cell, formula, flag string, unit time.Duration) (quantity string, warnings []string, refusal error) {
	t.Helper()
	o := Options{
		Format: "table", Zone: time.UTC, Fields: map[string]string{"id": "Id", "end": "Date"}, Measures: map[string]string{"used": formula},
		DurationUnit: flag, TimeUnits: map[string]time.Duration{"used": unit},
		Warn: func(text string) { warnings = append(warnings, text) },
	}
	err := Read(strings.NewReader("Id,Date,Duration,Seats\n1,2026-03-02,"+cell+",2\n"), o, func(l Line) error {
		if refusal = l.Err; refusal == nil {
			quantity = l.Record.Measures[0].Quantity
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return quantity, warnings, refusal
}

func TestADurationIsRightOrRefusedWithAdviceThatIsRight(t *testing.T) {
	t.Parallel()
	advised := regexp.MustCompile(`give --duration-unit (\w+)(?: --measure 'used=(.*?)')?`)
	for _, unit := range []time.Duration{time.Millisecond, time.Second, time.Minute, 30 * time.Minute, time.Hour, 4 * time.Hour} {
		want := FormatDecimal(big.NewRat(int64(2*90*time.Minute), int64(unit)))
		for _, cell := range []string{"1:30", "01:30:00", "0-01:30:00"} {
			for flag := range secondsIn {
				t.Run(fmt.Sprint(unit, " ", cell, " ", flag), func(t *testing.T) {
					got, _, refusal := readBooking(t, cell, "Duration*Seats", flag, unit)
					if refusal == nil {
						if got != want {
							t.Errorf("got %s, want %s", got, want)
						}
						return
					}
					pieces := advised.FindAllStringSubmatch(refusal.Error(), -1)
					if len(pieces) == 0 && (unit != time.Second || cell != "1:30") {
						t.Errorf("got %v, want advice", refusal)
					}
					for _, advice := range pieces {
						formula := advice[2]
						if formula == "" {
							formula = "Duration*Seats"
						}
						got, warnings, err := readBooking(t, cell, formula, advice[1], unit)
						if got != want || err != nil || len(warnings) > 0 {
							t.Errorf("%s: got %s (%v, %q), want %s", advice[0], got, err, warnings, want)
						}
					}
				})
			}
		}
	}
}

func TestANumberMustConvertADurationExactly(t *testing.T) {
	t.Parallel()
	const refused = ""
	for _, test := range []struct {
		cell, formula, flag string
		unit                time.Duration
		want                string
	}{
		{"1:30", "Duration*60", "hours", time.Minute, "90"},
		{"1.5", "Duration*60", "hours", time.Minute, "90"},
		{"1:30", "2*60*Duration", "hours", time.Minute, "180"},
		{"01:30:00", "Duration*2", "minutes", time.Minute, "180"},
		{"1:30", "Duration*2", "hours", time.Minute, refused},
		{"1:30", "120*Duration", "hours", time.Minute, refused},
		{"1:30", "Duration*1", "hours", time.Minute, refused},
		{"01:30:00", "Duration*0.000278", "", time.Hour, refused},
		{"90", "Duration", "hours", time.Minute, "90"},
		{"01:30:00", "Duration*60", "", time.Minute, refused},
		{"01:30:00", "Duration", "minutes", 0, "90"},
		{"01:30:00", "Duration", "", 0, refused},
		{"04:00:00", "Duration", "hours", 24 * time.Hour, refused},
		{"04:00:00", "Duration*0.125", "hours", 24 * time.Hour, refused},
	} {
		if got, _, err := readBooking(t, test.cell, test.formula, test.flag, test.unit); got != test.want {
			t.Errorf("%+v: got %q (%v)", test, got, err)
		}
	}
}

func TestAFactorForGPUsDoesNotHideThatThePlanCountsHours(t *testing.T) {
	if _, _, err := readBooking(t, "01:30:00", "Duration*2", "", time.Hour); err == nil || !strings.Contains(err.Error(), "give --duration-unit hours") {
		t.Errorf("without the flag: got %v, want a refusal that names it", err)
	}
	if got, _, err := readBooking(t, "01:30:00", "Duration*2", "hours", time.Hour); got != "3" {
		t.Errorf("with the flag: got %q and %v, want 3", got, err)
	}
}

func TestADurationOfZeroFitsEveryUnit(t *testing.T) {
	for _, cell := range []string{"0:00", "00:00:00"} {
		if got, _, err := readBooking(t, cell, "Duration", "hours", time.Minute); got != "0" || err != nil {
			t.Errorf("%s: got %q and %v, want 0", cell, got, err)
		}
	}
}

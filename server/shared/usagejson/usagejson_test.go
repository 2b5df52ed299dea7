package usagejson

import (
	"strings"
	"testing"
	"time"
)

func TestTime(t *testing.T) {
	t.Parallel()
	minute := time.Date(2027, 1, 31, 15, 4, 0, 0, time.UTC).UnixNano()
	exact := minute + 5123e6
	for text, want := range map[string]int64{
		"2027-01-31T15:04:05.123456+00:00":                    exact, // Python: isoformat
		"2027-01-31 16:04:05.123456+01:00":                    exact, // str
		"2027-01-31T16:04:05.123+0100":                        exact, // strftime
		"1801407845.1239":                                     exact, // time.time
		"2027-01-31T15:04:05.123999999Z":                      exact, // Go: JSON
		"2027-01-31 16:04:05.123456 +0100 CET m=+0.000012301": exact, // String
		"2027-01-31 18:04:05.123 +0300 +03":                   exact,
		"1801407845123456789":                                 exact,
		"0001-01-01T00:00:00Z":                                0,
		"2027-01-31T16:04:05.123+01:00[Europe/Zurich]":        exact, // Java
		"2027-01-31T15:04Z":                                   minute,
		"1801407845123":                                       exact,
		"1.801407845123E9":                                    exact,
	} {
		if got, err := Time(text); got != want || err != nil {
			t.Errorf("%s is %d, %v; want %d", text, got, err, want)
		}
	}
	for text, want := range map[string]string{
		"2027-01-31T15:04:05.123456": "no time zone", "2027-01-31 15:04:05 CET": "not a time", "Unknown": "not a time",
		"20270131": "not a time", "20270131150405": "not a time", "9999999999": "not a time", "2027-02-30T00:00:00Z": "not a time",
	} {
		if _, err := Time(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

func TestDecimal(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"1e-05": "0.00001", "1.0E10": "10000000000", "-1.25e+1": "-12.5", "1.50": "1.50", "1e999999999": "1e999999999", "NaN": "NaN",
	} {
		if got := Decimal(text); got != want {
			t.Errorf("%s is %s, want %s", text, got, want)
		}
	}
}

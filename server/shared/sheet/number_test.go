package sheet

import (
	"strings"
	"testing"
)

func TestParseNumber(t *testing.T) {
	const refused = ""
	for _, c := range []struct{ cell, decimal, want string }{
		{"1.5", "", "1.500"}, {"1,5", "", "1.500"}, {"-1,5", "", "-1.500"}, {"0.125", "", "0.125"}, {"1.6E+3", "", "1600.000"},
		{"1.234,5", "", "1234.500"}, {"1,234.5", "", "1234.500"}, {"1.234.567", "", "1234567.000"}, {"1\u202f250", "", "1250.000"},
		{"1.250", Point, "1.250"}, {"1.250", Comma, "1250.000"}, {"1,250", Point, "1250.000"}, {"1,250", Comma, "1.250"},
		{"1.250", "", refused}, {"-1.250", "", refused}, {"+1.250", "", refused}, {"12,500", "", refused},
		{"1.5", Comma, refused}, {"1,5", Point, refused}, {"1,23,4", "", refused}, {"", "", refused}, {"NaN", "", refused}, {"1/2", "", refused},
	} {
		got := refused
		if n, err := ParseNumber(c.cell, c.decimal); err == nil {
			got = n.FloatString(3)
		}
		if got != c.want {
			t.Errorf("%q with the mark %q: got %q, want %q", c.cell, c.decimal, got, c.want)
		}
	}
}

func TestShowDecimalPoint(t *testing.T) {
	for cells, want := range map[string]bool{"1.250 0.5": true, "1.250 0.125": true, "1.250 12.500 3": false, "1.250 0.5 1,5": false, "1.250 1.250.000": false} {
		if got := ShowDecimalPoint(strings.Fields(cells)); got != want {
			t.Errorf("%s: got %t, want %t", cells, got, want)
		}
	}
}

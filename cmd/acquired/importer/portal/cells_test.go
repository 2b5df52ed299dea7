package portal

import (
	"strings"
	"testing"

	"acquired/cmd/acquired/importer/award"
)

func TestParseAmount(t *testing.T) {
	for _, c := range []struct{ cell, decimal, want string }{
		{"500000", "", "500000"}, {"500000.00 su", "", "500000"}, {"1,234.5", "", "1234.5"}, {"1.234,5", "", "1234.5"},
		{"1,500,000", "", "1500000"}, {"1.500.000", "", "1500000"}, {"1\u00a0500,25", "", "1500.25"}, {"1’500", "", "1500"},
		{"0,125", "", "0.125"}, {"12,5", "", "12.5"}, {"1,500", "point", "1500"}, {"1,500", "comma", "1.5"}, {"1.500", "comma", "1500"},
		{"1,500", "", ""}, {"1.500", "", ""}, {"12,5", "point", ""}, {"1,23,456", "", ""}, {"1.234,5", "point", ""},
		{"1E+06", "", ""}, {"5k", "", ""}, {"5 EUR", "", ""}, {"-5", "", ""}, {"", "", ""}, {"5.", "", ""},
	} {
		got := ""
		if amount, err := parseAmount(c.cell, c.decimal, "SU"); err == nil {
			got = award.Format(amount)
		}
		if got != c.want {
			t.Errorf("%q with the decimal %q: got %q, want %q", c.cell, c.decimal, got, c.want)
		}
	}
}

func TestReadTable(t *testing.T) {
	for text, line := range map[string]int{
		"project,user\nphysics,\"Nair, Priya\"\n":                             2,
		"sep=;\nUsername;Project\nNair, Priya;physics\n;\n":                   3,
		"Members, 2027\n\n\tProject Name\tLogin\n\n\tphysics \tNair, Priya\n": 5,
		"project, user,,\nproject, user,,\nphysics, \"Nair, Priya\",,":        3,
	} {
		rows, err := new(planner).read(File{"f", text}, memberColumns())
		if err != nil || len(rows) != 1 {
			t.Errorf("%q: got %+v, %v, want one row", text, rows, err)
			continue
		}
		if r := rows[0]; r.Line != line || r.Cells["project"] != "physics" || r.Cells["user"] != "Nair, Priya" {
			t.Errorf("%q: got %+v, want physics and Nair, Priya in line %d", text, r, line)
		}
	}
	for text, want := range map[string]string{
		"":                                  "no header with the columns project, user",
		"project,user,login\n":              "both mean user",
		"title\nproject,user\na,\"b\nc,d\n": "f:3: ",
	} {
		if _, err := new(planner).read(File{"f", text}, memberColumns()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want an error with %q", text, err, want)
		}
	}
}

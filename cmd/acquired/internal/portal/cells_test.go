package portal

import (
	"strings"
	"testing"
	"time"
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
			got = formatAmount(amount)
		}
		if got != c.want {
			t.Errorf("%q with the decimal %q: got %q, want %q", c.cell, c.decimal, got, c.want)
		}
	}
}

func TestParseDay(t *testing.T) {
	for _, c := range []struct{ cell, order, want string }{
		{"2027-02-01", "", "2027-02-01"}, {"2027-02-01 00:00:00", "", "2027-02-01"}, {"1.2.2027", "", "2027-02-01"},
		{"31/12/2027", "", "2027-12-31"}, {"12/31/2027 0:00", "", "2027-12-31"}, {"1/1/2027", "", "2027-01-01"},
		{"01/02/2027", "dmy", "2027-02-01"}, {"01/02/2027", "mdy", "2027-01-02"}, {"1-Feb-2027", "", "2027-02-01"}, {"Feb. 1, 2027", "", "2027-02-01"},
		{"01/02/2027", "", ""}, {"31/12/2027", "mdy", ""}, {"1/2/27", "dmy", ""}, {"46419", "", ""}, {"2027-02-30", "", ""}, {"9999-12-31", "", ""},
	} {
		got := ""
		if day, err := parseDay(c.cell, c.order); err == nil {
			got = day.Format(time.DateOnly)
		}
		if got != c.want {
			t.Errorf("%q in the order %q: got %q, want %q", c.cell, c.order, got, c.want)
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
		table, err := readTable("f", text, memberColumns(), nil)
		if err != nil || len(table.rows) != 1 {
			t.Errorf("%q: got %+v, %v, want one row", text, table, err)
			continue
		}
		if r := table.rows[0]; r.line != line || r.cells["project"] != "physics" || r.cells["user"] != "Nair, Priya" {
			t.Errorf("%q: got %+v, want physics and Nair, Priya in line %d", text, r, line)
		}
	}
	for text, want := range map[string]string{
		"":                                  "no header with the columns project, user",
		"project,user,login\n":              "both mean user",
		"title\nproject,user\na,\"b\nc,d\n": "f:3: ",
	} {
		if _, err := readTable("f", text, memberColumns(), nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want an error with %q", text, err, want)
		}
	}
}

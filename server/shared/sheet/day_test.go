package sheet

import (
	"testing"
	"time"
)

func TestParseDay(t *testing.T) {
	for _, c := range []struct{ cell, order, want string }{
		{"2027-02-01", "", "2027-02-01"}, {"2027-02-01 00:00:00", "", "2027-02-01"}, {"1.2.2027", "", "2027-02-01"},
		{"31/12/2027", "", "2027-12-31"}, {"12/31/2027 0:00", "", "2027-12-31"}, {"1/1/2027", "", "2027-01-01"},
		{"01/02/2027", "dmy", "2027-02-01"}, {"01/02/2027", "mdy", "2027-01-02"}, {"1-Feb-2027", "", "2027-02-01"}, {"Feb. 1, 2027", "", "2027-02-01"},
		{"01/02/2027", "", ""}, {"31/12/2027", "mdy", ""}, {"1/2/27", "dmy", ""}, {"46419", "", ""}, {"2027-02-30", "", ""}, {"9999-12-31", "", ""},
	} {
		got := ""
		if day, err := ParseDay(c.cell, c.order); err == nil {
			got = day.Format(time.DateOnly)
		}
		if got != c.want {
			t.Errorf("%q in the order %q: got %q, want %q", c.cell, c.order, got, c.want)
		}
	}
}

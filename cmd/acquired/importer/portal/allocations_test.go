package portal

import (
	"testing"
	"time"
)

func TestTimeOfAnExport(t *testing.T) {
	now := time.Date(2027, 1, 31, 14, 30, 0, 0, time.UTC)
	for _, cell := range []string{"2027-01-31 14:30:00", "2027-01-31T14:30:00Z", "2027-01-31 15:30:00.25+01", "2027-01-31 20:00:00+05:30", "2027-01-31 14:30:00+0000"} {
		if got, err := parseExportTime(cell, now); err != nil || !got.After(now) || got.Unix() != now.Unix() {
			t.Errorf("%s: got %v and %v, want just after %v", cell, got, err, now)
		}
	}
	for _, cell := range []string{"2027-01-31", "1/31/27 14:30", "2027-01-31 15:30:00", "0001-01-01 00:00:00"} {
		if got, err := parseExportTime(cell, now); err == nil {
			t.Errorf("%s: got %v, want an error", cell, got)
		}
	}
}

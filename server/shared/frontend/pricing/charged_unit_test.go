package pricing

import (
	"testing"

	pb "acquired/proto/acquired/v1"
)

func TestChargedUnit(t *testing.T) {
	for _, test := range []struct {
		measure, function, unit string
		per                     uint64
		want                    string
	}{
		{"servers", "gauge", "server-month", month, "server-month (30 days)"},
		{"servers", "gauge", "server-month", 730 * hour, "server-month"},
		{"servers", "max", "server-month", 1, "server-month"},
		{"months", "sum", "month", 1, "month"},
		{"days", "sum", "3 months", 90, "3 months (a month is 30 days)"},
		{"days", "sum", "year", 365, "year (365 days)"},
		{"storage", "sum", "GB-month", month << 30, "GiB-month (30 days)"},
		{"bytes", "gauge", "GB-month", month * 1e9, "GB-month (30 days)"},
		{"bytes", "max", "gigabyte-month", 1 << 30, "GiB-month"},
		{"memory", "sum", "GB-hour", hour << 10, "GiB-hour"},
		{"gib", "sum", "GB", 1, "GiB"},
		{"gb", "sum", "GB", 1, "GB"},
	} {
		if got := ChargedUnit(&pb.UsageMetric{Name: test.measure, Function: test.function, Unit: test.unit, Per: test.per}); got != test.want {
			t.Errorf("%+v: got %q", test, got)
		}
	}
}

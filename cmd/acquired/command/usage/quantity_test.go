package usage

import (
	"testing"

	pb "acquired/proto/acquired/v1"
)

func TestReportShortensLongQuantities(t *testing.T) {
	for exact, want := range map[string]string{
		"": "", "10140": "10140", "101.00001": "101.00001",
		"48179.982222222222222222": "48179.98", "-0.000277777778": "-0.000277", "0.00000001": "<0.000001",
	} {
		if got := roundedQuantity(&pb.UsageRow{Quantity: exact}); got != want {
			t.Errorf("%s: got %s, want %s", exact, got, want)
		}
	}
}

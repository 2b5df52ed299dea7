package statement

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	pb "acquired/proto/acquired/v1"
)

func TestFOCUS(t *testing.T) {
	t.Parallel()
	s := &pb.UsageStatementResponse{Month: "2026-12", Assets: []*pb.UsageAssetStatement{{Asset: "EUR", Lines: []*pb.UsageStatementLine{
		{Kind: "usage", Period: "2026-12", Metric: "calls", Quantity: "1.5", Price: "0.05", Amount: "0.07"},
		{Kind: "jobs", Period: "2026-12", Person: "/user/ada", Amount: "2.00"},
		{Kind: "correction", Period: "2026-10", Metric: "calls", Quantity: "0", Price: "0.04", Amount: "-1.00"},
		{Kind: "write-off", Period: "2026-12", Amount: "-0.07"},
		{Kind: "payment", Period: "2026-12", Amount: "-2.00"},
		{Kind: "uncharged", Period: "2026-12", Metric: "calls", Quantity: "2", Price: "3", Amount: "6.00"},
	}}}}
	rows, err := FOCUS(s, "us")
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, row := range rows[1:] {
		var cells []string
		for _, name := range []string{"ChargeCategory", "ChargeClass", "ChargePeriodEnd", "PricingQuantity", "ListCost", "BilledCost"} {
			cells = append(cells, row[slices.Index(rows[0], name)])
		}
		got = append(got, strings.Join(cells, ","))
	}
	want := []string{
		"Usage,,2027-01-01T00:00:00Z,1.5,0.075,0.07",
		"Usage,,2027-01-01T00:00:00Z,1,2,2.00",
		"Usage,Correction,2026-11-01T00:00:00Z,,-1.00,-1.00",
		"Adjustment,,2027-01-01T00:00:00Z,,-0.07,-0.07",
		"Usage,,2027-01-01T00:00:00Z,2,6,0",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	s.Assets[0].Asset = "HOUR"
	if _, err := FOCUS(s, "us"); err == nil {
		t.Error("an asset that is no currency was exported")
	}
}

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
		"Usage,,2027-01-01T00:00:00Z,2.00,2,2.00",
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

func TestFOCUSIdentifiers(t *testing.T) {
	t.Parallel()
	const vm = "/resource/cloud/vm"
	usage := func(version uint32, class, price string) *pb.UsageStatementLine {
		return &pb.UsageStatementLine{Kind: "usage", Resource: vm, Plan: "basic", Metric: "cores", Quantity: "1", Price: price, PriceVersion: version, Class: class}
	}
	lines := []*pb.UsageStatementLine{
		usage(1, "", "2"), usage(1, "external", "5"), usage(1, "teaching", "2"), usage(1, "", "1.5"), usage(9, "", "2"),
		{Kind: "jobs", Resource: vm, Plan: "basic", Amount: "2.00"},
		{Kind: "jobs", Resource: vm, Plan: "basic", Amount: "3.00"},
		{Kind: "correction", Resource: vm, Plan: "basic", Amount: "-1.00", Reason: "outage"},
		{Kind: "storage", Resource: "/resource/storage/hot", Plan: "storage", Amount: "4.00"},
		{Kind: "claims", Resource: "/resource/licence", Amount: "4.00"},
	}
	export := FOCUSExport{Categories: map[string]string{"/resource/cloud": "Compute"}, Plans: func(string) ([]*pb.UsagePlan, error) {
		return []*pb.UsagePlan{{Name: "basic", Version: 1, Metrics: []*pb.UsageMetric{{
			Name: "cores", Prices: []*pb.UsagePrice{{Asset: "EUR", Amount: "2.0"}}, ClassPrices: []*pb.ClassPrice{{Class: "external", Asset: "EUR", Amount: "5"}},
		}}}}, nil
	}}
	rows, err := export.Rows(&pb.UsageStatementResponse{Assets: []*pb.UsageAssetStatement{{Asset: "EUR", Lines: lines}}})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, row := range rows {
		var cells []string
		for _, name := range []string{"ChargeCategory", "ServiceCategory", "ResourceId", "SkuMeter", "SkuPriceId", "ListUnitPrice"} {
			cells = append(cells, row[slices.Index(export.Header(), name)])
		}
		got = append(got, strings.Join(cells, ","))
	}
	want := []string{
		"Usage,Compute,/resource/cloud/vm,cores,cloud/vm/basic/cores#v1/standard/EUR,2",
		"Usage,Compute,/resource/cloud/vm,cores,cloud/vm/basic/cores#v1/external/EUR,5",
		"Usage,Compute,/resource/cloud/vm,cores,cloud/vm/basic/cores#v1/teaching/EUR,2",
		"Usage,Compute,/resource/cloud/vm,cores,cloud/vm/basic/cores#v1/standard/EUR@1.5,1.5",
		"Usage,Compute,/resource/cloud/vm,cores,cloud/vm/basic/cores#v9/standard/EUR@2,2",
		"Usage,Compute,/resource/cloud/vm,jobs,cloud/vm/basic/jobs#EUR,1",
		"Usage,Compute,/resource/cloud/vm,jobs,cloud/vm/basic/jobs#EUR,1",
		"Credit,Compute,/resource/cloud/vm,,,",
		"Usage,Storage,/resource/storage/hot,storage,storage/hot/storage/storage#EUR,1",
		"Usage,Other,/resource/licence,claims,licence/claims#EUR,1",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

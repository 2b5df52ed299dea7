package abacus

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	pb "acquired/proto/acquired/v1"
)

func TestSegment(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"us:42": "us~3A42", "a~b": "a~7Eb", "+a+b": "~2Ba+b", "é": "~C3~A9", "a.b-c_d@e": "a.b-c_d@e"} {
		if got := segment(name); got != want {
			t.Errorf("%s is %s, want %s", name, got, want)
		}
	}
}

// TestReportOfAbacus: the example of its demonstration. Every level has the same charge.
func TestReportOfAbacus(t *testing.T) {
	t.Parallel()
	row := func(period, metric, quantity, amount string) *pb.UsageRow {
		return &pb.UsageRow{Period: period, Space: "dev", Resource: "/resource/object-storage", Plan: "basic", Metric: metric, Quantity: quantity, Amount: amount, Asset: "USD"}
	}
	rows := []*pb.UsageRow{row("month", "heavy", "300", "45"), row("month", "light", "3", "0.09"), row("month", "storage", "1", "1"), row("day-1", "storage", "0.5", "0.5")}
	report, err := reportOf("/project/us~3A42", time.UnixMilli(7), rows)
	if err != nil {
		t.Fatal(err)
	}
	got, err := json.Marshal(report)
	if err != nil {
		t.Fatal(err)
	}
	metric := func(name, n, charge, day string) string {
		all := func(n, charge string) string {
			return fmt.Sprintf(`{"quantity":%s,"summary":%s,"cost":%s,"charge":%s}`, n, n, charge, charge)
		}
		if day != "null" {
			day = all(day, day)
		}
		return fmt.Sprintf(`{"metric":"%s","windows":[[null],[null],[null],[null,%s,null],[%s,null]]}`, name, day, all(n, charge))
	}
	usage := `"aggregated_usage":[` + metric("heavy", "300", "45", "null") + "," + metric("light", "3", "0.09", "null") + "," + metric("storage", "1", "1", "0.5") + `]`
	charge := `"windows":[[null],[null],[null],[null,{"charge":0.5},null],[{"charge":46.09},null]]`
	resources := `"resources":[{"resource_id":"object-storage",` + charge + "," + usage +
		`,"plans":[{"plan_id":"basic/basic/basic/basic","metering_plan_id":"basic","rating_plan_id":"basic","pricing_plan_id":"basic",` + charge + "," + usage + `}]}]`
	want := `{"organization_id":"us:42","start":7,"end":7,"processed":7,` + charge + "," + resources + `,"spaces":[{"space_id":"dev",` + charge +
		`,"consumers":[{"consumer_id":"UNKNOWN",` + charge + "," + resources + `}],` + resources + `}]}`
	if diff := cmp.Diff(want, string(got)); diff != "" {
		t.Errorf("the report (-want +got):\n%s", diff)
	}
	euros := row("month", "storage", "1", "1")
	euros.Asset = "EUR"
	if _, err := reportOf("/project/us~3A42", time.UnixMilli(7), append(rows, euros)); err == nil || !strings.Contains(err.Error(), "EUR and USD") {
		t.Errorf("a report in two currencies: %v", err)
	}
}

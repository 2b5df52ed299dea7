package usage

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	pb "acquired/proto/acquired/v1"
)

func TestReadRecords(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		format, line string
		want         *pb.UsageRecord
		refused      string
	}{
		{"acquired", `{"id":"a","end":"2027-01-31T00:00:00.5Z","measures":{"b":1.50,"b":"-2"}}`, &pb.UsageRecord{
			Id: "a", EndUnixNanos: 1801353600500000000, Measures: []*pb.UsageMeasure{{Name: "b", Quantity: "1.50"}, {Name: "b", Quantity: "-2"}},
		}, ""},
		{"acquired", `{"id":"a","end":"2027-01-31T23:59:60Z"}`, nil, `end "2027-01-31T23:59:60Z" is not a time such as`},
		{"acquired", `{"id":"a","ends":"2027-01-31T00:00:00Z"}`, nil, `unknown field "ends"`},
		{"acquired", `{"id":"a","measures":{"b":true}}`, nil, "measure b is not a number"},
		{"acquired", `[{"id":"a"}]`, nil, "found a JSON array"},
		{"abacus", `{"start":1396421450000,"end":1396421451000,"organization_id":"us-south:a3d7fe4d","space_id":"s","resource_id":"object-storage",` +
			`"plan_id":"basic","resource_instance_id":"0b39","consumer_id":"app:1","measured_usage":[{"measure":"storage","quantity":1073741824}]}`,
			&pb.UsageRecord{
				Source: "abacus", Id: "us-south:a3d7fe4d/0b39/app:1/object-storage/basic/1396421451000/1396421450000",
				Project: "/project/us-south~3Aa3d7fe4d", Resource: "/resource/object-storage", Plan: "basic", Instance: "0b39", Space: "s", Consumer: "app:1",
				StartUnixNanos: 1396421450000000000, EndUnixNanos: 1396421451000000000,
				Measures: []*pb.UsageMeasure{{Name: "storage", Quantity: "1073741824"}},
			}, ""},
		{"abacus", `{"start":"now"}`, nil, "start cannot be a string"},
		{"abacus", `{"organization_id":"o"}`, nil, "start and end are required"},
		{"abacus", `{"organization_id":"o","metered_usage":[]}`, nil, "unknown field"},
	} {
		got, err := parseLine(test.format, []byte(test.line))
		if test.refused != "" {
			if err == nil || !strings.Contains(err.Error(), test.refused) {
				t.Errorf("%s: %v, want %q", test.line, err, test.refused)
			}
			continue
		}
		if diff := cmp.Diff(test.want, got, protocmp.Transform()); err != nil || diff != "" {
			t.Errorf("%s: %v, -want +got:\n%s", test.line, err, diff)
		}
	}
}

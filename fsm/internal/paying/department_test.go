package paying

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/usage"
	pb "acquired/proto/acquired/v1"
)

// compareDepartments checks the shortcuts of the report by department against the plain report.
func (c *centre) compareDepartments(from, until int64) {
	got := ask(c, usage.ByDepartment, &pb.UsageByDepartmentRequest{FromUnixNanos: from, UntilUnixNanos: until}).Rows
	want := ask(c, usage.Report, &pb.UsageReportRequest{FromUnixNanos: from, UntilUnixNanos: until, By: []string{"month", "resource"}, Limit: 1000}).Rows
	if !slices.EqualFunc(got, want, func(a, b *pb.UsageRow) bool { return proto.Equal(a, b) }) {
		c.t.Fatalf("the report by department is\n%v, want\n%v", got, want)
	}
}

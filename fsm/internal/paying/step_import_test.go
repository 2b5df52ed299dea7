package paying

import (
	"fmt"

	"acquired/fsm/fsmtest"
	"acquired/fsm/usage"
	pb "acquired/proto/acquired/v1"
)

// importUse is a use that an administrator loads with --history --charge.
type importUse struct{ use }

func (s importUse) apply(c *centre, m *model) error {
	used := s.span(m)
	return c.importCharged(&pb.UsageRecord{
		Source: "meter", Id: s.ID, Project: s.Project, Resource: s.Resource, Plan: "basic", Instance: "one",
		StartUnixNanos: used.first.nanos(), EndUnixNanos: used.last.nanos(),
		Measures: []*pb.UsageMeasure{measure("amount", s.Quantity), measure("peak", s.Peak)},
	})
}

func (c *centre) importCharged(r *pb.UsageRecord) error {
	req := &pb.ImportUsageRequest{Records: []*pb.UsageRecord{r}, Charge: true, Label: &pb.ImportLabel{Name: r.Id}}
	if result := fsmtest.Must(c.Operator, usage.Import, req).Results[0]; result.State != "counted" {
		return fmt.Errorf("record %s is %s: %s", r.Id, result.State, result.Reason)
	}
	return nil
}

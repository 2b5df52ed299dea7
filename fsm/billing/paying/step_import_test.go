package paying

import (
	"fmt"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
)

// importUse is a use that an administrator loads with --history --charge.
type importUse struct{ use }

func (s importUse) apply(c *centre, m *model) error {
	return c.importCharged(newRecord(s.ID, s.Project, s.Resource, s.span(m), measure("amount", s.Quantity), measure("peak", s.Peak)))
}

// importLevel is the same for a gauge.
type importLevel struct{ setLevel }

func (s importLevel) apply(c *centre, m *model) error {
	at := m.now - s.Ago
	return c.importCharged(newRecord(s.ID, s.Project, machine, span{at, at}, measure("level", s.Level), measure("amount", s.Fee)))
}

func (c *centre) importCharged(r *pb.UsageRecord) error {
	req := &pb.ImportUsageRequest{Records: []*pb.UsageRecord{r}, Charge: true, Label: &pb.ImportLabel{Name: r.Id}}
	if result := fsmtest.Must(c.Operator, billing.Import, req).Results[0]; result.State != "counted" {
		return fmt.Errorf("record %s is %s: %s", r.Id, result.State, result.Reason)
	}
	return nil
}

package claim

import (
	"strconv"

	"acquired/fsm/command"
	"acquired/fsm/usage"
	pb "acquired/proto/acquired/v1"
)

// chargeFees bills the project for each resource of new claims, at the price of a plan.
func (a *asked) chargeFees(tx *command.Tx, plan string, placed []claim) error {
	var fees []*pb.UsageRecord
	for _, c := range placed {
		for _, i := range a.items {
			fees = append(fees, &pb.UsageRecord{
				Source: "claim", Id: tx.NewID().String(), Project: string(a.project), Resource: string(i.path), Plan: plan, Instance: c.id,
				Consumer: string(a.principal), Measures: []*pb.UsageMeasure{{Name: "amount", Quantity: strconv.FormatUint(i.n, 10)}},
			})
		}
	}
	return usage.Charge(tx, fees)
}

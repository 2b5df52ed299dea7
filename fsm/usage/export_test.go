package usage

import (
	"math/big"
	"slices"

	"acquired/fsm/command"
	pb "acquired/proto/acquired/v1"
)

// PlantLevel changes the level of an instance's gauges at a time without a record. Lines follow, so
// only the records can reveal the error.
var PlantLevel = command.Define(&Commands, "usage.plant_level", command.Public[*pb.StopUsageRequest],
	func(tx *command.Tx, req *pb.StopUsageRequest) (*pb.StopUsageResponse, error) {
		c := newCounting(tx)
		for _, s := range slices.Collect(allSeries.All(tx)) {
			all := c.versions(s.resource, s.plan)
			for _, name := range all.gauges() {
				if s.instance == req.Instance {
					c.set(&s, all, name, big.NewInt(99), req.AtUnixNanos)
				}
			}
		}
		return &pb.StopUsageResponse{}, nil
	})

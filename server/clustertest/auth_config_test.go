package clustertest

import (
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// The calls admit everybody, and check each node that they read. The tests of package configapi cover that.
func configAccess() map[string]access {
	return map[string]access{
		pb.Config_Plan_FullMethodName:   {request: fixed(&pb.PlanConfigRequest{File: "nodes: {}"})},
		pb.Config_Export_FullMethodName: {request: fixed(&pb.ExportConfigRequest{Under: []string{"/drive"}}), granted: answer{fault.Invalid, "neither drives"}},
	}
}

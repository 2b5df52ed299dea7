package clustertest

import pb "acquired/proto/acquired/v1"

func userLimitAccess() map[string]access {
	return map[string]access{
		pb.UserLimit_List_FullMethodName: {request: fixed(&pb.ListUserLimitsRequest{}), operation: "Read", path: "/"},
		pb.UserLimit_Set_FullMethodName:  {request: fixed(&pb.SetUserLimitRequest{Name: "jobs", RestoreDefault: true}), operation: "Admin", path: "/"},
	}
}

package clustertest

import (
	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// historyAccess: no caller here has Audit, so only the operator is served. The tests of
// fsm/history say what Audit allows.
func historyAccess() map[string]access {
	const none = "/project/none"
	ofNone := func(request proto.Message) access {
		return access{
			request: fixed(request), onlyOperator: true,
			operator: answer{fault.NotFound, none + " did not exist"}, granted: answer{fault.NotFound, "nothing at " + none},
		}
	}
	check := ofNone(&pb.PastCheckRequest{Principal: someone, Operation: "Read", Path: none})
	explain := check
	check.operator = served
	const nobody = "/user/none"
	return map[string]access{
		pb.History_Check_FullMethodName:   check,
		pb.History_Explain_FullMethodName: explain,
		pb.History_WhoCan_FullMethodName:  ofNone(&pb.PastWhoCanRequest{Operation: "Read", Path: none}),
		pb.History_Review_FullMethodName:  ofNone(&pb.AccessReviewRequest{Path: none}),
		pb.History_Members_FullMethodName: ofNone(&pb.PastMembersRequest{Project: none}),
		pb.History_Roles_FullMethodName: {
			request: fixed(&pb.PastRolesRequest{Principal: nobody}), onlyOperator: true,
			operator: answer{fault.NotFound, nobody + " did not exist"}, granted: answer{fault.NotFound, "nothing at " + nobody},
		},
		pb.History_Status_FullMethodName:       {request: fixed(&pb.HistoryStatusRequest{})},
		pb.History_SetRetention_FullMethodName: {request: fixed(&pb.SetHistoryRetentionRequest{Days: 400}), operation: "Admin", path: "/"},
	}
}

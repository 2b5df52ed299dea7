package fsm_test

import (
	"acquired/fsm/acl"
	"acquired/fsm/identity"
	"acquired/fsm/internal/history"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// pastLog has the commands that write only outside the state hash, which must stay that of the first two.
var pastLog = []step{
	{system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: 4}},
	{acl.Change.Name, &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/user/ada", Parents: true}}}}}},
	{identity.NoteLogin.Name, &statev1.NoteLoginRequest{Principal: "/user/ada", Born: 2<<20 | 2}},
	{history.RecordRead.Name, &statev1.RecordHistoryReadRequest{Query: history.Roles.Name, Path: "/user/ada"}},
	{history.SetRetention.Name, &pb.SetHistoryRetentionRequest{Days: 400}},
}

package fsm_test

import (
	"acquired/fsm/identity"
	"acquired/fsm/internal/history"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// pastLog has the commands that write only outside the state hash, so the log that it continues keeps its hash.
var pastLog = []step{
	{identity.NoteLogin.Name, &statev1.NoteLoginRequest{Principal: "/user/ada", Born: 2<<20 | 2}},
	{history.RecordRead.Name, &statev1.RecordHistoryReadRequest{Query: history.Roles.Name, Path: "/user/ada"}},
	{history.SetRetention.Name, &pb.SetHistoryRetentionRequest{Days: 400}},
}

package fsm_test

import (
	"google.golang.org/protobuf/proto"

	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/internal/userlimit/manage"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// operationsCaller may run the cluster's own commands, and has a certificate to renew.
var operationsCaller = command.Caller{Principal: command.System, Method: command.ByCertificate, Session: "01"}

var operationsLog = []step{
	{system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: 4}},
	{system.SetStandby.Name, &statev1.SetStandbyRequest{Id: "remote", Standby: true}},
	{system.BeginDrill.Name, &pb.BeginDrillRequest{}},
	{system.Resume.Name, &pb.ResumeRequest{TakeOver: true}},
	{system.BeginDrill.Name, &pb.BeginDrillRequest{}},
	{identity.RecordRenewal.Name, &statev1.RecordRenewalRequest{Serial: "01", ExpiresUnixNanos: 1000}},
	{manage.Set.Name, &pb.SetUserLimitRequest{Name: "jobs", Limit: proto.Uint64(7)}},
	{system.RecordBackup.Name, &statev1.RecordBackupRequest{Principal: "/user/backup", Address: "192.0.2.1", Node: "node-1"}},
}

var upgradeLog = []step{
	{system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: 4}},
	{system.RecordUpgrade.Name, &statev1.RecordUpgradeRequest{Principal: "/user/operator", OldFormat: 3, NewFormat: 4}},
}

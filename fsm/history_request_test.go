package fsm_test

import (
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm/calendar"
	"acquired/fsm/ledger"
	"acquired/fsm/notify"
	"acquired/fsm/project"
	"acquired/fsm/request"
	"acquired/fsm/system"
	"acquired/fsm/usage"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// renewalLog creates a project with an allocation, renews that, and comments on a request.
var renewalLog = slices.Concat(driveLog[:5], []step{
	{system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: 4}},
	{request.SetPolicy.Name, &pb.SetRequestPolicyRequest{RequireReason: new("allocations"), ReasonHelp: new("Name the grant.")}},
	{notify.SetContact.Name, &pb.SetContactRequest{Principal: "/user/bo", Digest: new(false)}},
	{ledger.CreateAsset.Name, &pb.CreateAssetRequest{Code: "SU"}},
	{ledger.OpenAccount.Name, &pb.OpenAccountRequest{Path: "/account/pool", Asset: "SU", Overdraft: "unlimited"}},
	{project.Create.Name, &pb.CreateProjectRequest{Path: "/project/sun", Manager: "/user/ada", Allocation: &pb.GrantAllocationRequest{
		Source: "/account/pool", Amount: "1000", EndUnixNanos: 40_000 * calendar.Day,
	}}},
	{usage.RenewAllocation.Name, &pb.RenewAllocationRequest{Allocation: "1", Amount: "600"}},
	askWithReason(&pb.ChangeAllocationRequest{Allocation: "2", Add: "5"}),
	askWithReason(&pb.ChangeAllocationRequest{Allocation: "2", Add: "5"}),
	{request.Comment.Name, &pb.CommentOnRequestRequest{Id: "1", Text: "It is urgent."}},
})

func askWithReason(command proto.Message) step {
	message, err := anypb.New(command)
	if err != nil {
		panic(err)
	}
	return step{request.Make.Name, &pb.MakeRequestRequest{Command: message, Reason: "A grant"}}
}

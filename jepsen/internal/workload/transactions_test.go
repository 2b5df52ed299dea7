package workload

import (
	"google.golang.org/protobuf/types/known/anypb"

	pb "acquired/proto/acquired/v1"
)

func transactionSteps() []step {
	const node = "/data/transactions/n"
	spending := func(amount string, dryRun bool) *pb.TransactRequest {
		change, _ := anypb.New(&pb.ChangeRequest{Changes: []*pb.Change{create(node)}})
		fund, _ := anypb.New(transfers(pay(source, transactionPurse, "5")))
		spend, _ := anypb.New(transfers(pay(transactionPurse, sink, amount)))
		return &pb.TransactRequest{Steps: []*anypb.Any{change, fund, spend}, DryRun: dryRun}
	}
	exists := func(visible bool) answer { return ok(&pb.CheckResponse{Visible: visible}) }
	return []step{
		{"", spending("6", false), insufficient, accepted},
		{"", spending("3", true), accepted, insufficient},
		{"", &pb.CheckRequest{Path: node}, exists(false), exists(true)},
		{"", spending("3", false), accepted, insufficient},
		{"", &pb.CheckRequest{Path: node}, exists(true), exists(false)},
		{"", &pb.BalanceRequest{}, ok(&pb.BalanceResponse{Balance: "2"}), ok(&pb.BalanceResponse{Balance: "7"})},
	}
}

package statement_test

import (
	"context"
	"strings"
	"testing"

	"google.golang.org/grpc"

	pb "acquired/proto/acquired/v1"
	"acquired/server/statement"
)

func TestAWriteOffIsNoAmountInTheFile(t *testing.T) {
	writeOff := &pb.Recharge{Kind: "write-off", Amount: "6.09", Asset: "USD", UsageMonth: "2027-01", Reason: "ended"}
	rows := statement.FileRows(&pb.RechargesResponse{Month: "2027-02", Rows: []*pb.Recharge{writeOff}})
	got, want := strings.Join(rows[1], ","), "2027-02,written-off,,,,,,0,USD,2027-01,6.09,,ended,"
	if got != want {
		t.Errorf("the row is %s, want %s", got, want)
	}
}

// format4Node answers as the release of format 4 does for a month without usage.
type format4Node struct{ pb.UsageClient }

func (format4Node) Recharges(context.Context, *pb.RechargesRequest, ...grpc.CallOption) (*pb.RechargesResponse, error) {
	return &pb.RechargesResponse{Month: "2027-01"}, nil
}

func TestAnOldNodesEmptyMonthIsNoFinalFile(t *testing.T) {
	_, err := statement.FetchRechargesFor(t.Context(), format4Node{}, &pb.RechargesRequest{Final: true}, false)
	if err == nil || !strings.Contains(err.Error(), "too old") {
		t.Errorf("the error is %v, want that the node is too old", err)
	}
}

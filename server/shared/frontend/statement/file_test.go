package statement_test

import (
	"strings"
	"testing"

	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/statement"
)

func TestAWriteOffIsNoAmountInTheFile(t *testing.T) {
	writeOff := &pb.Recharge{Kind: "write-off", Amount: "6.09", Asset: "USD", UsageMonth: "2027-01", Reason: "ended"}
	rows := statement.FileRows(&pb.RechargesResponse{Month: "2027-02", Rows: []*pb.Recharge{writeOff}})
	got, want := strings.Join(rows[1], ","), "2027-02,written-off,,,,,,0,USD,2027-01,6.09,,ended,"
	if got != want {
		t.Errorf("the row is %s, want %s", got, want)
	}
}

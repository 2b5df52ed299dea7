package drive_test

import (
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

func TestPrepaidStorageIsChargedAndPaidOnTheSameStatement(t *testing.T) {
	w := newWorld(t)
	w.openBooks("200.00")
	start := w.Position().Time
	fsmtest.Must(w.Operator, drive.Create, &pb.CreateDriveRequest{Path: archive, Settings: w.prepaid(45, "/account/physics")})
	for range 140 { // until both months have closed
		w.Wait(day / 2)
		fsmtest.Must(w.Cluster, system.Tick, &statev1.TickRequest{})
	}
	for _, month := range []int64{start, start + 31*day} {
		req := &pb.UsageStatementRequest{Project: "/project/physics", MonthUnixNanos: month, FromPostings: true}
		s := must(fsmtest.Ask(w.mia, billing.Statement, req)).Assets[0]
		equal(t, "payments", s.Payments, s.Charges)
	}

	whole := &pb.UsageStatementRequest{Project: "/project/physics", MonthUnixNanos: start, LastMonthUnixNanos: w.Position().Time, FromPostings: true}
	before := must(fsmtest.Ask(w.Operator, billing.Statement, whole)).Assets[0]
	for _, credit := range []*pb.CreditRequest{{Amount: "0.05", Reason: "outage"}, {Amount: "0.02", Reason: "typo", Undo: true}} {
		credit.Project, credit.Resource, credit.MonthUnixNanos = whole.Project, before.Lines[0].Resource, start
		fsmtest.Must(w.Operator, billing.Credit, credit)
	}
	after := must(fsmtest.Ask(w.Operator, billing.Statement, whole)).Assets[0]
	equal(t, "charges after a credit was taken back", after.Charges, before.Charges)
	equal(t, "corrections", after.Corrections, "-0.03")
}

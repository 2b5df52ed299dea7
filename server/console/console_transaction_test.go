package console_test

import (
	"testing"
	"testing/synctest"

	pb "acquired/proto/acquired/v1"
)

func TestNewResourceIsUndoneIfItsLastStepFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, admin := startOffice(t)
		ledger, must := cluster.Operator().Ledger, check(t)
		must(ledger.OpenAccount(t.Context(), &pb.OpenAccountRequest{Path: "/account/centre/revenue/hpc", Asset: "EUR"}))
		must(ledger.CloseAccount(t.Context(), &pb.CloseAccountRequest{Path: "/account/centre/revenue/hpc"}))
		admin.newResource("hpc", "slurm", "asset", "EUR").want(t, 409, "/account/centre/revenue/hpc is closed")
		must(ledger.OpenAccount(t.Context(), &pb.OpenAccountRequest{Path: "/account/centre/pool/hpc", Asset: "EUR"}))
	})
}

func TestNewResourceOpensItsPoolAtADirectory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, admin := startOffice(t)
		ledger, must := cluster.Operator().Ledger, check(t)
		must(ledger.OpenAccount(t.Context(), &pb.OpenAccountRequest{Path: "/account/centre/pool/hpc/old", Asset: "EUR"}))
		admin.newResource("hpc", "slurm", "asset", "SU", "new-asset", "on").want(t, 200, "Created")
		must(ledger.Account(t.Context(), &pb.AccountRequest{Path: "/account/centre/pool/hpc"}))
	})
}

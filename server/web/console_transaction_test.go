package web_test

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
		// The resource's revenue account would have the name of this directory.
		must(ledger.OpenAccount(t.Context(), &pb.OpenAccountRequest{Path: "/account/centre/revenue/hpc/old", Asset: "EUR"}))
		admin.newResource("hpc", "slurm", "asset", "SU").want(t, 404, "/account/centre/revenue/hpc")
		must(ledger.CreateAsset(t.Context(), &pb.CreateAssetRequest{Code: "SU"}))
		must(ledger.OpenAccount(t.Context(), &pb.OpenAccountRequest{Path: "/account/centre/pool/hpc", Asset: "SU"}))
	})
}

package api_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/proto/api"
)

func TestFind(t *testing.T) {
	t.Parallel()
	for _, want := range []api.Call{
		{Name: "/acquired.v1.Ledger/CreateAsset", Command: "ledger.create_asset"},
		{Name: "/acquired.v1.Ledger/Transfer", Command: "ledger.transfer"},
		{Name: "/acquired.v1.Ledger/Balance", Command: "ledger.balance", Read: true, Batchable: true},
		{Name: "/acquired.v1.Ledger/RotateDocumentKey", Command: "ledger.rotate_document_key", Unbatched: true},
		{Name: "/acquired.v1.Ledger/Verify", Command: "ledger.verify", Read: true, Unbatched: true},
		{Name: "/acquired.v1.Acl/Change", Command: "acl.change"},
		{Name: "/acquired.v1.Acl/CheckStream", Command: "acl.check_stream", Read: true, Unbatched: true},
		{Name: "/acquired.v1.Identity/Login", Command: "identity.login", Read: true, Unbatched: true, Open: true},
		{Name: "/acquired.v1.Identity/Vouch", Command: "identity.vouch", Read: true, Unbatched: true},
		{Name: "/acquired.v1.Identity/PutIssuer", Command: "identity.record_issuer", Unbatched: true},
		{Name: "/acquired.v1.Identity/RevokeSigningKey", Command: "identity.revoke_signing_key"},
		{Name: "/acquired.v1.Cluster/Status", Command: "cluster.status", Read: true, Unbatched: true},
		{Name: "/acquired.v1.Cluster/Remove", Command: "cluster.remove", Unbatched: true, NoAttemptTimeout: true},
		{Name: "/acquired.v1.Cluster/RestoreSnapshot", Command: "cluster.restore_snapshot", Unbatched: true},
		{Name: "/acquired.v1.Batch/Execute", Command: "batch.execute", Unbatched: true},
	} {
		got, ok := api.Find(want.Name)
		if diff := cmp.Diff(want, got); diff != "" || !ok {
			t.Errorf("%s is found: %t (-want +got):\n%s", want.Name, ok, diff)
		}
	}
}

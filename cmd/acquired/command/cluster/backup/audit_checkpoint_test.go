package backup

import (
	"bytes"
	"context"
	"crypto/rand"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/mod/sumdb/note"
	"google.golang.org/grpc"

	"acquired/client"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

func TestCheckpointOfARevokedKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		api, dir := servertest.Start(t, servertest.Options{Nodes: 1}).Operator().Ledger, folder(t.TempDir())
		ctx := client.WithRead(t.Context(), client.Latest)
		open := func(api pb.LedgerClient) (*AuditArchive, error) {
			return OpenAudit(ctx, api, dir, must(api.ExportAudit(ctx, &pb.ExportAuditRequest{UntilUnixNanos: 1})).After)
		}
		time.Sleep(time.Second)
		must(api.CreateAsset(ctx, &pb.CreateAssetRequest{Code: "USD"}))
		must(ArchiveAudit(ctx, api, dir, math.MaxInt64, false))
		must(must(open(api)).Prune(ctx, math.MaxInt64))
		must(api.RotateDocumentKey(ctx, &pb.RotateDocumentKeyRequest{Stolen: true}))
		if _, err := open(api); err != nil {
			t.Fatalf("with the record of the pruning in the cluster: %v", err)
		}
		must(ArchiveAudit(ctx, api, dir, math.MaxInt64, false))
		archive, err := open(api)
		if err != nil {
			t.Fatalf("with the record of the pruning in the archive: %v", err)
		}

		private, public, err := note.GenerateKey(rand.Reader, "stolen")
		must(0, err)
		end := archive.files[0].end
		forged := must(note.Sign(&note.Note{Text: ledger.CheckpointText(end)}, must(note.NewSigner(private))))
		must(0, dir.put(ctx, checkpointFile(end), bytes.NewReader(forged)))
		if _, err := open(withRevokedKey{api, public}); err == nil || !strings.Contains(err.Error(), "does not record") {
			t.Errorf("with a forged checkpoint: got %v", err)
		}
	})
}

// withRevokedKey adds a revoked key whose private part the test has, because a cluster never reveals its own.
type withRevokedKey struct {
	pb.LedgerClient
	verifier string
}

func (c withRevokedKey) DocumentKeys(ctx context.Context, req *pb.DocumentKeysRequest, options ...grpc.CallOption) (*pb.DocumentKeysResponse, error) {
	res := must(c.LedgerClient.DocumentKeys(ctx, req, options...))
	res.Revoked = append(res.Revoked, &pb.DocumentKey{Verifier: c.verifier})
	return res, nil
}

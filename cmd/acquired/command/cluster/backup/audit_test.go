package backup

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	"acquired/fsm/audit"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// truncating is a directory on a disk that loses the end of each file.
type truncating struct{ folder }

func (d truncating) put(ctx context.Context, name string, content io.Reader) error {
	return d.folder.put(ctx, name, io.LimitReader(content, 200))
}

func TestAuditArchive(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		api, dir := servertest.Start(t, servertest.Options{Nodes: 1}).Operator().Ledger, t.TempDir()
		ctx := client.WithRead(t.Context(), client.Latest)
		must(api.CreateAsset(ctx, &pb.CreateAssetRequest{Code: "USD"}))
		for _, account := range []string{"/account/a", "/account/b"} {
			must(api.OpenAccount(ctx, &pb.OpenAccountRequest{Path: account, Asset: "USD", Overdraft: "unlimited"}))
		}
		for call, size := range []int{5000, 5000, 1} { // the first two fill a file
			req := &pb.TransferRequest{}
			for i := range size {
				req.Transfers = append(req.Transfers, &pb.Transfer{Id: fmt.Sprint(call, "-", i), Debit: "/account/a", Credit: "/account/b", Amount: "1"})
			}
			must(api.Transfer(ctx, req))
		}
		position := func() *pb.AuditPosition {
			return must(api.ExportAudit(ctx, &pb.ExportAuditRequest{UntilUnixNanos: 1})).After
		}
		if _, err := ArchiveAudit(ctx, api, truncating{folder(dir)}, math.MaxInt64, false); err == nil || position().Lines != 0 {
			t.Fatalf("with a faulty disk: got %v, and %v were dropped", err, position())
		}
		done := must(ArchiveAudit(ctx, api, folder(dir), math.MaxInt64, false))
		if found := must(VerifyAudit(ctx, folder(dir), position())); done.Files != 2 || found != done {
			t.Fatalf("archived %+v and verified %+v, want the same in 2 files", done, found)
		}

		elsewhere := folder(t.TempDir())
		if _, err := ArchiveAudit(ctx, api, elsewhere, math.MaxInt64, false); err == nil || position().Lines != done.Lines {
			t.Fatalf("with another destination: got %v, and %v were dropped", err, position())
		}
		must(ArchiveAudit(ctx, api, folder(dir), math.MaxInt64, false))

		oldest := must(filepath.Glob(filepath.Join(dir, "*")))[0]
		intact := must(os.ReadFile(oldest))
		text := string(must(io.ReadAll(must(gzip.NewReader(bytes.NewReader(intact))))))
		lines := strings.SplitAfter(text, "\n")
		for changed, want := range map[string]string{
			strings.Replace(text, "USD", "EUR", 1):      "does not match its hash",
			lines[0] + strings.Join(lines[2:], ""):      "audit line 1 does not match",
			strings.Join(lines[:len(lines)-2], ""):      "but the chain continues from",
			`{"hash":"00"}` + text[len(lines[0])-1:]:    "first line is not a valid start position",
			`{"lines":"9999"}` + text[len(lines[0])-1:]: "first line is not a valid start position",
		} {
			var content bytes.Buffer
			zipped := gzip.NewWriter(&content)
			must(io.WriteString(zipped, changed))
			must(0, zipped.Close())
			must(0, os.WriteFile(oldest, content.Bytes(), 0o600))
			if _, err := VerifyAudit(ctx, folder(dir), position()); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
		must(0, os.WriteFile(oldest, intact[:len(intact)/2], 0o600))
		if _, err := VerifyAudit(ctx, folder(dir), position()); err == nil || !strings.Contains(err.Error(), "unexpected EOF") {
			t.Errorf("with half of the oldest file: got %v", err)
		}
		must(0, os.Remove(oldest))
		if _, err := VerifyAudit(ctx, folder(dir), position()); err == nil || !strings.Contains(err.Error(), "cannot read "+filepath.Base(oldest)) {
			t.Errorf("without the oldest file: got %v", err)
		}
		if forced := must(ArchiveAudit(ctx, api, elsewhere, math.MaxInt64, true)); forced.Files != 1 {
			t.Errorf("with force: archived %+v, want 1 file", forced)
		}
	})
}

func TestPruneAudit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		api, dir := servertest.Start(t, servertest.Options{Nodes: 1}).Operator().Ledger, t.TempDir()
		ctx := client.WithRead(t.Context(), client.Latest)
		open := func() (*AuditArchive, error) {
			return OpenAudit(ctx, api, folder(dir), must(api.ExportAudit(ctx, &pb.ExportAuditRequest{UntilUnixNanos: 1})).After)
		}
		for _, code := range []string{"USD", "EUR", "CHF"} {
			time.Sleep(time.Second)
			must(api.CreateAsset(ctx, &pb.CreateAssetRequest{Code: code}))
			must(ArchiveAudit(ctx, api, folder(dir), math.MaxInt64, false))
		}
		whole := must(open())
		middle, oldest := whole.files[1], whole.files[2]
		deleted := must(whole.Prune(ctx, middle.time))
		if rest := must(open()); deleted != 1 || rest.Files != 2 || rest.Pruned != oldest.end.Lines {
			t.Fatalf("deleted %d files, which left %+v; want 1, and 2 after line %d", deleted, rest, oldest.end.Lines)
		}

		signed := string(must(readCheckpoint(ctx, folder(dir), oldest.end)))
		edited := strings.Replace(signed, ledger.CheckpointText(oldest.end), ledger.CheckpointText(middle.end), 1)
		for _, forged := range []string{signed, edited} {
			must(0, folder(dir).put(ctx, checkpointFile(middle.end), strings.NewReader(forged)))
			if _, err := open(); err == nil || !strings.Contains(err.Error(), "is not this cluster's signed checkpoint") {
				t.Errorf("with a forged checkpoint: got %v", err)
			}
		}
		must(0, folder(dir).remove(ctx, checkpointFile(middle.end)))

		must(must(open()).Prune(ctx, math.MaxInt64))
		must(api.RotateDocumentKey(ctx, &pb.RotateDocumentKeyRequest{}))
		must(ArchiveAudit(ctx, api, folder(dir), math.MaxInt64, false))
		if rest := must(open()); rest.Files != 1 {
			t.Errorf("after deleting all files and archiving again: got %+v, want 1 file", rest)
		}
	})
}

func TestPruneKeepsTheArchiveOfAnotherCluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, dir := t.Context(), folder(t.TempDir())
		open := func(api pb.LedgerClient) *AuditArchive {
			return must(OpenAudit(ctx, api, dir, must(api.ExportAudit(ctx, &pb.ExportAuditRequest{UntilUnixNanos: 1})).After))
		}
		archive := func(api pb.LedgerClient, asset string) {
			must(api.CreateAsset(ctx, &pb.CreateAssetRequest{Code: asset}))
			must(ArchiveAudit(ctx, api, dir, math.MaxInt64, false))
		}
		own := servertest.Start(t, servertest.Options{Nodes: 1, Cluster: "own"}).Operator().Ledger
		other := servertest.Start(t, servertest.Options{Nodes: 1, Cluster: "other"}).Operator().Ledger
		archive(other, "CHF")
		archive(own, "USD")
		archive(own, "EUR")

		pruned := open(own)
		if deleted := must(pruned.Prune(ctx, math.MaxInt64)); deleted != 2 || len(pruned.Others) != 1 {
			t.Errorf("deleted %d files and kept %q, want 2 and one other", deleted, pruned.Others)
		}
		if kept := open(other); kept.Files != 1 {
			t.Errorf("the other cluster has %d files, want 1", kept.Files)
		}
	})
}

func TestLongAuditLines(t *testing.T) {
	if testing.Short() {
		t.Skip("it reads a large file")
	}
	t.Parallel()
	// In JSON, these details take 18 MiB.
	line := audit.Line{Command: "ledger.transfer", Details: strings.Repeat("\x01", 3<<20)}
	line.Hash = line.Chained("")
	exported := line.Export()
	valid := must(encodeAudit(&pb.ExportAuditResponse{After: &pb.AuditPosition{}, Lines: []*pb.ExportedAuditLine{exported}}))
	end := &pb.AuditPosition{Lines: 1, Hash: exported.Line.Hash}
	if _, err := readAudit(bytes.NewReader(valid), end, func(*audit.Line) {}); err != nil {
		t.Errorf("a valid file: %v", err)
	}

	// A line that reaches the real limit takes many seconds to scan.
	lines := bufio.NewScanner(strings.NewReader("endless"))
	lines.Buffer(nil, 1)
	lines.Scan()
	const want = "line 2 of the file is longer than 128 MiB"
	if err := scanError(lines, 2); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

package backup

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"golang.org/x/mod/sumdb/note"

	"acquired/cmd/acquired/cli"
	"acquired/fsm/audit"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/files/blob"
)

// A checkpoint is a note, signed by the cluster, that states a position in the audit log's hash chain. It replaces
// the oldest files of an archive when they are deleted, so that the remaining files can still be verified.
const (
	checkpointPrefix = "checkpoint-"
	maxCheckpoint    = 4096
)

func checkpointFile(at *pb.AuditPosition) string {
	return fmt.Sprintf("%s%012d-%.16s.txt", checkpointPrefix, at.Lines, at.Hash)
}

// AuditArchive is an archive that was verified.
type AuditArchive struct {
	Archived
	// Pruned is the number of lines before the archive's checkpoint, or 0.
	Pruned uint64
	// Others names the files that Prune left although their lines are old enough, because they are of another chain.
	Others []string

	// checkpoint is the position after the pruned lines.
	checkpoint  *pb.AuditPosition
	api         pb.LedgerClient
	destination Destination
	// files are newest first.
	files []archiveFile
	// checkpoints has the summaries of the lines in files that record a checkpoint.
	checkpoints []string
}

type archiveFile struct {
	end *pb.AuditPosition
	// time is the time of the file's last line, in Unix nanoseconds.
	time int64
}

// OpenAudit follows the hash chain through an archive, from a position back to the first line or to a checkpoint that
// the cluster has signed. If values were erased from a line, it also checks that an audit line records that erasure.
func OpenAudit(ctx context.Context, api pb.LedgerClient, from Destination, end *pb.AuditPosition) (*AuditArchive, error) {
	a := &AuditArchive{api: api, destination: from}
	var erasures audit.ErasureCheck
	at := end
	for at.GetLines() > 0 {
		isCheckpoint, err := a.hasCheckpoint(ctx, at)
		if err != nil {
			return nil, err
		}
		if isCheckpoint {
			break
		}
		file := archiveFile{end: at}
		at, err = visitAuditFile(ctx, from, at, func(l *audit.Line) {
			erasures.AddLine(l)
			file.time = l.Time
			if l.Command == ledger.CheckpointAudit.Name && l.Kind == "" {
				a.checkpoints = append(a.checkpoints, l.What)
			}
		})
		if err != nil {
			return nil, err
		}
		a.files = append(a.files, file)
	}
	a.checkpoint, a.Pruned = at, at.GetLines()
	a.Archived = Archived{Files: uint64(len(a.files)), Lines: end.GetLines() - a.Pruned}
	return a, a.checkErasures(ctx, &erasures)
}

// checkErasures checks that every erased value is accounted for. If the archive lacks the record of an erasure, it
// looks for that record among the audit lines that are still in the cluster.
func (a *AuditArchive) checkErasures(ctx context.Context, erasures *audit.ErasureCheck) error {
	req := &pb.AuditRequest{Erasures: true}
	for hasMore := erasures.Err() != nil; hasMore; hasMore = req.Cursor != "" {
		page, err := a.api.Audit(ctx, req)
		if err != nil {
			return err
		}
		for i, proof := range page.Chain.GetProofs() {
			if err := ledger.CheckAuditProof(page.Lines[i], proof, erasures); err != nil {
				return fault.Conflict.New("audit line %d was changed: %v", page.Lines[i].Number, err)
			}
		}
		req.Cursor = page.Cursor
	}
	if err := erasures.Err(); err != nil {
		return fault.Conflict.New("the archive was changed: %v", err)
	}
	return nil
}

// hasCheckpoint reports whether the archive has a checkpoint at a position. One that is not valid is an error.
func (a *AuditArchive) hasCheckpoint(ctx context.Context, at *pb.AuditPosition) (bool, error) {
	signed, err := readCheckpoint(ctx, a.destination, at)
	if err != nil { // without a readable checkpoint, the caller requires the audit file instead
		return false, nil
	}
	keys, err := a.api.DocumentKeys(ctx, &pb.DocumentKeysRequest{})
	if err != nil {
		return false, err
	}
	if isSignedCheckpoint(signed, at, keys.Keys) {
		return true, nil
	}
	if !isSignedCheckpoint(signed, at, keys.Revoked) {
		return false, fault.Conflict.New("%s is not this cluster's signed checkpoint for line %d", checkpointFile(at), at.Lines)
	}
	// The key's thief could have signed it, but could not have added a line to the audit log.
	isRecorded, err := a.recordsCheckpoint(ctx, at)
	if err == nil && !isRecorded {
		err = fault.Conflict.New("%s is signed with a revoked key, and the audit log does not record that the archive was pruned up to line %d", checkpointFile(at), at.Lines)
	}
	return isRecorded, err
}

func isSignedCheckpoint(signed []byte, at *pb.AuditPosition, keys []*pb.DocumentKey) bool {
	return slices.ContainsFunc(keys, func(key *pb.DocumentKey) bool {
		verifier, err := note.NewVerifier(key.Verifier)
		if err != nil {
			return false
		}
		opened, err := note.Open(signed, note.VerifierList(verifier))
		return err == nil && opened.Text == ledger.CheckpointText(at)
	})
}

// recordsCheckpoint reports whether a later audit line, in the archive or in the cluster, records the checkpoint.
func (a *AuditArchive) recordsCheckpoint(ctx context.Context, at *pb.AuditPosition) (bool, error) {
	summary := ledger.CheckpointSummary(at)
	if slices.Contains(a.checkpoints, summary) {
		return true, nil
	}
	req := &pb.AuditRequest{All: true, Text: summary}
	for hasMore := true; hasMore; hasMore = req.Cursor != "" {
		page, err := a.api.Audit(ctx, req)
		if err != nil {
			return false, err
		}
		for _, line := range page.Lines {
			if line.Command == ledger.CheckpointAudit.Name && line.Refusal == "" && line.What == summary {
				return true, nil
			}
		}
		req.Cursor = page.Cursor
	}
	return false, nil
}

func readCheckpoint(ctx context.Context, from Destination, at *pb.AuditPosition) ([]byte, error) {
	file, err := from.open(ctx, checkpointFile(at))
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(io.LimitReader(file, maxCheckpoint))
}

// Prune replaces the files that have only lines before a time with a checkpoint. It returns how many
// files it deleted, and updates a.Pruned. It also deletes the versions that earlier runs have left in a bucket, and
// fails if one stays.
func (a *AuditArchive) Prune(ctx context.Context, untilUnixNanos int64) (files uint64, err error) {
	newest := slices.IndexFunc(a.files, func(f archiveFile) bool { return f.time < untilUnixNanos })
	if newest >= 0 {
		through := a.files[newest].end
		if err := a.storeCheckpoint(ctx, through); err != nil {
			return 0, err
		}
		a.checkpoint, a.Pruned = through, through.Lines
	}
	names, err := a.destination.list(ctx, "audit-")
	if err != nil {
		return 0, err
	}
	// Without the permission to list versions, the files are still hidden, so that a lifecycle rule can expire them.
	hidden, refusal := a.destination.listHidden(ctx, "audit-")
	if refusal != nil && !blob.IsKept(refusal) {
		return 0, refusal
	}
	names = append(names, hidden...)
	own, err := a.filesBeforeCheckpoint(ctx, names, hidden)
	if err != nil {
		return 0, err
	}
	// The oldest goes first, and a file that cannot even be hidden ends the run, so that the next run can still follow
	// the chain to it.
	for _, name := range slices.Backward(own) {
		err := a.destination.remove(ctx, name)
		if err == nil {
			files++
			continue
		}
		if !blob.IsKept(err) {
			return files, err
		}
		refusal = cmp.Or(refusal, err)
		if !blob.IsHidden(err) {
			break
		}
	}
	if refusal != nil {
		return files, errNotPruned(len(own)-int(files), refusal)
	}
	for _, name := range names {
		var lines uint64
		_, err := fmt.Sscanf(name, "audit-%d-", &lines)
		if err == nil && lines <= a.Pruned && !slices.Contains(own, name) {
			a.Others = append(a.Others, name)
		}
	}
	return files, nil
}

func errNotPruned(left int, refusal error) error {
	problem := "the bucket may still have versions of pruned files"
	if left > 0 {
		problem = "the bucket still has " + cli.Count(left, "pruned file")
	}
	return cli.WithHint(fault.Conflict.New("%s: %v", problem, refusal), "run this command again when the bucket allows the deletion")
}

// filesBeforeCheckpoint follows the chain back from the checkpoint while its files are among the names, and returns
// them, newest first. Any other file may be the only copy of another cluster's lines.
func (a *AuditArchive) filesBeforeCheckpoint(ctx context.Context, names, hidden []string) (own []string, err error) {
	at := a.checkpoint
	for at.GetLines() > 0 && slices.Contains(names, auditFile(at)) {
		own = append(own, auditFile(at))
		from := a.destination
		if slices.Contains(hidden, auditFile(at)) {
			from = hiddenFiles{from}
		}
		if at, err = verifyAuditFile(ctx, from, at); err != nil {
			return nil, err
		}
	}
	return own, nil
}

// hiddenFiles opens the hidden files of a destination.
type hiddenFiles struct{ Destination }

func (h hiddenFiles) open(ctx context.Context, name string) (io.ReadCloser, error) {
	return h.openHidden(ctx, name)
}

func (a *AuditArchive) storeCheckpoint(ctx context.Context, through *pb.AuditPosition) error {
	signed, err := a.api.CheckpointAudit(ctx, &pb.CheckpointAuditRequest{Through: through})
	if err != nil {
		return err
	}
	if err := a.destination.put(ctx, checkpointFile(through), strings.NewReader(signed.Note)); err != nil {
		return fmt.Errorf("store %s: %w", checkpointFile(through), err)
	}
	isStored, err := a.hasCheckpoint(ctx, through)
	if err == nil && !isStored {
		return fault.Conflict.New("cannot read %s after storing it", checkpointFile(through))
	}
	return err
}

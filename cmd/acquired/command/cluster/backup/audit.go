package backup

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"acquired/cmd/acquired/cli"
	"acquired/fsm/audit"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file moves old lines of the audit log into an archive. Each line's hash covers the previous line's hash, and a
// position in that chain is a line count with the last hash.
//
// An archive is a series of gzipped files of JSON lines. Each file is named after the position at which it ends, and
// its first line is the position at which the previous file ends. The files can therefore be followed backwards.
// Because a name includes the hash, neither an interrupted run nor a restored cluster can overwrite a file with other
// lines.

// auditFile returns the name of the archive file that ends at a position.
func auditFile(end *pb.AuditPosition) string {
	return fmt.Sprintf("audit-%012d-%.16s.jsonl.gz", end.Lines, end.Hash)
}

// maxAuditLine is more than the JSON of any audit line. A line arrives in a message of at most 16 MiB, and JSON takes
// up to six bytes for each byte of its text.
const maxAuditLine = 128 << 20

// Archived counts files of an audit archive, and their lines.
type Archived struct {
	Files uint64 `json:"files"`
	Lines uint64 `json:"lines"`
}

// ArchiveAudit moves the audit lines before a time to an archive. The cluster drops lines only after
// their file has been read back and verified. Unless force is set, the destination must have the file
// that was archived last. The counts are valid after an error too.
func ArchiveAudit(ctx context.Context, api pb.LedgerClient, to Destination, untilUnixNanos int64, force bool) (done Archived, err error) {
	for {
		batch, err := api.ExportAudit(ctx, &pb.ExportAuditRequest{UntilUnixNanos: untilUnixNanos})
		if err != nil || len(batch.Lines) == 0 {
			return done, err
		}
		// Before the first file, check that the destination has the previous part of the archive. Otherwise a mistyped
		// path or an unmounted disk would receive the only copy of the lines.
		if done.Files == 0 && batch.After.GetLines() > 0 && !force {
			if err := checkArchiveEnd(ctx, to, batch.After); err != nil {
				return done, cli.WithHint(err, "use the same destination as last time, or add --force to continue without the earlier files")
			}
		}
		count := uint64(len(batch.Lines))
		end := &pb.AuditPosition{Lines: batch.After.GetLines() + count, Hash: batch.Lines[count-1].Line.GetHash()}
		content, err := encodeAudit(batch)
		if err != nil {
			return done, err
		}
		if err := to.put(ctx, auditFile(end), bytes.NewReader(content)); err != nil {
			return done, fmt.Errorf("store %s: %w", auditFile(end), err)
		}
		if _, err := verifyAuditFile(ctx, to, end); err != nil {
			return done, err
		}
		if _, err := api.DropAudit(ctx, &pb.DropAuditRequest{Through: end}); err != nil {
			return done, err
		}
		done.Files++
		done.Lines += count
		if !batch.More {
			return done, nil
		}
	}
}

// checkArchiveEnd returns an error unless the archive has a checkpoint or a valid file that ends at end.
func checkArchiveEnd(ctx context.Context, to Destination, end *pb.AuditPosition) error {
	if _, err := readCheckpoint(ctx, to, end); err == nil {
		return nil
	}
	_, err := verifyAuditFile(ctx, to, end)
	return err
}

func encodeAudit(batch *pb.ExportAuditResponse) ([]byte, error) {
	messages := []proto.Message{batch.After}
	for _, line := range batch.Lines {
		messages = append(messages, line)
	}
	var content bytes.Buffer
	zipped := gzip.NewWriter(&content)
	for _, m := range messages {
		text, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(m)
		if err == nil {
			_, err = zipped.Write(append(text, '\n'))
		}
		if err != nil {
			return nil, err
		}
	}
	err := zipped.Close()
	return content.Bytes(), err
}

// VerifyAudit follows the hash chain through an archive, from a position back to the first line. It works offline, so
// it cannot verify checkpoints or erased values. OpenAudit does that.
func VerifyAudit(ctx context.Context, from Destination, end *pb.AuditPosition) (Archived, error) {
	found := Archived{Lines: end.GetLines()}
	for ; end.GetLines() > 0; found.Files++ {
		var err error
		if end, err = verifyAuditFile(ctx, from, end); err != nil {
			return Archived{}, err
		}
	}
	return found, nil
}

// verifyAuditFile verifies the file that ends at a position, and returns the position that it follows.
func verifyAuditFile(ctx context.Context, from Destination, end *pb.AuditPosition) (*pb.AuditPosition, error) {
	return visitAuditFile(ctx, from, end, func(*audit.Line) {})
}

// visitAuditFile is verifyAuditFile, and passes each line to visit.
func visitAuditFile(ctx context.Context, from Destination, end *pb.AuditPosition, visit func(*audit.Line)) (*pb.AuditPosition, error) {
	file, err := from.open(ctx, auditFile(end))
	if err != nil {
		return nil, fault.Conflict.New("cannot read %s, with the audit lines up to %d: %v", auditFile(end), end.Lines, err)
	}
	defer file.Close()
	start, err := readAudit(file, end, visit)
	if err != nil {
		return nil, fault.Conflict.New("%s is damaged: %v", auditFile(end), err)
	}
	return start, nil
}

// readAudit checks that the lines of a file form a hash chain that leads to end, and returns the start position.
func readAudit(file io.Reader, end *pb.AuditPosition, visit func(*audit.Line)) (*pb.AuditPosition, error) {
	content, err := gzip.NewReader(file)
	if err != nil {
		return nil, err
	}
	lines := bufio.NewScanner(content)
	lines.Buffer(nil, maxAuditLine)
	start := &pb.AuditPosition{}
	isParsed := lines.Scan() && protojson.Unmarshal(lines.Bytes(), start) == nil
	// The start must precede the end, and only the position before the very first line has no hash.
	if !isParsed || start.Lines >= end.Lines || (start.Lines == 0) != (start.Hash == "") {
		return nil, errors.Join(errors.New("its first line is not a valid start position"), scanError(lines, 1))
	}
	at := proto.CloneOf(start)
	for lines.Scan() && lines.Err() == nil { // after a read error, the last line is incomplete
		var line pb.ExportedAuditLine
		at.Lines++
		err := protojson.Unmarshal(lines.Bytes(), &line)
		imported, follows := audit.Import(&line, at.Hash)
		if err != nil || !follows {
			return nil, fmt.Errorf("audit line %d does not match its hash", at.Lines)
		}
		visit(&imported)
		at.Hash = line.Line.Hash
	}
	if err := scanError(lines, at.Lines-start.Lines+2); err != nil {
		return nil, err
	}
	if !proto.Equal(at, end) {
		return nil, fmt.Errorf("the file ends at audit line %d with hash %s, but the chain continues from line %d with hash %s", at.Lines, at.Hash, end.Lines, end.Hash)
	}
	return start, nil
}

// scanError returns why a scanner has stopped at a line of its file, or nil at the end.
func scanError(lines *bufio.Scanner, number uint64) error {
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return fmt.Errorf("line %d of the file is longer than %d MiB, so it is no audit line", number, maxAuditLine>>20)
	}
	return lines.Err()
}

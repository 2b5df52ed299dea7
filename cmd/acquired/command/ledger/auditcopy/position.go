package auditcopy

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// position is what a follower remembers of the lines that it has printed.
type position struct {
	// Auditor is set once the follower has read the log as an auditor, who sees every line. From then on, it waits
	// instead of accepting a filtered log.
	Auditor bool   `json:"auditor"`
	Cursor  string `json:"cursor"`
	// Number and Hash are those of the last line, if they are known.
	Number uint64 `json:"number"`
	Hash   string `json:"hash"`
}

var errRewritten = errors.New("the audit log was truncated or rewritten, and no restore is recorded")

// after checks that a page continues the hash chain at this position. It returns the position after the page, with
// warnings about restores and gaps. It also numbers the lines from before format 5, which have no number.
func (at position) after(page *pb.AuditResponse) (next position, warnings []string, err error) {
	at.Cursor = page.ResumeCursor
	at.Auditor = at.Auditor || page.Chain.GetAuditor()
	head := page.Chain.GetHead()
	if head == nil {
		at.Number, at.Hash = 0, ""
		return at, nil, nil
	}
	if len(page.Chain.Proofs) != len(page.Lines) {
		return at, nil, fmt.Errorf("invalid response: the node sent %d audit lines with %d proofs", len(page.Lines), len(page.Chain.Proofs))
	}
	for i, l := range page.Lines {
		follows := page.Chain.Proofs[i].Previous == at.Hash
		if follows && l.Number == 0 && at.Number > 0 {
			l.Number = at.Number + 1
		}
		// The chain may break only at a restore, or where the preceding lines have been moved to the archive.
		followsArchive := i == 0 && page.ArchivedUntilUnixNanos != 0
		if at.Hash != "" && !follows && !isRestore(l) && !followsArchive {
			return at, nil, fmt.Errorf("%w: line %d does not follow your line %d, which has the hash %s", errRewritten, l.Number, at.Number, at.Hash)
		}
		lastMissed := at.Number
		if followsArchive && at.Number > 0 && l.Number > 0 {
			lastMissed = l.Number - 1
		}
		if isRestore(l) {
			warnings = append(warnings, fmt.Sprintf("the log was rolled back: a backup was restored at %s (%s)",
				cli.FormatNanos(l.UnixNanos), cli.OneLine(page.Chain.Proofs[i].Details)))
			lastMissed = max(lastMissed, at.Number+missedBefore(page.Chain.Proofs[i], at.Number))
		}
		if lastMissed > at.Number {
			warnings = append(warnings, fmt.Sprintf("your copy lacks lines %d to %d", at.Number+1, lastMissed))
		}
		at.Number, at.Hash = l.Number, l.Hash
	}
	// On the last page, the copy must end with the same hash as the log.
	if page.Cursor == "" && at.Hash != "" && head.Hash != at.Hash {
		return at, nil, fmt.Errorf("%w: it ends at line %d with hash %s, but your copy has line %d with hash %s", errRewritten, head.Lines, head.Hash, at.Number, at.Hash)
	}
	return at, warnings, nil
}

// chainSuffix names the file with the whole position. The cursor file has only the cursor, because
// scripts read it.
const chainSuffix = ".chain"

// load continues where an earlier run ended.
func (f *follower) load() error {
	if f.CursorFile == "" {
		return nil
	}
	cursor, err := os.ReadFile(f.CursorFile)
	if err != nil {
		return unlessMissing(err)
	}
	f.Request.Cursor, f.Request.FromUnixNanos, f.isSaved = strings.TrimSpace(string(cursor)), 0, true
	chain, err := os.ReadFile(f.CursorFile + chainSuffix)
	if err != nil {
		return unlessMissing(err)
	}
	if err := json.Unmarshal(chain, &f.at); err != nil {
		return fmt.Errorf("%s is damaged: %w", f.CursorFile+chainSuffix, err)
	}
	if f.at.Cursor != f.Request.Cursor { // after a crash in save, or an edit
		f.at = position{Auditor: f.at.Auditor}
	}
	return nil
}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (f *follower) save() error {
	if f.CursorFile == "" {
		return nil
	}
	chain, err := json.Marshal(f.at)
	if err != nil {
		return err
	}
	if err := cli.ReplaceFile(f.CursorFile+chainSuffix, append(chain, '\n')); err != nil {
		return err
	}
	f.isSaved = true
	return cli.ReplaceFile(f.CursorFile, []byte(f.at.Cursor+"\n"))
}

package audit

import (
	"fmt"
	"slices"
	"strings"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
)

// OnRestore counts the cluster's lines that the backup lacks, and logs the restore. The chain continues from
// the backup's last line.
func OnRestore(tx *command.Tx, r *command.Restore) {
	if tx.Format < 4 {
		return
	}
	record := &r.Record
	head, _ := Heads.Get(r.Cluster, TheHead)
	record.DroppedAuditLines = droppedLines(r)
	record.AuditHash = head.Hash
	details := fmt.Sprintf("dropped %d of %d audit lines", record.DroppedAuditLines, head.Lines)
	if head.Lines > 0 {
		details += fmt.Sprintf(", the last with hash %x", head.Hash)
	}
	if record.Rebuild {
		details = "rebuild: the lines written after the backup are unknown; " + details
	}
	tx.Note(&command.Note{
		What:     fmt.Sprintf("restore the backup of %s, index %d", calendar.Format(record.BackupTime), record.BackupIndex),
		Details:  details,
		Accounts: []path.Path{path.Root},
	})
}

// droppedLines counts the cluster's lines after the last one that is also in the backup, and reports them.
func droppedLines(r *command.Restore) uint64 {
	backupHead, _ := Heads.Get(r.Backup, TheHead)
	var dropped uint64
	for line := range Lines.Backward(r.Cluster) {
		if line.Hash == backupHead.Hash {
			return dropped
		}
		if same, ok := Lines.Get(r.Backup, line.ID); ok && same.Hash == line.Hash {
			return dropped
		}
		dropped++
		// An empty cluster creates a document key automatically, so that is not lost work.
		if r.Record.Rebuild && line.Command == "ledger.put_document_key" {
			continue
		}
		reportDropped(&r.Report, &line)
	}
	// Any lines that both have were archived, and perhaps later ones too, so compare the totals.
	clusterHead, _ := Heads.Get(r.Cluster, TheHead)
	if !r.Record.Rebuild && clusterHead.Lines > backupHead.Lines {
		return max(dropped, clusterHead.Lines-backupHead.Lines)
	}
	return dropped
}

// The report of a restore must fit into one response.
const (
	maxReportedChanges = 1000
	maxReportedText    = 500
)

// reportDropped adds a dropped line to the report. It skips refusals, continuation lines, and commands that
// need not be repeated.
func reportDropped(report *command.RestoreReport, line *Line) {
	if line.Kind != "" || line.Part > 0 || isAboutCluster(line.Command) {
		return
	}
	at := slices.IndexFunc(report.Dropped, func(c *pb.DroppedCount) bool { return c.Command == line.Command })
	if at < 0 {
		at = len(report.Dropped)
		report.Dropped = append(report.Dropped, &pb.DroppedCount{Command: line.Command})
	}
	report.Dropped[at].Count++
	if len(report.DroppedChanges) < maxReportedChanges {
		report.DroppedChanges = append(report.DroppedChanges, &pb.DroppedChange{
			UnixNanos: line.Time,
			Principal: string(line.Principal),
			What:      abridgeForReport(line.What),
			Details:   abridgeForReport(detailsOf(line)),
		})
	}
}

// detailsOf returns a line's details or, if it has none, its changes in words. A summary such as "change the
// tree" does not tell the operator what to repeat.
func detailsOf(line *Line) string {
	if line.Details != "" {
		return line.Details
	}
	var sentences []string
	for _, change := range line.Changes {
		sentences = append(sentences, Sentence(change.Message(func(name string) string { return name })))
	}
	return strings.Join(sentences, "; ")
}

// isAboutCluster reports whether a command concerns members, formats, drills, backups or restores. Nobody
// needs to repeat it after a restore.
func isAboutCluster(name string) bool {
	return strings.HasPrefix(name, "cluster.") || strings.HasPrefix(name, "system.")
}

func abridgeForReport(text string) string {
	if len(text) > maxReportedText {
		text = text[:maxReportedText] + "..."
	}
	return strings.ToValidUTF8(text, "")
}

// DroppedDuring finds the restores that lost lines of a period, and returns the time of their earliest backup
// and of the last restore. Both are 0 if there is none. If until is 0, the period has no end.
func DroppedDuring(r kv.Reader, from, until int64) (backup, restore int64) {
	for _, record := range system.Restores(r) {
		lostLines := record.Rebuild || record.DroppedAuditLines > 0
		overlaps := record.Time >= from && (until == 0 || record.BackupTime < until)
		if !lostLines || !overlaps {
			continue
		}
		if restore == 0 || record.BackupTime < backup {
			backup = record.BackupTime
		}
		restore = record.Time
	}
	return backup, restore
}

// DroppedAt returns the time of the restore that dropped the lines of a log entry, or 0.
func DroppedAt(r kv.Reader, index uint64) int64 {
	for _, record := range system.Restores(r) {
		if index <= record.BackupIndex || record.Index <= index {
			continue
		}
		for range Lines.Between(r, command.ID{Index: index}, command.ID{Index: index + 1}) {
			return 0 // a later restore brought them back
		}
		return record.Time
	}
	return 0
}

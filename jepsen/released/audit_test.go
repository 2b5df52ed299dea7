package released

import (
	"bytes"
	"encoding/json"
	"slices"
	"testing"
)

// comparableAuditLogs returns two answers of ledger audit, without the lines that the replay has added
// after the recorded ones.
func comparableAuditLogs(t *testing.T, recorded, replayed string, restored bool) (want, got string) {
	t.Helper()
	before, after := parseAuditLog(t, recorded), parseAuditLog(t, replayed)
	last := len(before.lines) - 1
	if restored && isBackup(before.lines[last]) {
		before.lines = before.lines[:last] // a snapshot lacks the line of its own backup
	}

	common := min(len(before.lines), len(after.lines))
	added := slices.DeleteFunc(after.lines[common:], isAddedByReplay)
	if restored {
		if len(added) != 1 || !bytes.Contains(added[0], []byte("restore")) {
			t.Fatalf("the new audit lines: got %s, want the restore", added)
		}
		added = nil
	}
	after.lines = slices.Concat(after.lines[:common], added)
	return before.encode(), after.encode()
}

// isAddedByReplay reports whether a line is a backup, an upgrade, or a failed sync with the directory,
// which ran only for the recording.
func isAddedByReplay(line json.RawMessage) bool {
	failedSync := bytes.Contains(line, []byte(`"source.record_sync"`)) && bytes.Contains(line, []byte("is not answering"))
	upgrade := bytes.Contains(line, []byte(`"system.raise_format"`)) || bytes.Contains(line, []byte(`"system.record_upgrade"`))
	return failedSync || upgrade || isBackup(line)
}

func isBackup(line json.RawMessage) bool {
	return bytes.Contains(line, []byte(`"system.record_backup"`))
}

type auditLog struct {
	fields map[string]json.RawMessage
	lines  []json.RawMessage
}

func parseAuditLog(t *testing.T, answer string) (log auditLog) {
	t.Helper()
	if err := json.Unmarshal([]byte(answer), &log.fields); err != nil {
		t.Fatalf("the audit log: %v: %.2000s", err, answer)
	}
	if err := json.Unmarshal(log.fields["lines"], &log.lines); err != nil || len(log.lines) == 0 {
		t.Fatalf("the audit log has no lines: %.2000s", answer)
	}
	return log
}

func (log auditLog) encode() string {
	log.fields["lines"], _ = json.Marshal(log.lines)
	encoded, _ := json.Marshal(log.fields)
	return string(encoded)
}

package replaytest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"acquired/fsm"
	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// The state hash does not cover the audit log. Its lines form a hash chain, so the last one stands for all.
// A file NAME.heads has one line for each log of NAME.jsonl.zst, in the same order.

// auditHeadOf returns the number of lines in the audit log, and the start of the last one's hash.
func auditHeadOf(machine *fsm.Machine) string {
	view := machine.View(command.Caller{})
	defer view.Close()
	head, _ := audit.Heads.Get(view, audit.TheHead)
	return fmt.Sprintf("%d:%.8x", head.Lines, head.Hash)
}

func recordAuditHeads(input, output string) error {
	logs, err := readLogs(input)
	if err != nil {
		return err
	}
	var heads strings.Builder
	for _, log := range logs {
		machine := fsm.New(kv.NewMemory())
		for _, e := range log.Entries {
			if _, err := apply(machine, e.Index, e.Data); err != nil {
				return fmt.Errorf("log %s, entry %d: %w", log.Name, e.Index, err)
			}
		}
		fmt.Fprintln(&heads, auditHeadOf(machine))
	}
	return os.WriteFile(output, []byte(heads.String()), 0o644)
}

// readAuditHeads adds their heads to the logs of a file. Only files outside testdata may lack them.
func readAuditHeads(logFile string, logs []recordedLog) error {
	headFile := strings.TrimSuffix(logFile, ".jsonl.zst") + ".heads"
	content, err := os.ReadFile(headFile)
	if os.IsNotExist(err) && filepath.Dir(logFile) != "testdata" {
		return nil
	}
	if err != nil {
		return err
	}
	heads := strings.Fields(string(content))
	if len(heads) != len(logs) {
		return fmt.Errorf("%s has %d heads for %d logs", headFile, len(heads), len(logs))
	}
	for i := range logs {
		logs[i].auditHead = heads[i]
	}
	return nil
}

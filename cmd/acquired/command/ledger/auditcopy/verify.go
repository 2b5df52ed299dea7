package auditcopy

import (
	"bytes"
	"errors"
	"fmt"
	"maps"

	"acquired/cmd/acquired/cli"
	"acquired/fsm/audit"
	"acquired/fsm/ledger"
)

// This file verifies a copy of the audit log, in which each line names the hash of the previous line. A restored backup
// rolls the log back, so the line that records the restore follows the backup's last line. A first pass finds those
// last lines, and a second pass checks the chain and replays the account balances (the books).

type verifier struct {
	Report
	// numbers has the number of each line so far, by its hash.
	numbers map[string]uint64
	books   books
	// backups has a snapshot of the books at the last line of each restored backup, by that line's hash. A snapshot is
	// nil until the second pass reaches its line.
	backups  map[string]books
	erasures audit.ErasureCheck
	// erasing is the person of the last erasure since the last restore.
	erasing uint64
}

// Verify checks the files of a copy. firstLine is the number of the audit line with which the copy must start.
func Verify(files []string, firstLine uint64) (Report, error) {
	v := &verifier{
		Report:  Report{FirstLine: firstLine, LastLine: firstLine - 1, Restores: []Restore{}, Erasures: []Erasure{}},
		numbers: make(map[string]uint64), books: make(books), backups: make(map[string]books),
	}
	for _, pass := range []func(text []byte) error{v.findBackup, v.add} {
		for _, file := range files {
			if err := readLines(file, pass); err != nil {
				return Report{}, err
			}
		}
	}
	if len(v.numbers) == 0 {
		return Report{}, errors.New("the copy has no lines")
	}
	if err := v.erasures.Err(); err != nil {
		return Report{}, fmt.Errorf(`%w: the copy was changed, or "audit -f" has not reached the end of the log`, err)
	}
	v.Balances = v.books.balances()
	return v.Report, nil
}

func (v *verifier) findBackup(text []byte) error {
	if !bytes.Contains(text, []byte(restoreCommand)) {
		return nil
	}
	l, err := parseLine(text)
	if err == nil && isRestore(l.AuditLine) {
		v.backups[l.Proof.Previous] = nil
	}
	return err
}

func (v *verifier) add(text []byte) error {
	l, err := parseLine(text)
	if err != nil {
		return err
	}
	if err := ledger.CheckAuditProof(l.AuditLine, l.Proof, &v.erasures); err != nil {
		return fmt.Errorf("audit line %d was changed: %w", l.Number, err)
	}
	if _, isRepeated := v.numbers[l.Hash]; isRepeated { // after a crash of the collector
		return nil
	}
	if isRestore(l.AuditLine) {
		if err := v.goBack(l); err != nil {
			return err
		}
	}
	if err := v.checkOrder(l); err != nil {
		return err
	}
	v.LastLine++
	v.Head = l.Hash
	v.numbers[l.Hash] = v.LastLine
	for _, e := range l.Proof.Entries {
		if err := v.books.apply(e, v.FirstLine > 1); err != nil {
			return fmt.Errorf("audit line %d: %w", v.LastLine, err)
		}
	}
	if _, isBackup := v.backups[l.Hash]; isBackup {
		v.backups[l.Hash] = maps.Clone(v.books)
	}
	v.reportErasure(l)
	return nil
}

func (v *verifier) checkOrder(l *line) error {
	// A line from before format 5 may have no number.
	isNext := l.Number == 0 || l.Number == v.LastLine+1
	isFirst := len(v.numbers) == 0
	switch {
	// Line 1 is the only line without a previous hash.
	case isFirst && (!isNext || (l.Proof.Previous == "") != (v.FirstLine == 1)):
		return fmt.Errorf("the copy starts with audit line %d, not %d: if you started collecting at that line, pass --first-line", l.Number, v.FirstLine)
	case !isFirst && (!isNext || l.Proof.Previous != v.Head):
		return fmt.Errorf("audit line %d does not follow line %d: lines are missing, reordered or rewritten", l.Number, v.LastLine)
	}
	return nil
}

// goBack handles the line l that records a restore. It rewinds the verifier to the last line of the backup.
func (v *verifier) goBack(l *line) error {
	previous, before := l.Proof.Previous, v.LastLine
	switch saved := v.backups[previous]; {
	case len(v.numbers) == 0:
	case saved != nil:
		v.LastLine, v.books = v.numbers[previous], maps.Clone(saved)
	case l.Number > 0 && l.Number <= v.FirstLine: // the backup is older than the copy
		v.FirstLine, v.LastLine, v.books = l.Number, l.Number-1, make(books)
	default:
		return fmt.Errorf("the copy is incomplete: audit line %d restores a backup whose last line is not in the copy", l.Number)
	}
	v.Head = previous
	v.Restores = append(v.Restores, Restore{
		Line: v.LastLine + 1, Time: cli.FormatNanos(l.UnixNanos), Principal: l.Principal,
		Dropped: before - min(before, v.LastLine), Missing: missedBefore(l.Proof, before), Details: l.Proof.Details,
	})
	v.erasing = 0
	return nil
}

func (v *verifier) reportErasure(l *line) {
	step := l.Proof.Erasure
	if step == nil {
		return
	}
	if v.erasing != step.PersonId {
		v.erasing = step.PersonId
		v.Erasures = append(v.Erasures, Erasure{Line: v.LastLine, Time: cli.FormatNanos(l.UnixNanos), Person: step.PersonId})
	}
	for _, from := range step.From {
		v.Erasures[len(v.Erasures)-1].Values += uint64(len(from.Positions))
	}
}

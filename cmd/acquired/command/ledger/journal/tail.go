package journal

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// tailSize is the number of bytes that are read from the end of a file. It is large because many accounts,
// holds and documents can follow the last entry.
const tailSize = 4 << 20

// Tail describes where an export file ends, based on its last 4 MiB, so that the export can be resumed. A
// "jsonl" file states the cursor up to which it is complete, as does an "hledger" file of a recent release.
// Other files only show their last entry, which in "hledger" is the last one that posts.
type Tail struct {
	// Whole is the file's size up to the end of its last complete line or, in "hledger", transaction. Any
	// bytes after it are a truncated record.
	Whole int64

	format string
	// columns is the number of columns in a "csv" file.
	columns int
	// last is the newest entry, and reached is the cursor up to which the file says that it is complete.
	last, reached place
	// begun is the entry of the transaction that is being read.
	begun place
	// record is the buffer of each line in "csv". Without it, a csv.Reader allocates 4 KiB a line.
	record bufio.Reader
}

// Format returns the format in which to append. A "csv" file from an early release has fewer columns.
func (t *Tail) Format(under string) Format {
	f := Named(t.format, under)
	if t.format == "csv" && t.columns == oldColumns {
		return oldTable{f}
	}
	return f
}

// ReadTail reads the end of a file of size bytes. It returns a fault.Invalid if the file does not start like
// an export in the given format, or like a resumed part of one.
func ReadTail(file io.ReaderAt, size int64, format string) (*Tail, error) {
	head, err := bufio.NewReaderSize(io.NewSectionReader(file, 0, size), MaxLine).ReadSlice('\n')
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, bufio.ErrBufferFull) {
		return nil, fmt.Errorf("cannot read its first line: %w", err)
	}
	if err != nil || !isFirstLine(format, withoutBreak(head)) {
		return nil, fault.Invalid.New("its first line is not the start of an export in %s format", format)
	}
	t := &Tail{format: format}
	from := max(0, size-tailSize)
	if err := t.read(file, from, size); err != nil {
		return nil, err
	}
	if t.Whole == 0 {
		return nil, fault.Invalid.New("its last %d bytes contain no complete record in %s format", size-from, format)
	}
	if format == "hledger" && string(withoutBreak(head)) == transactionsTitle && !t.reached.known {
		return nil, fault.Invalid.New("the file is truncated: its last line has no cursor")
	}
	return t, nil
}

// isFirstLine reports whether a line can start an export, or a resumed part that has no header.
func isFirstLine(format string, line []byte) bool {
	switch format {
	case "csv":
		part := Tail{format: format}
		return part.trackLine(line) && part.last.known
	case "hledger":
		_, isLast := cutUntilTitle(line)
		return string(line) == transactionsTitle || string(line) == oldTransactionsTitle || isLast || bytes.HasPrefix(line, []byte("commodity "))
	}
	first, err := parseLine(line)
	return err == nil && first.Begins
}

// transactionsTitle is the first line of an "hledger" file. oldTransactionsTitle is the first line from early
// releases, which wrote the entries in journal order.
var transactionsTitle, _, _ = strings.Cut(transactionsHeader, "\n")

const oldTransactionsTitle = "; The journal of a ledger of acquired. A credit is a positive amount, a debit a"

func withoutBreak(line []byte) []byte { return bytes.TrimRight(line, "\r\n") }

// read scans the lines from an offset to the end of the file. The first may be a fragment, which is harmless
// because later lines supersede it.
func (t *Tail) read(file io.ReaderAt, from, size int64) error {
	lines := bufio.NewReaderSize(io.NewSectionReader(file, from, size-from), MaxLine)
	for at := from; ; {
		line, err := lines.ReadSlice('\n')
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case errors.Is(err, bufio.ErrBufferFull):
			return fault.Invalid.New("it has a line that is longer than %d bytes", MaxLine)
		case err != nil:
			return fmt.Errorf("cannot read the end of the file: %w", err)
		}
		at += int64(len(line))
		if t.trackLine(withoutBreak(line)) {
			t.Whole = at
		}
	}
}

// trackLine records the positions in a line, and reports whether the line completes a record.
func (t *Tail) trackLine(line []byte) bool {
	switch {
	case t.format == "hledger":
		return t.trackTransaction(line)
	case len(line) == 0:
		return true
	case t.format == "csv":
		return t.trackCSVRow(line)
	}
	return t.trackJSONLine(line)
}

// trackJSONLine reads only a line's type and position. Reader validates the rest.
func (t *Tail) trackJSONLine(text []byte) bool {
	var l struct {
		Type    string `json:"type"`
		After   string `json:"after"`
		Until   string `json:"until"`
		Index   uint64 `json:"index"`
		Counter uint32 `json:"counter"`
	}
	if json.Unmarshal(text, &l) != nil {
		return false
	}
	var err error
	var reached place
	switch l.Type {
	case typeJournal:
		reached, err = parsePlace("after", l.After)
	case typePage:
		reached, err = parsePlace("until", l.Until)
	case typeEntry:
		reached = place{l.Index, l.Counter, true}
		t.last = later(t.last, reached)
	}
	t.reached = later(t.reached, reached)
	return err == nil && l.Type != ""
}

// trackCSVRow parses each line on its own, which works because no field contains a line break.
func (t *Tail) trackCSVRow(line []byte) bool {
	t.record.Reset(bytes.NewReader(bytes.TrimPrefix(line, []byte(cli.ByteOrderMark))))
	record, err := csv.NewReader(&t.record).Read()
	if err != nil || len(record) != len(columns) && len(record) != oldColumns {
		return false
	}
	t.columns = len(record)
	if slices.Equal(record, columns[:t.columns]) {
		t.last = later(t.last, place{known: true})
		return true
	}
	last, err := parsePlace("index", record[0]+"."+record[1])
	t.last = later(t.last, last)
	return err == nil
}

// trackTransaction reads a line of "hledger", in which an empty line completes a record.
func (t *Tail) trackTransaction(line []byte) bool {
	if entry, ok := strings.CutPrefix(string(line), "    ; entry: "); ok {
		t.begun, _ = parsePlace("entry", entry)
	}
	if string(line) == transactionsTitle || string(line) == oldTransactionsTitle {
		t.begun = place{known: true}
	}
	if until, ok := cutUntilTitle(line); ok {
		cursor, last, _ := strings.Cut(until, ", the last is ")
		reached, err := parsePlace("cursor", cursor)
		if err == nil {
			t.reached = later(t.reached, reached)
		}
		t.begun, _ = parsePlace("entry", last)
	}
	if len(line) > 0 {
		return false
	}
	t.last, t.begun = later(t.last, t.begun), place{}
	return true
}

// later returns the later of two places, ignoring one that is unknown.
func later(p, q place) place {
	if !p.known || q.known && q.compare(p) > 0 {
		return q
	}
	return p
}

// End returns the cursor from which to resume the export, or "" if the tail does not show one.
func (t *Tail) End() string {
	end := t.last
	if t.format == "jsonl" || t.reached.known {
		end = t.reached
	}
	if !end.known {
		return ""
	}
	return end.String()
}

// SaysEnd reports whether the file states the cursor up to which it is complete.
func (t *Tail) SaysEnd() bool { return t.reached.known }

// Last returns the cursor of the last entry.
func (t *Tail) Last() string { return t.last.String() }

// Repeats reports whether the file certainly has entries after the cursor, which resuming there would
// duplicate.
func (t *Tail) Repeats(cursor string) bool {
	after, err := parsePlace("after", cursor)
	return err == nil && t.last.known && t.last.compare(after) > 0
}

// Skips reports whether the file states that it ends before the cursor.
func (t *Tail) Skips(cursor string) bool {
	after, err := parsePlace("after", cursor)
	return err == nil && t.reached.known && after.compare(t.reached) > 0
}

// Lacks reports whether resuming at the cursor would lose an entry: it is certainly not in the file, and is
// not after the cursor.
func (t *Tail) Lacks(e *pb.JournalEntry, cursor string) bool {
	after, err := parsePlace("after", cursor)
	position := place{e.Index, e.Counter, true}
	isInGap := t.last.known && position.compare(t.last) > 0 && position.compare(after) <= 0
	return err == nil && isInGap && (Posts(e) || t.format == "csv")
}

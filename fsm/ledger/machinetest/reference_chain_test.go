package machinetest

import (
	"bytes"
	"fmt"
	"strings"

	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/ledger"
)

// chainEnd is how far the audit log was looked at.
type chainEnd struct {
	id    command.ID
	hash  string
	lines uint64
}

// checkChain goes through the lines behind the end, and gives the new one, or what is
// wrong: a line that does not chain, or that is not told from what it is when a bit of
// its record is altered. Which bit that is depends on the line, so that over many it
// is any.
func checkChain(r kv.Reader, end chainEnd) (chainEnd, string) {
	for l := range audit.Lines.From(r, end.id) {
		if l.ID == end.id {
			continue
		}
		if l.Chained(end.hash) != l.Hash {
			return end, fmt.Sprintf("audit line %s does not chain", l.ID.String())
		}
		record := kv.Append(nil, l.Fields)
		at := (int(l.Hash[0])<<8 + int(l.Hash[1])) % len(record)
		record[at] ^= 1 << (l.Hash[2] % 8)
		if altered, err := kv.Decode(record, (*audit.Line).Fields); err == nil && altered.Chained(end.hash) == altered.Hash {
			return end, fmt.Sprintf("audit line %s chains as well with byte %d altered", l.ID.String(), at)
		}
		end = chainEnd{l.ID, l.Hash, end.lines + 1}
	}
	if head, _ := audit.Heads.Get(r, audit.TheHead); head.Hash != end.hash || head.Lines != end.lines {
		return end, fmt.Sprintf("the chain ends with %x after %d lines, its head says %x after %d", end.hash, end.lines, head.Hash, head.Lines)
	}
	return end, ""
}

// readsAsEntry says whether a record is read as the journal entry whose record the
// other is. With a bit altered it may be: 0 can be written in two bytes, and what is
// missing at the end is 0. The state hash, which is of the bytes, tells them apart.
func readsAsEntry(altered, record []byte) bool {
	engine := kv.NewMemory()
	engine.Commit([]kv.Write{{Key: []byte("ledger/entry\x00altered"), Value: altered}})
	view := kv.Open(engine, &ledger.Schema).View()
	defer view.Close()
	// Dump decodes the record and encodes it again. It panics if the record is damaged.
	defer func() {
		reason := recover()
		if reason != nil && !strings.Contains(fmt.Sprint(reason), "record is damaged") {
			panic(reason)
		}
	}()
	for _, encoded := range view.Dump() {
		return bytes.Equal(encoded, record)
	}
	return false
}

// Package erasuretest exports and erases people in the tests of a domain.
package erasuretest

import (
	"bytes"
	"fmt"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/erasure"
	"acquired/fsm/fsmtest"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// IDOf returns the id of the user at a path.
func IDOf(m *fsmtest.Machine, p path.Path) (id uint64) {
	m.View(func(v *command.ReadView) { id = tree.RefTo(v, p).NodeID })
	return id
}

// Export returns a line for each field of a person's export.
func Export(t fsmtest.T, m *fsmtest.Machine, id uint64) string {
	t.Helper()
	var text strings.Builder
	req := &pb.ExportPersonRequest{User: fmt.Sprint("person-", id)}
	for more := true; more; more = req.Cursor != "" {
		res, err := fsmtest.Ask(m.Operator, erasure.Export, req)
		if err != nil {
			t.Fatalf("export: %v", err)
		}
		for _, record := range res.Records {
			for _, field := range record.Fields {
				fmt.Fprintf(&text, "%s: %s=%s\n", record.Kind, field.Name, field.Value)
			}
		}
		req.Cursor = res.Cursor
	}
	return text.String()
}

// Start starts an erasure.
func Start(m *fsmtest.Machine, id uint64) {
	fsmtest.Must(m.Operator, erasure.Erase, &pb.ErasePersonRequest{Id: id})
}

// Finish applies log entries until no erasure runs, and returns their number.
func Finish(m *fsmtest.Machine) (steps int) {
	for running := true; running; steps++ {
		m.Apply()
		m.View(func(v *command.ReadView) { _, running = erasure.Due(v, v.Time) })
	}
	return steps
}

// WantGone fails if a word is in a key or a row of the tables and indexes whose names have a prefix.
func WantGone(t fsmtest.T, m *fsmtest.Machine, prefix, word string) {
	t.Helper()
	rows := 0
	m.View(func(v *command.ReadView) {
		for key, value := range v.Dump() {
			if !bytes.HasPrefix(key, []byte(prefix)) {
				continue
			}
			rows++
			if bytes.Contains(key, []byte(word)) || bytes.Contains(value, []byte(word)) {
				t.Fatalf("%s is still in %q: %q", word, key, value)
			}
		}
	})
	if rows == 0 {
		t.Fatalf("no table %s has rows", prefix)
	}
}

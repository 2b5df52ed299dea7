//go:build !quick

package ledger

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

func TestVerifyFindsWhatIsWrong(t *testing.T) {
	t.Parallel()
	if engine, at := loadBooks(t, "mixed.books"); len(findingsIn(t, engine, at)) > 0 {
		t.Fatalf("of a copy it is found: %q", findingsIn(t, engine, at))
	}
	for _, damage := range allDamages() {
		t.Run(damage.Name, func(t *testing.T) {
			t.Parallel()
			engine, at := loadBooks(t, "mixed.books")
			doDamage(engine, &damage)
			found := findingsIn(t, engine, at)
			for _, want := range damage.Want {
				if !slices.ContainsFunc(found, func(finding string) bool { return strings.Contains(finding, want) }) {
					t.Errorf("nothing is found with %q, but: %q", want, found)
				}
			}
			for _, finding := range found {
				if len(finding) > 1024 || !utf8.ValidString(finding) {
					t.Errorf("a finding of %d bytes cannot be sent: %q", len(finding), finding)
				}
			}
		})
	}
}

func doDamage(engine *kv.Memory, damage *Damage) {
	if damage.Do != nil {
		tx := kv.Open(engine, &audit.Schema, &Schema, &tree.Schema).Begin()
		damage.Do(tx)
		tx.Commit()
	}
	if damage.Put != "" {
		engine.Commit([]kv.Write{{Key: []byte(damage.Put), Value: []byte{9, 1}}})
	}
	if damage.Delete == "" {
		return
	}
	snapshot := engine.Snapshot()
	defer snapshot.Close()
	for key := range snapshot.Scan([]byte(damage.Delete), append([]byte(damage.Delete), 0xff), false) {
		engine.Commit([]kv.Write{{Key: bytes.Clone(key), Delete: true}})
		break
	}
}

func TestVerifyCoversTheEntriesOfArchivedLines(t *testing.T) {
	t.Parallel()
	for _, damage := range archiveDamages() {
		engine, at := loadBooks(t, "archived.books")
		doDamage(engine, &damage)
		if found := findingsIn(t, engine, at); !slices.ContainsFunc(found, func(f string) bool { return strings.Contains(f, damage.Want[0]) }) {
			t.Errorf("%s: found %q, want %q", damage.Name, found, damage.Want)
		}
	}
}

// loadBooks reads a file that TestRecordedBooksAreCurrent in machinetest has written.
func loadBooks(t *testing.T, name string) (engine *kv.Memory, at command.ReadView) {
	t.Helper()
	content, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	position, rows, _ := strings.Cut(string(content), "\n")
	if _, err := fmt.Sscan(position, &at.Index, &at.Time); err != nil {
		t.Fatalf("%s: the position %q: %v", name, position, err)
	}
	var writes []kv.Write
	for row := range strings.Lines(rows) {
		var write kv.Write
		if _, err := fmt.Sscanf(row, "%q %q", &write.Key, &write.Value); err != nil {
			t.Fatalf("%s: the row %s: %v", name, row, err)
		}
		writes = append(writes, write)
	}
	engine = kv.NewMemory()
	engine.Commit(writes)
	return engine, at
}

// findingsIn verifies the books in an engine.
func findingsIn(t *testing.T, engine *kv.Memory, at command.ReadView) []string {
	t.Helper()
	at.View = kv.Open(engine, &audit.Schema, &Schema, &tree.Schema).View()
	defer at.View.Close()
	res, err := Verify(&at, func(*pb.VerifyResponse) error { return nil })
	if err != nil {
		t.Fatalf("Verify: %v", err)
	}
	return res.Findings
}

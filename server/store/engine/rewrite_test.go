package engine

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"acquired/fsm/core/kv"
)

// checkpointOf returns a state that does not compress and has overwritten and deleted keys, and its checkpoint.
func checkpointOf(t *testing.T, mebibytes int) (*Pebble, string) {
	t.Helper()
	p := openOn(t, vfs.Default, Config{Dir: t.TempDir()})
	random, value := rand.NewChaCha8([32]byte{}), make([]byte, 4<<10)
	for i := range mebibytes << 8 {
		_, _ = random.Read(value) // it never fails
		p.Commit([]kv.Write{set(fmt.Sprint(i), string(value))})
	}
	p.Flush()
	p.Commit([]kv.Write{set("1", ""), remove("2")})
	checkpoint := filepath.Join(t.TempDir(), "checkpoint")
	if err := p.Checkpoint(checkpoint); err != nil {
		t.Fatal(err)
	}
	return p, checkpoint
}

func TestRewriteOfSeveralTables(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	p, checkpoint := checkpointOf(t, 70)
	dir, calls := t.TempDir(), 0
	err := RewriteWithKey(t.Context(), checkpoint, dir, testKey, func() error {
		calls++
		return nil
	})
	if err != nil || calls != 2 {
		t.Fatalf("got %v after %d calls, want 2 calls between 3 tables", err, calls)
	}
	copied := openOn(t, vfs.Default, Config{Dir: dir})
	// Later writes must take precedence over the ingested tables.
	for _, state := range []*Pebble{p, copied} {
		flushing{state}.Commit([]kv.Write{set("3", "later"), remove("9999")})
	}
	if content(copied) != content(p) {
		t.Error("the copy differs from the state")
	}
	if err := copied.Verify(t.Context(), 1<<40); err != nil {
		t.Error(err)
	}
}

func TestRewriteFailsAtDamage(t *testing.T) {
	_, checkpoint := checkpointOf(t, 1)
	tables, _ := filepath.Glob(filepath.Join(checkpoint, "*.sst"))
	table, err := os.ReadFile(tables[0])
	if err != nil {
		t.Fatal(err)
	}
	table[len(table)/2] ^= 1
	// The state has a hard link to the old file.
	if err := errors.Join(os.Remove(tables[0]), os.WriteFile(tables[0], table, 0o600)); err != nil {
		t.Fatal(err)
	}
	if err := RewriteWithKey(t.Context(), checkpoint, t.TempDir(), testKey, func() error { return nil }); !corrupt(err) {
		t.Errorf("got %v, want a report of corruption", err)
	}
}

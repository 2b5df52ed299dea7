package engine

import (
	"os"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"acquired/server/store/atrest"
	"acquired/server/store/atrest/atresttest"
)

// testKey is nil, except when TestEncrypted repeats the tests.
var testKey = atresttest.KeyOfRun()

func TestEncrypted(t *testing.T) { atresttest.RunEncrypted(t) }

// contentOffset is where Pebble's own bytes begin in a file.
func contentOffset() int64 { return 1000 - atrest.ContentSize(1000, testKey) }

// TestPowerCutWhileClosing loses the content of the .log that Pebble writes although its write-ahead log
// is off. The state must open, also after a change of key.
func TestPowerCutWhileClosing(t *testing.T) {
	for name, cut := range map[string]func([]byte) []byte{
		"zeroed": func(b []byte) []byte { return make([]byte, len(b)) },
		"short":  func(b []byte) []byte { return b[:len(b)/2] },
	} {
		t.Run(name, func(t *testing.T) {
			for _, next := range []*atrest.Key{testKey, atresttest.Key('b'), nil} {
				dir := t.TempDir()
				p, err := Open(Config{Dir: dir, Key: testKey})
				if err != nil {
					t.Fatal(err)
				}
				commitNumber(p, 1)
				closeEngine(t, p)
				log := only(t, dir, "*.log")
				stored, err := os.ReadFile(log)
				if err != nil || len(stored) == 0 {
					t.Fatalf("got %q, %v; want a .log with content", stored, err)
				}
				err = os.WriteFile(log, cut(stored), 0o600)
				if err == nil && next != testKey {
					c := atrest.Conversion{Disk: vfs.Default, From: []*atrest.Key{testKey}, To: next, Proceed: t.Context().Err}
					err = c.State(dir)
				}
				if err != nil {
					t.Fatal(err)
				}
				p, err = Open(Config{Dir: dir, Key: next})
				if err != nil {
					t.Fatalf("with key %q: %v", next.ID(), err)
				}
				if got := position(t, p); got != 1 {
					t.Errorf("with key %q: got the position %d, want 1", next.ID(), got)
				}
				closeEngine(t, p)
			}
		})
	}
}

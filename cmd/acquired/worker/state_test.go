package worker

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestState(t *testing.T) {
	t.Parallel()
	name := filepath.Join(t.TempDir(), "worker")
	for _, want := range []uint64{0, 1<<64 - 1, 7} {
		f, number, err := openState(name)
		if err != nil || number != want {
			t.Fatalf("the file has %d, %v, want %d", number, err, want)
		}
		if _, _, err := openState(name); err == nil || !strings.Contains(err.Error(), "another worker") {
			t.Errorf("a second worker gets the file: %v", err)
		}
		if want == 0 {
			err = f.put(1<<64 - 1)
		} else {
			err = f.put(7)
		}
		if err != nil {
			t.Fatal(err)
		}
		f.Close()
	}
	letter := filepath.Join(t.TempDir(), "letter")
	if err := os.WriteFile(letter, []byte("Dear all"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, err := openState(letter); err == nil || !strings.Contains(err.Error(), letter) {
		t.Errorf("a letter is taken for the state of a worker: %v", err)
	}
}

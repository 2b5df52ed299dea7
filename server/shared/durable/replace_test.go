package durable

import (
	"os"
	"path/filepath"
	"testing"
)

var allOptions = []ReplaceOptions{{}, {SoleWriter: true}, {NoSync: true}, {SoleWriter: true, NoSync: true}}

func TestReplaceFile(t *testing.T) {
	for _, options := range allOptions {
		path := filepath.Join(t.TempDir(), "file")
		existing := []string{path}
		if options.SoleWriter {
			existing = append(existing, path+".partial") // left by a crash
		}
		for _, name := range existing {
			if err := os.WriteFile(name, []byte("old and longer"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if err := ReplaceFile(path, []byte("new"), options); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(path); string(got) != "new" {
			t.Errorf("%+v: got %q, %v, want the new content", options, got, err)
		}
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		if got := info.Mode(); got != 0o600 {
			t.Errorf("%+v: got mode %o, want 600", options, got)
		}
		wantNothingBeside(t, path)
	}
}

func TestFailedReplaceLeavesNothingBehind(t *testing.T) {
	for _, options := range allOptions {
		path := filepath.Join(t.TempDir(), "directory")
		if err := os.Mkdir(path, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := ReplaceFile(path, nil, options); err == nil {
			t.Errorf("%+v: replaced a directory, want an error", options)
		}
		wantNothingBeside(t, path)
	}
}

func wantNothingBeside(t *testing.T, path string) {
	t.Helper()
	if got, err := os.ReadDir(filepath.Dir(path)); len(got) != 1 {
		t.Errorf("got %v, %v, want only %s", got, err, path)
	}
}

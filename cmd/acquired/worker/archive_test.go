package worker

import (
	"archive/tar"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/google/go-cmp/cmp"
)

func TestAnArchiveHasItsFilesAtAnyOffset(t *testing.T) {
	t.Parallel()
	want := map[string]string{
		"empty": "", "block": strings.Repeat("b", tarBlock), "more": strings.Repeat("m", tarBlock+1),
		"café": "1", strings.Repeat("long", 50): "2",
	}
	directory := t.TempDir()
	for name, content := range want {
		if err := os.WriteFile(filepath.Join(directory, name), []byte(content), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	content, err := newArchive(directory, slices.Sorted(maps.Keys(want)))
	if err != nil {
		t.Fatal(err)
	}
	whole, err := io.ReadAll(io.NewSectionReader(content, 0, content.Size()))
	if err == nil {
		err = iotest.TestReader(content, whole)
	}
	if err != nil {
		t.Fatal(err)
	}

	got := make(map[string]string)
	members := tar.NewReader(strings.NewReader(string(whole)))
	for {
		header, err := members.Next()
		if err == io.EOF {
			break
		}
		if err != nil || header.Mode != 0o700 {
			t.Fatalf("got %+v, %v; want a file of mode 700", header, err)
		}
		data, _ := io.ReadAll(members) // compared below
		got[header.Name] = string(data)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the archive (-want +got):\n%s", diff)
	}

	if err := os.Truncate(filepath.Join(directory, "more"), 1); err != nil {
		t.Fatal(err)
	}
	if _, err := content.ReadAt(whole, 0); !errors.Is(err, errDamaged) {
		t.Errorf("with a truncated file, got %v, want %v", err, errDamaged)
	}
}

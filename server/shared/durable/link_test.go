package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

type linker = func(from, to string) error

// withLostReply behaves like NFS when it repeats a request that has succeeded.
func withLostReply(link linker) linker {
	return func(from, to string) error {
		_ = link(from, to)
		return link(from, to)
	}
}

func TestFirstFileOutlivesItsTemporaryName(t *testing.T) {
	for kind, link := range map[string]linker{
		"hard": os.Link, "symbolic": os.Symlink,
		"hard, reply lost": withLostReply(os.Link), "symbolic, reply lost": withLostReply(os.Symlink),
	} {
		dir := t.TempDir()
		name := filepath.Join(dir, "name")
		for _, write := range []struct {
			content string
			want    error
		}{{"first", nil}, {"second", fs.ErrExist}} {
			temporary := filepath.Join(dir, write.content)
			if err := os.WriteFile(temporary, []byte(write.content), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := linkNew(link, temporary, name); !errors.Is(err, write.want) {
				t.Errorf("%s: publishing the %s file: got %v, want %v", kind, write.content, err, write.want)
			}
			_ = os.Remove(temporary)
			if got, err := os.ReadFile(name); string(got) != "first" {
				t.Errorf("%s: after the %s file: got %q and %v, want the first", kind, write.content, got, err)
			}
		}
	}
}

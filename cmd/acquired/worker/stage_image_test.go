package worker

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestLinksInAnImageChangeNoOtherFile(t *testing.T) {
	image, secret := t.TempDir(), filepath.Join(t.TempDir(), "secret")
	program := filepath.Join(image, "program")
	err := errors.Join(os.WriteFile(secret, nil, 0o600), os.WriteFile(program, nil, 0o600), os.Symlink(secret, filepath.Join(image, "link")), makeExecutable(image))
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]fs.FileMode{secret: 0o600, program: 0o755} {
		if info, err := os.Stat(name); err != nil || info.Mode() != want {
			t.Errorf("%s: got %v and %v, want mode %s", name, info, err, want)
		}
	}
}

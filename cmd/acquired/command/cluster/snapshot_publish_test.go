package cluster

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestPublishWithoutHardLinks(t *testing.T) {
	t.Parallel()
	refuseLink := func(from, to string) error { return &os.LinkError{Op: "link", Old: from, New: to, Err: syscall.EPERM} }
	f := testFolder{t, t.TempDir()}
	f.write("first", "first")
	f.write("second", "second")
	for _, step := range []struct {
		temporary   string
		wantErr     error
		wantContent string
	}{{"missing", fs.ErrNotExist, ""}, {"first", nil, "first"}, {"second", fs.ErrExist, "first"}} {
		err := publishNew(refuseLink, filepath.Join(f.dir, step.temporary), filepath.Join(f.dir, "backup.tar"))
		if !errors.Is(err, step.wantErr) {
			t.Errorf("publishing %s: got %v, want %v", step.temporary, err, step.wantErr)
		}
		f.wantEqual("the content after "+step.temporary, f.read("backup.tar"), step.wantContent)
	}
}

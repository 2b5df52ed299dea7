package worker

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"
	"testing"
)

func TestAsUserHasNoPrivileges(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("requires root")
	}
	private, directoryOfParent := t.TempDir(), fmt.Sprintf("/proc/%d/cwd", os.Getppid())
	for name, try := range map[string]func() error{
		"write to root's directory":        func() error { return os.WriteFile(private+"/file", nil, 0o600) },
		"follow another process's entries": func() error { _, err := os.Readlink(directoryOfParent); return err },
	} {
		if err := asUser(&syscall.Credential{Uid: 243000, Gid: 243000}, try); !errors.Is(err, fs.ErrPermission) {
			t.Errorf("%s: got %v, want it denied", name, err)
		}
		if err := try(); err != nil {
			t.Errorf("%s, as the worker: %v", name, err)
		}
	}
}

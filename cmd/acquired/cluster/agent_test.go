package cluster

import (
	"os"
	"path/filepath"
	"testing"
)

func TestFilesFolder(t *testing.T) {
	root := t.TempDir()
	c := AgentConfig{folder: filepath.Join(root, "n1"), Data: "data"}
	for _, step := range []struct{ create, setting, want string }{
		{create: "n1/data"},
		{create: "shared-files", want: filepath.Join(root, "shared-files")},
		{create: "n1/data/files"}, // the node must not lose sight of files that it has stored
		{setting: "../mounted", want: filepath.Join(root, "mounted")},
	} {
		if err := os.MkdirAll(filepath.Join(root, step.create), 0o700); err != nil {
			t.Fatal(err)
		}
		c.Files.Folder = step.setting
		if got := c.filesFolder(); got != step.want {
			t.Errorf("%+v: got %q", step, got)
		}
	}
}

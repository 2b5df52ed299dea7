package packaging_test

import (
	"io/fs"
	"os"
	"os/exec"
	"path"
	"regexp"
	"strings"
	"testing"
)

// link matches the target of a relative link. A target has no spaces, unlike the parameters of a generic function.
var link = regexp.MustCompile(`\]\(([^)#:\s]+)[)#]`)

func TestLinksWorkInThePackages(t *testing.T) {
	if testing.Short() {
		t.Skip("it runs sh and tar")
	}
	dir := t.TempDir()
	if output, err := exec.Command("sh", "documents.sh", dir).CombinedOutput(); err != nil {
		t.Fatalf("documents.sh: %v\n%s", err, output)
	}
	debian, err := os.ReadFile("nfpm.yaml")
	if err != nil {
		t.Fatal(err)
	}
	files := os.DirFS(dir)
	want := func(name, by string) {
		top, _, _ := strings.Cut(name, "/")
		if _, err := fs.Stat(files, name); err != nil {
			t.Errorf("%s needs %s: add it to documents.sh", by, name)
		} else if !strings.Contains(string(debian), "{src: "+top+", dst: /usr/share/doc/acquired/"+top) {
			t.Errorf("%s needs %s: add %s to nfpm.yaml", by, name, top)
		}
	}
	for _, name := range []string{"README.md", "CHANGELOG.md", "proto/acquired/v1/ledger.proto", "client/python/acquired/__init__.py"} {
		want(name, "a user")
	}
	err = fs.WalkDir(files, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".md" {
			return err
		}
		text, err := fs.ReadFile(files, name)
		for _, match := range link.FindAllSubmatch(text, -1) {
			want(path.Join(path.Dir(name), string(match[1])), name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

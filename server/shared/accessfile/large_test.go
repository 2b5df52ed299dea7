package accessfile_test

import (
	"fmt"
	"strings"
	"testing"

	"acquired/fsm/core/path"
	"acquired/server/shared/accessfile"
)

// manyValues returns 50 nodes in 100 lines, whose comments make a file count as too large to be parsed at once.
func manyValues() string {
	var text strings.Builder
	for i := range 50 {
		fmt.Fprintf(&text, "  /data/filler%d:\n#%s\n", i, strings.Repeat(",", 64<<10))
	}
	return text.String()
}

func TestLargeFilesAreNotParsedAtOnce(t *testing.T) {
	if testing.Short() {
		t.Skip("it parses very large files")
	}
	t.Parallel()
	list := "[" + strings.Repeat("1,", 2_500_000) + "1]"
	for want, file := range map[string]string{
		`x:1: the file does not start with "nodes:"`:     "nodes: " + list,
		"x:2: a node here or shortly below is too large": "nodes:\n  /user/a: {roles: " + list + "}",
		"x:1: the node is too large":                     `{"nodes": {"/user/a": {"roles": ` + list + "}}}",
		"x:102: the line is not indented like a node":    "nodes:\n" + manyValues() + "/data/a:\n",
		"x:102: mapping values are not allowed":          "nodes:\n" + manyValues() + "  /data/a: b: c\n",
	} {
		if _, err := accessfile.Parse([]byte(file), "x"); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %s...", err, want)
		}
	}
}

// A dump has two lines for a long path. Wherever a block ends, it must be possible to parse it.
func TestALargeDumpWithLongPathsIsParsed(t *testing.T) {
	t.Parallel()
	var dumped accessfile.Universe
	for i := range 2000 {
		name := path.Path(fmt.Sprintf("/data%s/n%d", strings.Repeat("/"+strings.Repeat("d", 60), 4), i))
		notes := []accessfile.Annotation{{Tag: "note", Text: "one\n# two\n: three\n\n"}}
		dumped.Nodes = append(dumped.Nodes, accessfile.Node{Path: name, Kind: accessfile.Leaf, Annotations: notes})
	}
	dump, err := dumped.EncodeYAML()
	if err != nil {
		t.Fatal(err)
	}
	got, err := accessfile.Parse(append(dump, manyValues()...), "x")
	if want := len(dumped.Nodes) + 50; err != nil || len(got.Nodes) != want {
		t.Errorf("got %d nodes and %v, want %d", len(got.Nodes), err, want)
	}
}

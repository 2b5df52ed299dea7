package accessfile_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"acquired/fsm/core/path"
	"acquired/server/shared/accessfile"
)

// The fillers move the end of a piece to any of the drawn nodes, or between a directory and its children.
func TestEncodingInPiecesChangesNoByte(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		u := drawUniverse(t, true)
		fillers := rapid.OneOf(rapid.Just(0), rapid.IntRange(accessfile.NodesPerPiece-len(u.Nodes), accessfile.NodesPerPiece+1)).Draw(t, "fillers")
		folder := rapid.SampledFrom([]string{"/a", "/a" + strings.Repeat("/"+strings.Repeat("d", 60), 3)}).Draw(t, "folder")
		notes := []accessfile.Annotation{{Tag: "note", Text: drawText(t)}}
		for i := range fillers {
			name := path.Path(fmt.Sprintf("%s/n%d", folder, i))
			u.Nodes = append(u.Nodes, accessfile.Node{Path: name, Kind: accessfile.Leaf, Annotations: notes})
		}
		wantYAML, wantJSON, err := u.EncodeAtOnce()
		if err != nil {
			t.Fatal(err)
		}
		gotYAML, err := u.EncodeYAML()
		if err != nil {
			t.Fatal(err)
		}
		if string(gotYAML) != string(wantYAML) {
			t.Fatalf("YAML: -want +got\n%s", cmp.Diff(string(wantYAML), string(gotYAML)))
		}
		gotJSON := u.EncodeJSON()
		if string(gotJSON) != string(wantJSON) {
			t.Fatalf("JSON: -want +got\n%s", cmp.Diff(string(wantJSON), string(gotJSON)))
		}
	})
}

package filestore

import (
	"bytes"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestLabels(t *testing.T) {
	whole := Label{Path: "/drive/a/b/c&d=e", SHA256: bytes.Repeat([]byte{7}, 32), Version: "12.1", Origin: 1 << 50}
	long := whole
	long.Path = strings.Repeat("x", maxLabelBytes)
	text := whole.String()
	for _, c := range []struct {
		name, text string
		want       Label
	}{
		{"whole", text, whole},
		{"format 3", whole.Path, Label{Path: whole.Path}},
		{"cut short", text[:len(text)-2], Label{Path: whole.Path}},
		{"the longest path", long.String(), Label{Path: long.Path}},
	} {
		if diff := cmp.Diff(c.want, ParseLabel(c.text)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", c.name, diff)
		}
	}
}

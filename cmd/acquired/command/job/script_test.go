package job

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReadScript(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ name, content, want, refusal string }{
		{"plain.sh", "echo\n", "echo\n", ""},
		{"fit", "\ufeff#!/usr/bin/env python3\n", "#!/usr/bin/env python3\n", ""},
		{"program", "\x7fELF", "", ""},
		{"windows.sh", "#!/bin/sh\r\necho\r\n", "", "CRLF"},
		{"empty.sh", "", "", "is empty"},
		{"large.sh", strings.Repeat("#", maxContent+1), "", "the limit is 65536"},
	} {
		name := filepath.Join(t.TempDir(), test.name)
		if err := os.WriteFile(name, []byte(test.content), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := readScript(name)
		if string(got) != test.want || (err == nil) != (test.refusal == "") || err != nil && !strings.Contains(err.Error(), test.refusal) {
			t.Errorf("%s: got %.40q, %v; want %q, %q", test.name, got, err, test.want, test.refusal)
		}
	}
}

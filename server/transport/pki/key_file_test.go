package pki_test

import (
	"io/fs"
	"os"
	"syscall"
	"testing"
	"testing/fstest"

	"acquired/server/transport/pki"
)

func TestIsKeyExposed(t *testing.T) {
	const foreign = 987654
	own := uint32(os.Getegid())
	for _, test := range []struct {
		mode  fs.FileMode
		group uint32
		want  bool
	}{
		{0o600, foreign, false}, {0o440, own, false}, {0o660, own, false},
		{0o640, foreign, true}, {0o620, foreign, true}, {0o644, own, true}, {0o602, own, true},
	} {
		info, err := fstest.MapFS{"key": {Mode: test.mode, Sys: &syscall.Stat_t{Gid: test.group}}}.Stat("key")
		if err != nil {
			t.Fatal(err)
		}
		if got := pki.IsKeyExposed(info); got != test.want {
			t.Errorf("mode %v, group %d: got %t, want %t", test.mode, test.group, got, test.want)
		}
	}
}

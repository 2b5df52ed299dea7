package cluster

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"

	"filippo.io/age"

	"acquired/server/servertest"
)

func TestEncryptedSnapshotIsVerified(t *testing.T) {
	t.Parallel()
	var saved bytes.Buffer
	synctest.Test(t, func(t *testing.T) {
		api := servertest.Start(t, servertest.Options{Nodes: 1}).Operator().Cluster
		if err := receiveSnapshot(t.Context(), api, &saved); err != nil {
			t.Fatal(err)
		}
	})
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	good := saved.Bytes()
	flipped := slices.Clone(good)
	flipped[len(flipped)/2] ^= 1
	for _, test := range []struct {
		name      string
		content   []byte
		wantFiles int
	}{
		{"complete", good, 1},
		{"empty", nil, 0},
		{"truncated", good[:len(good)-1], 0},
		{"too long", slices.Concat(good, good), 0},
		{"flipped bit", flipped, 0},
	} {
		dir := t.TempDir()
		write := func(to io.Writer) error {
			_, err := to.Write(test.content)
			return err
		}
		_, err := writeSnapshot(filepath.Join(dir, "backup"), []age.Recipient{identity.Recipient()}, write)
		files, _ := os.ReadDir(dir)
		if len(files) != test.wantFiles || (err == nil) != (test.wantFiles == 1) {
			t.Errorf("%s: got %v and the files %v, want %d files", test.name, err, files, test.wantFiles)
		}
	}
}

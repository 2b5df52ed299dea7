package cluster

import (
	"errors"
	"io"
	"os"
	"syscall"
	"testing"

	"acquired/client"
)

// A file that cannot be read has not reached the cluster, so its error must not suggest that it was restored.
func TestUnreadableSnapshotHasNoHint(t *testing.T) {
	pipe, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer pipe.Close()
	defer writer.Close()

	_, err = restoreSnapshot(t.Context(), &client.Client{}, pipe, &backupSecrets{}, io.Discard)
	if _, isPlain := err.(*os.PathError); !isPlain || !errors.Is(err, syscall.ESPIPE) {
		t.Errorf("got %T (%v), want the error of the seek without a hint", err, err)
	}
}

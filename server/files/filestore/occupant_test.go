package filestore

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"testing"

	"acquired/proto/fault"
	"acquired/server/files/blob"
)

func TestLargeOccupantIsComparedAcrossCalls(t *testing.T) {
	content := make([]byte, maxSmallObject+1)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(content)
	ours := blob.ContentOf(content)
	store := &Opened{Store: &blob.Folder{Name: "local", Dir: t.TempDir()}}
	err := store.Put(t.Context(), "o/1", bytes.NewReader(content), ours, blob.Options{Label: "/drive/a"})
	if err != nil {
		t.Fatal(err)
	}

	// Each of these calls runs out of time after its first mebibyte.
	expired, cancel := context.WithCancel(t.Context())
	cancel()
	for call := range 16 {
		if _, err := store.OccupantOf(expired, "o/1", "/drive/a", ours); !errors.Is(err, fault.Unavailable) {
			t.Fatalf("call %d: got %v, want unavailable", call, err)
		}
	}
	if got, err := store.OccupantOf(expired, "o/1", "/drive/a", ours); got != SameContent || err != nil {
		t.Errorf("the same file: got %d and %v, want %d", got, err, SameContent)
	}
	content[len(content)-1]++
	if got, err := store.OccupantOf(expired, "o/1", "/drive/a", blob.ContentOf(content)); got != OtherContent || err != nil {
		t.Errorf("another last byte: got %d and %v, want %d", got, err, OtherContent)
	}
}

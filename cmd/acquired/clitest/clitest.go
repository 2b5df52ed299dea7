// Package clitest has what the tests of commands share.
package clitest

import (
	"os"
	"testing"
	"time"
)

// Patience bounds the wait for what must come. It costs time only when a test fails, so it
// is long enough for a machine that is busy with others.
const Patience = 3 * time.Minute

// WaitForRoom waits for midnight, UTC, if that is near: a test of what is counted in a
// day, on real nodes, would find nothing counted after it.
func WaitForRoom() {
	const room = 4 * time.Minute
	now := time.Now()
	if left := now.Truncate(24 * time.Hour).Add(24 * time.Hour).Sub(now); left < room {
		<-time.After(left)
	}
}

// ReadFile gives the content of a file.
func ReadFile(t testing.TB, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

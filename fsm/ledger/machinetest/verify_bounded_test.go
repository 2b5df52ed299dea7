//go:build !quick

package machinetest

import (
	"bytes"
	"fmt"
	"testing"

	"acquired/fsm/core/kv"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
)

// TestFindingsAreBounded: a state of which nothing is right is no reason to fill
// the memory.
func TestFindingsAreBounded(t *testing.T) {
	t.Parallel()
	m := newBooks(t)
	all := make([]*pb.Transfer, ledger.MaxFindings+10)
	for i := range all {
		all[i] = of(fmt.Sprint(i), "/account/bank", "/account/b", "1")
	}
	if _, err := transfer(m, all...); err != nil {
		t.Fatal(err)
	}
	engine, at := copyOf(m)
	dropSteps(engine)
	found := verifyCopy(t, engine, at)
	if len(found) != ledger.MaxFindings {
		t.Errorf("%d findings, want %d", len(found), ledger.MaxFindings)
	}
}

// dropSteps deletes the records of all steps.
func dropSteps(engine *kv.Memory) {
	snapshot := engine.Snapshot()
	defer snapshot.Close()
	var deletions []kv.Write
	for key := range snapshot.Scan([]byte("ledger/step\x00"), []byte("ledger/step\x01"), false) {
		deletions = append(deletions, kv.Write{Key: bytes.Clone(key), Delete: true})
	}
	engine.Commit(deletions)
}

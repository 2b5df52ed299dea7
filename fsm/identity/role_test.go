//go:build !quick

package identity

import (
	"errors"
	"fmt"
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// The roles are stored at once, because applying them one by one would take seconds.
func TestRolesOfANodeAreBounded(t *testing.T) {
	t.Parallel()
	tx := &command.Tx{Tx: kv.Open(kv.NewMemory(), &tree.Schema, &Schema).Begin(), Format: manyRolesFormat}
	bob := applied{path: "/user/bob"}
	for i := range uint64(tree.MaxAppliedRoles - 1) {
		bob.all = append(bob.all, AppliedRole{tree.Header{Unique: i + 1}, path.Path(fmt.Sprint("/role/n", i))})
	}
	put(tx, bob)
	if _, err := Apply(tx, bob.path, AppliedRole{Role: "/role/last"}, tree.AnyVersion); err != nil {
		t.Fatal(err)
	}
	if _, err := Apply(tx, bob.path, AppliedRole{Role: "/role/more"}, tree.AnyVersion); !errors.Is(err, fault.Exhausted) {
		t.Errorf("one role too many: got %v, want exhausted", err)
	}
}

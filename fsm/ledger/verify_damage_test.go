//go:build !quick

package ledger_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"acquired/fsm/audit"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

func TestVerifyFindsWhatIsWrong(t *testing.T) {
	t.Parallel()
	m := mixedBooks(t)
	if engine, at := copyOf(m); len(verifyCopy(t, engine, at)) > 0 {
		t.Fatalf("of a copy it is found: %q", verifyCopy(t, engine, at))
	}
	for _, damage := range ledger.Damages() {
		t.Run(damage.Name, func(t *testing.T) {
			t.Parallel()
			engine, at := copyOf(m)
			doDamage(engine, &damage)
			found := verifyCopy(t, engine, at)
			for _, want := range damage.Want {
				if !slices.ContainsFunc(found, func(finding string) bool { return strings.Contains(finding, want) }) {
					t.Errorf("nothing is found with %q, but: %q", want, found)
				}
			}
			for _, finding := range found {
				if len(finding) > 1024 || !utf8.ValidString(finding) {
					t.Errorf("a finding of %d bytes cannot be sent: %q", len(finding), finding)
				}
			}
		})
	}
}

func doDamage(engine *kv.Memory, damage *ledger.Damage) {
	if damage.Do != nil {
		tx := kv.Open(engine, &audit.Schema, &ledger.Schema, &tree.Schema).Begin()
		damage.Do(tx)
		tx.Commit()
	}
	if damage.Put != "" {
		engine.Commit([]kv.Write{{Key: []byte(damage.Put), Value: []byte{9, 1}}})
	}
	if damage.Delete == "" {
		return
	}
	snapshot := engine.Snapshot()
	defer snapshot.Close()
	for key := range snapshot.Scan([]byte(damage.Delete), append([]byte(damage.Delete), 0xff), false) {
		engine.Commit([]kv.Write{{Key: bytes.Clone(key), Delete: true}})
		break
	}
}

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
	ledger.DropSteps(engine)
	found := verifyCopy(t, engine, at)
	if len(found) != ledger.MaxFindings {
		t.Errorf("%d findings, want %d", len(found), ledger.MaxFindings)
	}
}

func TestVerifyCoversTheEntriesOfArchivedLines(t *testing.T) {
	t.Parallel()
	m := mixedBooks(t)
	dropAll(t, m)
	for _, damage := range ledger.ArchiveDamages() {
		engine, at := copyOf(m)
		doDamage(engine, &damage)
		if found := verifyCopy(t, engine, at); !slices.ContainsFunc(found, func(f string) bool { return strings.Contains(f, damage.Want[0]) }) {
			t.Errorf("%s: found %q, want %q", damage.Name, found, damage.Want)
		}
	}
}

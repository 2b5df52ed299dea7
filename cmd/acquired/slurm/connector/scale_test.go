package connector

import (
	"fmt"
	"strconv"
	"testing"
	"time"
)

func TestManyMembersAreAddedInSmallChanges(t *testing.T) {
	const members = 1500
	for _, accounts := range []int{1, 3, 7} {
		var changes []*Change
		for i := range members * accounts {
			key := associationKey{account: fmt.Sprint("a", i/members), user: fmt.Sprint("u", i%members)}
			changes = append(changes, newChange(actionAddMember, key, ""))
		}
		r := &round{database: &database{}}
		added := 0
		for _, call := range r.memberCalls(changes) {
			if len(call.changes) > associationsInAnAddition {
				t.Fatalf("%d accounts: one call adds %d associations, want at most %d", accounts, len(call.changes), associationsInAnAddition)
			}
			added += len(call.changes)
		}
		if added != len(changes) {
			t.Errorf("%d accounts: got %d associations, want %d", accounts, added, len(changes))
		}
	}
}

func TestARoundRemembersOnlyTheEndsOfQueuedJobs(t *testing.T) {
	r := new(connector).newRound()
	r.database, r.snapshot, r.layout = &database{}, &snapshot{at: time.Unix(1_800_000_000, 0)}, newLayout(nil, siteOf())
	r.lastEnd["7"] = 0
	for id := 1; id <= 100; id++ {
		raw := strconv.Itoa(id)
		r.recordOf([]string{raw, "1700000000", "1700000000", "1700000060", "60", "5", "COMPLETED", "a", "u", "main", "normal", "billing=1,cpu=1", raw})
	}
	if len(r.lastEnd) != 1 || r.lastEnd["7"] != 1700000060 {
		t.Errorf("got %v, want only the end of job 7", r.lastEnd)
	}
}

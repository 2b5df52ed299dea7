package rpc

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"acquired/fsm/core/path"
	"acquired/proto/fault"
	"acquired/server/store"
)

func TestFollowersShareTheWorkOfTheirPrincipal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limiter := newFollowerLimiter(store.DefaultLimits(store.Limits{}))
		join := func(principal path.Path) *followerShare {
			share, err := limiter.join(principal)
			if err != nil {
				t.Fatal(err)
			}
			return share
		}
		wantRefusal := func(share *followerShare, work int64, bytes int, want string) {
			t.Helper()
			if _, err := share.charge("query", work, bytes); !errors.Is(err, fault.Exhausted) || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
		shares, other := []*followerShare{join("/user/a"), join("/user/a")}, join("/user/b")
		wantRefusal(other, maxFollowedWork+1, 0, "too expensive to follow")
		_, first := other.charge("query", maxFollowedWork+1, 0)
		wantRefusal(other, maxFollowedWork+2, 0, first.Error()) // the exact work would count records that are hidden
		wantRefusal(other, 0, maxFollowedBytes+1, "too large to follow")

		const oneSecond = followedWorkPerSecond - costOfAnswer
		for i := range 12 {
			pause, err := shares[i%2].charge("query", oneSecond, 0)
			if want := time.Duration(max(0, i-1)) * time.Second; pause != want || err != nil {
				t.Fatalf("answer %d: got a pause of %s and %v, want %s", i, pause, err, want)
			}
		}
		wantRefusal(shares[0], oneSecond, 0, "too expensive together")
		if pause, err := other.charge("query", oneSecond, 0); pause != 0 || err != nil {
			t.Errorf("another principal: got a pause of %s and %v, want none", pause, err)
		}
		for _, share := range append(shares, other) {
			share.leave()
		}
		if len(limiter.rates) != 0 || limiter.slots.Used() != 0 {
			t.Errorf("got %d rates and %d slots, want none", len(limiter.rates), limiter.slots.Used())
		}
	})
}

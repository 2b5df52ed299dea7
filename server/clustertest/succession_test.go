//go:build !quick

package clustertest

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"acquired/server"
	"acquired/server/servertest"
)

// A leader whose process was killed is followed at once, one that is cut off after the time
// of a heartbeat.
func TestLeaderThatEndedIsFollowed(t *testing.T) {
	const heartbeat = 10 * time.Second
	for name, test := range map[string]struct {
		remove      func(*servertest.Cluster, string)
		least, most time.Duration
	}{
		"killed":  {func(c *servertest.Cluster, id string) { c.End(id) }, 0, heartbeat - 1},
		"cut off": {func(c *servertest.Cluster, id string) { c.Cut(id) }, heartbeat - time.Second, time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				// On one simulated clock, equal timers fire in the same nanosecond, and may split the vote.
				drift := map[string]time.Duration{"node2": time.Millisecond, "node3": 2 * time.Millisecond}
				cluster := servertest.Start(t, servertest.Options{Configure: func(c *server.Config) { c.Timing.Heartbeat = heartbeat + drift[c.Node] }})
				c := cluster.Operator()
				seed(t, c, "/account/a")
				leader := leaderOf(t, c)
				time.Sleep(heartbeat) // until both others have all entries
				test.remove(cluster, leader)
				ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
				defer cancel()
				begin := time.Now()
				if _, err := pay(ctx, c, "t", "/account/a", "1"); err != nil {
					t.Fatal(err)
				}
				if took := time.Since(begin); took < test.least || took > test.most {
					t.Errorf("the next write took %s, want %s to %s", took, test.least, test.most)
				}
				cluster.Heal(leader)
			})
		})
	}
}

package cluster

import (
	"context"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
)

func TestWarnOfLoopback(t *testing.T) {
	lookup := func(_ context.Context, _, host string) ([]netip.Addr, error) {
		if host == "public" {
			return []netip.Addr{netip.MustParseAddr("192.0.2.1")}, nil
		}
		return []netip.Addr{netip.MustParseAddr("::ffff:127.0.1.1")}, nil
	}
	for host, want := range map[string]int{"debian": 1, "public": 0, "localhost": 0, "a.localhost": 0, "127.0.1.1": 0} {
		for _, c := range []AgentConfig{
			{Listen: host + ":7400", Gossip: gossipConfig{Listen: host + ":7401"}},
			{Listen: ":7400", Advertise: host + ":7400"},
		} {
			var log strings.Builder
			c.warnOfLoopback(t.Context(), slog.New(slog.NewTextHandler(&log, nil)), lookup)
			if got := strings.Count(log.String(), "address=127.0.1.1"); got != want {
				t.Errorf("%s: got %q, want %d warnings", host, &log, want)
			}
		}
	}
}

package gossip

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"time"
)

const (
	minJoinBackoff = 250 * time.Millisecond
	maxJoinBackoff = 30 * time.Second
)

// keepJoining joins the hosts repeatedly until ctx ends. It continues after the first success, because
// memberlist forgets members that have been dead for long. The two sides of a network partition would otherwise
// never reunite.
func (g *Gossip) keepJoining(ctx context.Context, hosts []string) {
	for pause := minJoinBackoff; ; pause = min(2*pause, maxJoinBackoff) {
		for _, host := range hosts {
			if err := g.join(ctx, host); err != nil && ctx.Err() == nil {
				g.logJoinFailure(host, err)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

// join exchanges member lists with each IP address of the host, and returns an error if none responds. It
// resolves the name itself, because memberlist's lookup cannot be cancelled.
func (g *Gossip) join(ctx context.Context, address string) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return err
	}
	ips, err := net.DefaultResolver.LookupHost(ctx, host)
	if err != nil {
		return err
	}
	joined := 0
	for _, ip := range ips {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		n, joinErr := g.list.Join([]string{net.JoinHostPort(ip, port)})
		joined += n
		err = errors.Unwrap(joinErr) // Join returns a list of errors, here with one element
	}
	if joined > 0 {
		return nil
	}
	return err
}

// logJoinFailure logs that a host did not respond. It is a warning while no other node is alive, because this
// is the first symptom of a wrong key or address.
func (g *Gossip) logJoinFailure(host string, err error) {
	level := slog.LevelWarn
	if slices.ContainsFunc(g.Nodes(), func(n Node) bool { return n.Alive && n.ID != g.node }) {
		level = slog.LevelDebug
	}
	g.log.log(level, "gossip host did not answer", slog.String("host", host), slog.String("error", err.Error()))
}

package cluster

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"time"

	"acquired/server/pki"
)

// lookupTimeout limits how long a slow DNS server delays a start for the sake of a warning.
const lookupTimeout = 2 * time.Second

// check returns the error that a start would, without starting the node.
func (c AgentConfig) check(ctx context.Context, logTo io.Writer) error {
	log, err := c.Log.logger(logTo)
	if err != nil {
		return err
	}
	config, err := c.server(log)
	if err != nil {
		return err
	}
	c.warnOfLoopback(ctx, log, net.DefaultResolver.LookupNetIP)
	if err := config.Check(ctx); err != nil {
		return c.explainStartError("check", err)
	}
	return nil
}

// A lookupFunc is net.Resolver.LookupNetIP.
type lookupFunc func(ctx context.Context, network, host string) ([]netip.Addr, error)

// warnOfLoopback logs the node's host names that resolve to loopback. Debian's /etc/hosts does that to
// the machine's own name.
func (c AgentConfig) warnOfLoopback(ctx context.Context, log *slog.Logger, lookup lookupFunc) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	seen := make(map[string]bool)
	for _, address := range []string{c.Listen, c.Advertise, c.Gossip.Listen} {
		host, _, _ := net.SplitHostPort(address)
		if host == "" || seen[host] || namesLoopback(host) {
			continue
		}
		seen[host] = true
		ips, _ := lookup(ctx, "ip", host) // the start reports a name that it needs and cannot resolve
		for _, ip := range ips {
			if ip.IsLoopback() {
				log.LogAttrs(ctx, slog.LevelWarn,
					"the host name resolves to loopback, which other machines cannot reach: correct /etc/hosts, or use an IP address in agent.yaml",
					slog.String("host", host), slog.String("address", ip.Unmap().String()))
				break
			}
		}
	}
}

// namesLoopback reports whether a host means loopback on every machine.
func namesLoopback(host string) bool {
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	return pki.IsLoopback(host) || strings.HasSuffix(host, ".localhost")
}

package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"acquired/proto/fault"
	"acquired/server/store"
	"acquired/server/store/datadir"
	"acquired/server/store/gossip"
)

// Check returns an error if Start would refuse the configuration on this machine. It resolves host
// names, but binds, locks and writes nothing, so the node may be running. It cannot tell whether a
// port is free, or whether the data is intact.
func (c Config) Check(ctx context.Context) error {
	usesTCP := c.ListenFunc == nil
	c, err := c.withDefaults()
	if err != nil {
		return err
	}
	// Raft would reject a duplicate node, but not until the cluster forms.
	for i, id := range c.InitialNodes {
		if slices.Contains(c.InitialNodes[:i], id) {
			return fault.Invalid.New("config: node %s is listed twice in the initial nodes", id)
		}
	}
	if c.HTTPS != nil {
		if _, err := c.HTTPS.parse(); err != nil {
			return err
		}
	}
	if err := c.checkGossip(ctx); err != nil {
		return err
	}
	if err := datadir.Check(c.DataDir, c.Cluster, c.Node); err != nil {
		return err
	}
	if err := store.CheckDiskKeys(c.DataDir, c.DiskKey, c.OldDiskKey); err != nil {
		return err
	}
	if err := checkWritable(c.DataDir); err != nil {
		return fmt.Errorf("data directory %s: %w", c.DataDir, err)
	}
	if !usesTCP {
		return nil
	}
	return c.checkListeners()
}

// checkGossip validates the gossip settings, including the gRPC address that gossip would announce.
func (c Config) checkGossip(ctx context.Context) error {
	g := c.Gossip
	if g == nil {
		return nil
	}
	address := c.Advertise
	if address == "" {
		bound, err := net.ResolveTCPAddr("tcp", c.Listen)
		if err != nil {
			return fmt.Errorf("listen: %w", err)
		}
		bound.Port = cmp.Or(bound.Port, 1) // stands for the port that the system would choose
		address = bound.String()
	}
	config := gossip.Config{Node: c.Node, Cluster: c.Cluster, Listen: g.Listen, Address: address, Join: g.Join, Key: g.Key, OtherKey: g.OtherKey}
	return config.Check(ctx)
}

// checkWritable returns an error unless the process can create files in dir. If dir does not exist yet, it checks the
// nearest ancestor that does.
func checkWritable(dir string) error {
	_, err := os.Lstat(dir)
	parent := filepath.Dir(dir)
	if errors.Is(err, fs.ErrNotExist) && parent != dir {
		return checkWritable(parent)
	}
	return unix.Access(dir, unix.W_OK|unix.X_OK)
}

// checkListeners refuses addresses that are malformed, overlap or belong to another machine.
func (c Config) checkListeners() error {
	type listener struct{ name, address string }
	listeners := []listener{{"listen", c.Listen}, {"http", c.HTTPListen}, {"ssh", c.SSHListen}}
	if c.Gossip != nil {
		listeners = append(listeners, listener{"gossip.listen", c.Gossip.Listen})
	}
	if c.HTTPS != nil {
		listeners = append(listeners, listener{"https.listen", c.HTTPS.Listen})
	}
	listeners = slices.DeleteFunc(listeners, func(l listener) bool { return l.address == "" })
	var resolved []*net.TCPAddr
	for _, l := range listeners {
		address, err := net.ResolveTCPAddr("tcp", l.address)
		if err != nil {
			return fmt.Errorf("%s: %w", l.name, err)
		}
		for i, earlier := range resolved {
			if addressesOverlap(address, earlier) {
				return fmt.Errorf("%s: %s is already in use by %s", l.name, l.address, listeners[i].name)
			}
		}
		resolved = append(resolved, address)
	}
	for i, address := range resolved {
		if !isOwnIP(address.IP) {
			return fmt.Errorf("%s: %s: %w", listeners[i].name, address, unix.EADDRNOTAVAIL)
		}
	}
	return nil
}

// addressesOverlap reports whether two listeners would conflict. Port 0 never conflicts, because the system then
// chooses a free port.
func addressesOverlap(a, b *net.TCPAddr) bool {
	if a.Port == 0 || a.Port != b.Port {
		return false
	}
	return isWildcard(a.IP) || isWildcard(b.IP) || a.IP.Equal(b.IP)
}

func isWildcard(ip net.IP) bool { return ip == nil || ip.IsUnspecified() }

// isOwnIP reports whether this machine can listen on ip. It assumes so if it cannot list its addresses.
func isOwnIP(ip net.IP) bool {
	if isWildcard(ip) || ip.IsLoopback() {
		return true
	}
	own, err := net.InterfaceAddrs()
	if err != nil {
		return true
	}
	return slices.ContainsFunc(own, func(address net.Addr) bool {
		network, ok := address.(*net.IPNet)
		return ok && network.IP.Equal(ip)
	})
}

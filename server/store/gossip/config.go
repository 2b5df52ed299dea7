package gossip

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strconv"

	"github.com/hashicorp/memberlist"

	"acquired/proto/fault"
)

// Config identifies this node and says how to find the others. Node, Cluster, Listen, Address and Key are
// required.
type Config struct {
	// Node is this node's id: 1 to 128 visible ASCII characters.
	Node string
	// Cluster is the cluster's id, up to 255 bytes. It is sent unencrypted in every packet, and packets from
	// other clusters are dropped.
	Cluster string
	// Listen is the host:port to listen on, for both UDP and TCP. Port 0 selects a free port. If the host is
	// empty, 0.0.0.0 or ::, the node listens on all interfaces, and advertises the host of Address with this
	// port.
	Listen string
	// Address is the host:port at which this node serves. It is advertised to the other nodes.
	Address string
	// Join lists the host:port of members to contact, and may include this node. They are contacted repeatedly,
	// with a backoff of up to 30 seconds, so that a partitioned cluster reunites. If Join is empty, the node
	// waits for others to contact it.
	Join []string
	// Key is the 32-byte AES-256 key that encrypts outgoing messages. All members must know it. It is copied.
	Key []byte
	// OtherKey is an optional second key that is accepted during a key rotation.
	OtherKey []byte
	// Log receives rate-limited log messages. Nil discards them.
	Log *slog.Logger
}

const keySize = 32

// Check returns an error if Start would refuse the configuration. It resolves host names, but does not listen.
func (c Config) Check(ctx context.Context) error {
	if err := c.check(); err != nil {
		return err
	}
	_, _, err := c.endpoints(ctx)
	return err
}

func (c Config) check() error {
	if err := checkNode(c.Node); err != nil {
		return err
	}
	if n := len(c.Cluster); n == 0 || n > memberlist.LabelMaxSize {
		return fault.Invalid.New("gossip cluster id has %d bytes: it must have 1 to %d", n, memberlist.LabelMaxSize)
	}
	if err := checkKeys(c.Key, c.OtherKey); err != nil {
		return err
	}
	if err := checkAddress(c.Address); err != nil {
		return err
	}
	for _, address := range c.Join {
		if err := checkAddress(address); err != nil {
			return err
		}
	}
	return nil
}

// checkKeys checks the length of the primary key, and of the optional second key.
func checkKeys(key, other []byte) error {
	if n := len(key); n != keySize {
		return fault.Invalid.New("gossip key has %d bytes: it must have %d", n, keySize)
	}
	if n := len(other); n != 0 && n != keySize {
		return fault.Invalid.New("the other gossip key has %d bytes: it must have %d", n, keySize)
	}
	return nil
}

// checkAddress checks that the address is a host:port that can be dialled.
func checkAddress(address string) error {
	if len(address) > maxAddressLength {
		return fault.Invalid.New("address has %d bytes: it must have at most %d", len(address), maxAddressLength)
	}
	host, port, err := splitAddress(address)
	switch {
	case err != nil:
		return err
	case isWildcard(host):
		return fault.Invalid.New("address %q has no host", address)
	case port == 0:
		return fault.Invalid.New("address %q has port 0: the port must be 1 to 65535", address)
	}
	return nil
}

func splitAddress(address string) (host string, port uint16, err error) {
	host, text, err := net.SplitHostPort(address)
	if err != nil {
		return "", 0, fault.Invalid.New("address %q is not host:port", address)
	}
	number, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return "", 0, fault.Invalid.New("address %q has port %q: it must be a number up to 65535", address, text)
	}
	return host, uint16(number), nil
}

// isWildcard reports whether the host means all interfaces.
func isWildcard(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "" || (err == nil && ip.IsUnspecified())
}

// endpoints returns the address to listen on, and the IP address to advertise.
func (c Config) endpoints(ctx context.Context) (bind netip.AddrPort, advertise netip.Addr, err error) {
	host, port, err := splitAddress(c.Listen)
	if err != nil {
		return bind, advertise, err
	}
	if !isWildcard(host) {
		advertise, err = resolve(ctx, host)
		return netip.AddrPortFrom(advertise, port), advertise, err
	}
	allInterfaces := netip.IPv6Unspecified()
	if host == "0.0.0.0" {
		allInterfaces = netip.IPv4Unspecified()
	}
	host, _, err = splitAddress(c.Address)
	if err != nil {
		return bind, advertise, err
	}
	advertise, err = resolve(ctx, host)
	return netip.AddrPortFrom(allInterfaces, port), advertise, err
}

// resolve returns the host's first IP address.
func resolve(ctx context.Context, host string) (netip.Addr, error) {
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return netip.Addr{}, fmt.Errorf("cannot resolve gossip host %q: %w", host, err)
	}
	return ips[0].Unmap(), nil
}

package gossip

import (
	"errors"
	"fmt"
	"log"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"
)

// open starts the transport and memberlist.
func (g *Gossip) open(c Config, bind netip.AddrPort, advertise netip.Addr) error {
	self := record{Version: recordVersion, Node: c.Node, Start: time.Now().UnixNano(), Address: c.Address}
	metadata, err := self.encode()
	if err != nil {
		return err
	}
	memberlistLog := log.New(g.log, "", 0)
	transport, err := listen(bind, memberlistLog)
	if err != nil {
		return err
	}
	g.listenAddress = netip.AddrPortFrom(advertise, transport.port()).String()

	config := fastLANConfig()
	config.Name = self.memberName()
	config.Label = c.Cluster
	config.Keyring = g.keys
	config.GossipVerifyIncoming = true
	config.GossipVerifyOutgoing = true
	// Records are too small to benefit from compression.
	config.EnableCompression = false
	config.Transport = transport
	config.AdvertiseAddr = advertise.String()
	config.AdvertisePort = int(transport.port())
	config.Logger = memberlistLog
	d := delegate{table: g.table, metadata: metadata}
	config.Delegate, config.Alive, config.Events = d, d, d

	g.list, err = memberlist.Create(config)
	if err != nil {
		return fmt.Errorf("start gossip: %w", errors.Join(err, transport.Shutdown()))
	}
	return nil
}

// fastLANConfig returns memberlist's LAN settings with shorter intervals. A cluster has few nodes, so frequent
// probes are cheap. They detect a crashed process within a few seconds.
func fastLANConfig() *memberlist.Config {
	m := memberlist.DefaultLANConfig()
	m.ProbeInterval = 500 * time.Millisecond
	m.ProbeTimeout = 250 * time.Millisecond
	m.GossipInterval = 100 * time.Millisecond
	m.PushPullInterval = 10 * time.Second
	m.TCPTimeout = 3 * time.Second
	return m
}

// delegate receives memberlist's callbacks. memberlist calls the Notify methods one at a time with its lock
// held, so they must not call memberlist.
type delegate struct {
	table    *table
	metadata []byte
}

// NotifyAlive rejects a member whose record is invalid or does not fit in the table. memberlist logs the error
// and ignores the member.
func (d delegate) NotifyAlive(member *memberlist.Node) error {
	r, err := decodeRecord(member)
	if err != nil {
		return err
	}
	return d.table.checkCapacity(r)
}

// NotifyJoin records a member that NotifyAlive accepted.
func (d delegate) NotifyJoin(member *memberlist.Node) {
	if r, err := decodeRecord(member); err == nil {
		d.table.markAlive(r)
	}
}

// NotifyUpdate records a member's new metadata.
func (d delegate) NotifyUpdate(member *memberlist.Node) { d.NotifyJoin(member) }

// NotifyLeave records that a member left or was declared dead.
func (d delegate) NotifyLeave(member *memberlist.Node) {
	if r, err := decodeRecord(member); err == nil {
		d.table.markDead(r)
	}
}

// NodeMeta returns this node's encoded record.
func (d delegate) NodeMeta(int) []byte { return d.metadata }

// Members exchange only their metadata, so the remaining callbacks do nothing.

// NotifyMsg ignores messages.
func (delegate) NotifyMsg([]byte) {}

// GetBroadcasts returns no messages.
func (delegate) GetBroadcasts(overhead, limit int) [][]byte { return nil }

// LocalState returns no state.
func (delegate) LocalState(join bool) []byte { return nil }

// MergeRemoteState ignores state.
func (delegate) MergeRemoteState(state []byte, join bool) {}

package gossip

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// Node describes a node, as reported by gossip.
type Node struct {
	// ID is the node's id.
	ID string
	// Address is the newest known host:port at which the node serves.
	Address string
	// Alive is false if the node has left or has stopped responding. A crash is detected within a few seconds.
	Alive bool
}

// Gossip is this node's running member of the gossip pool. It is safe for concurrent use.
type Gossip struct {
	node          string
	listenAddress string
	table         *table
	log           *logger
	list          *memberlist.Memberlist
	keys          *memberlist.Keyring

	cancelJoining context.CancelFunc
	joining       sync.WaitGroup

	stopOnce sync.Once
	stopped  chan struct{} // closed when stopErr is set
	stopErr  error
}

// Start begins listening, and joins the other nodes in the background. ctx applies only to the start. An
// invalid Config returns fault.Invalid. The caller must call Stop.
func Start(ctx context.Context, c Config) (*Gossip, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	bind, advertise, err := c.endpoints(ctx)
	if err != nil {
		return nil, err
	}
	g := &Gossip{
		node:    c.Node,
		table:   newTable(),
		log:     newLogger(c.Log),
		keys:    new(memberlist.Keyring),
		stopped: make(chan struct{}),
	}
	if err := useKeys(g.keys, c.Key, c.OtherKey); err != nil {
		return nil, err
	}
	if err := g.open(c, bind, advertise); err != nil {
		return nil, err
	}
	joinCtx, cancel := context.WithCancel(context.Background())
	g.cancelJoining = cancel
	g.joining.Go(func() { g.keepJoining(joinCtx, c.Join) })
	return g, nil
}

// Address returns the node's newest known address, or false if the node is unknown. The node may no longer be
// alive: see Nodes.
func (g *Gossip) Address(node string) (string, bool) { return g.table.address(node) }

// LiveAddresses returns the sorted addresses of the node's live processes. There are several if the node was
// cloned, or has just crashed and moved.
func (g *Gossip) LiveAddresses(node string) []string { return g.table.liveAddresses(node) }

// Nodes returns all known nodes, including this one, sorted by id. Dead nodes stay in the list, which has at
// most 256 entries.
func (g *Gossip) Nodes() []Node { return g.table.list() }

// Changed returns a channel that is closed when the result of Nodes next changes. To miss no change, call
// Changed before Nodes, and call it again after each change.
func (g *Gossip) Changed() <-chan struct{} { return g.table.nextChange() }

// ListenAddress returns this member's advertised gossip host:port. It has the actual port if Config.Listen had
// port 0.
func (g *Gossip) ListenAddress() string { return g.listenAddress }

// SetKeys replaces the keys. The member then encrypts with key, and accepts only key and the optional other
// key. Members that do not accept key can no longer read this member's messages, so all must accept it first.
func (g *Gossip) SetKeys(key, other []byte) error {
	if err := checkKeys(key, other); err != nil {
		return err
	}
	return useKeys(g.keys, key, other)
}

// useKeys makes key the ring's primary key, and other, if it is not empty, its only secondary key.
func useKeys(ring *memberlist.Keyring, key, other []byte) error {
	if err := ring.AddKey(bytes.Clone(key)); err != nil {
		return err
	}
	if err := ring.UseKey(key); err != nil {
		return err
	}
	// RemoveKey shifts the later keys in place, while other goroutines may be reading them. So remove from the
	// end. If the ring has three keys, that also removes the other key, which is then added again.
	known := ring.GetKeys()
	for _, k := range slices.Backward(known[1:]) {
		if len(known) == 2 && bytes.Equal(k, other) {
			return nil
		}
		if err := ring.RemoveKey(k); err != nil {
			return err
		}
	}
	if len(other) == 0 {
		return nil
	}
	return ring.AddKey(bytes.Clone(other))
}

// Keys returns a fingerprint of each accepted key: the start of its SHA-256 in base 32. The first key is the
// one used for encryption.
func (g *Gossip) Keys() []string {
	var names []string
	for _, key := range g.keys.GetKeys() {
		sum := sha256.Sum256(key)
		names = append(names, strings.ToLower(base32.StdEncoding.EncodeToString(sum[:5])))
	}
	return names
}

// Stop announces this member's departure and shuts it down. If ctx ends first, Stop returns its error, and the
// shutdown continues in the background. After any other error the member has stopped, but the others may have
// to detect that by its silence. Further calls wait for the same shutdown.
func (g *Gossip) Stop(ctx context.Context) error {
	g.stopOnce.Do(func() { go g.shutDown() })
	select {
	case <-g.stopped:
		return g.stopErr
	case <-ctx.Done():
		return fmt.Errorf("stop gossip: %w", context.Cause(ctx))
	}
}

// leaveTimeout limits the wait for the departure to be announced, which normally takes a few gossip intervals.
const leaveTimeout = 3 * time.Second

func (g *Gossip) shutDown() {
	defer close(g.stopped)
	g.cancelJoining()
	if err := g.list.Leave(leaveTimeout); err != nil {
		g.stopErr = fmt.Errorf("announce departure to other nodes: %w", err)
	}
	if err := g.list.Shutdown(); err != nil {
		g.stopErr = errors.Join(g.stopErr, fmt.Errorf("close gossip: %w", err))
	}
	g.joining.Wait()
	g.log.close()
}

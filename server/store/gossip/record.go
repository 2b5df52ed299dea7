package gossip

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/hashicorp/memberlist"

	"acquired/proto/fault"
)

const (
	recordVersion   = 1
	maxNodeIDLength = 128
	// The longest host name, a colon and a port.
	maxAddressLength = 253 + 1 + 5
)

// record describes one process of a node. memberlist spreads it as the member's metadata, in JSON. Fields may
// be added, but a change of meaning requires a new version, whose records this release ignores.
type record struct {
	Version int    `json:"version"`
	Node    string `json:"node"`
	// Start is when the process started, in Unix nanoseconds. If a node has several live processes, the address
	// of the newest is used.
	Start   int64  `json:"start"`
	Address string `json:"address"`
}

// memberName returns the process's name in memberlist. The node's id alone is not enough: memberlist binds a
// name to its address until it declares that process dead, so it would ignore a node that was killed and
// restarted elsewhere.
func (r record) memberName() string {
	return r.Node + "/" + strconv.FormatInt(r.Start, 10)
}

func (r record) encode() ([]byte, error) {
	data, err := json.Marshal(r)
	if err != nil {
		return nil, fmt.Errorf("encode gossip record: %w", err)
	}
	if len(data) > memberlist.MetaMaxSize {
		return nil, fault.Invalid.New("the node id and address are too long: their gossip record has %d bytes, and the limit is %d", len(data), memberlist.MetaMaxSize)
	}
	return data, nil
}

// decodeRecord decodes and validates a member's record.
func decodeRecord(member *memberlist.Node) (record, error) {
	var r record
	if n := len(member.Meta); n > memberlist.MetaMaxSize {
		return r, fmt.Errorf("gossip record has %d bytes: it must have at most %d", n, memberlist.MetaMaxSize)
	}
	if err := json.Unmarshal(member.Meta, &r); err != nil {
		return r, fmt.Errorf("decode gossip record: %w", err)
	}
	if r.Version != recordVersion {
		return r, fmt.Errorf("gossip record has version %d, but this node supports version %d", r.Version, recordVersion)
	}
	if err := checkNode(r.Node); err != nil {
		return r, err
	}
	if r.memberName() != member.Name {
		return r, fmt.Errorf("gossip record for %q was sent by a different member, %q", r.memberName(), member.Name)
	}
	return r, checkAddress(r.Address)
}

func checkNode(node string) error {
	if n := len(node); n == 0 || n > maxNodeIDLength {
		return fault.Invalid.New("node id has %d bytes: it must have 1 to %d", n, maxNodeIDLength)
	}
	if strings.ContainsFunc(node, func(c rune) bool { return c <= ' ' || c > '~' }) {
		return fault.Invalid.New("node id %q must contain only visible ASCII characters", node)
	}
	return nil
}

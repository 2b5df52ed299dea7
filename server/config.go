package server

import (
	"context"
	"crypto/ed25519"
	"log/slog"
	"net"
	"slices"
	"time"

	"go.opentelemetry.io/otel/trace"

	"acquired/proto/fault"
	"acquired/server/auth/password"
	"acquired/server/auth/seal"
	"acquired/server/store"
	"acquired/server/transport/call"
	"acquired/server/transport/pki"
)

// Config configures a node. It is passed to Start.
type Config struct {
	// Node and Cluster are the ids of this node and its cluster. Both must match the certificate and the data
	// directory. Required.
	Node, Cluster string
	// DataDir holds the node's log and state. It is created if needed, and only one process can use it. Required.
	DataDir string
	// DiskKey encrypts the state and the log in DataDir. If it is nil, they are not encrypted. Start first converts any
	// files that are unencrypted or encrypted with OldDiskKey, so setting only OldDiskKey turns encryption off. If
	// Start is cancelled during the conversion, the next Start resumes it.
	DiskKey, OldDiskKey *DiskKey
	// JoinUnencrypted lets a node without data or a DiskKey join nodes that have one, and store their data in plain text.
	JoinUnencrypted bool
	// Converting is called before each file of such a conversion. It is optional.
	Converting func()
	// FilesFolder holds the directories of folder stores, which keep users' files on a file system instead of in S3.
	// All nodes that have such a store must share it. It defaults to the directory "files" in DataDir.
	FilesFolder string
	// DemoProject is for trial clusters. If it is set, an operator's first drive in /drive/demo also creates
	// /project/demo, managed by /user/admin.
	DemoProject bool
	// History optionally generates sample data. A node that forms a new cluster alone calls it before any other write,
	// to fill the log with backdated entries.
	History func(Backdate)
	// Listen is the host:port for gRPC and Raft. Port 0 selects a free port. Required.
	Listen string
	// Advertise is the host:port at which other nodes reach this node. It defaults to the listener's address.
	Advertise string
	// HTTPListen is the host:port for health checks and metrics. If it is empty, that listener is disabled.
	HTTPListen string
	// AuthenticateMonitoring requires a credential for health checks and metrics on every port.
	AuthenticateMonitoring bool
	// HTTPS configures the listener for the REST API and the web console. If it is nil, both are disabled.
	HTTPS *HTTPSConfig
	// Gossip configures the discovery of other nodes. If it is nil, Peers must supply their addresses.
	Gossip *GossipConfig
	// Peers optionally returns the address of a node that gossip does not know.
	Peers func(node string) (address string, ok bool)
	// Credentials are the node's TLS certificate and key, and the CAs that it trusts. Required.
	Credentials *pki.Credentials
	// KeyEncryptionKey, also called the sealing key, encrypts the root key, which in turn encrypts the secrets in the
	// log. It must be the same on all nodes of a cluster. Required.
	KeyEncryptionKey seal.KEK
	// SSHListen is the host:port for SSH logins. If it is empty, they are disabled.
	SSHListen string
	// SSHHostKey identifies the node to SSH clients. If it is nil, the node uses the file ssh_host_key in DataDir, and
	// creates that file if it is missing.
	SSHHostKey ed25519.PrivateKey
	// Hasher hashes passwords in a separate process. If it is nil, they are hashed in the node's process.
	Hasher *password.Hasher
	// InitialNodes are the ids of the nodes that bootstrap the cluster together when none of them has data yet. If the
	// list is empty, the node joins an existing cluster.
	InitialNodes []string
	// Standby makes the node join as a member that never votes. A standby must not be listed in InitialNodes, and uses
	// that list only to find the cluster.
	Standby bool
	// Settings are optional values that the Doctor call reports, so that administrators can compare them between nodes
	// and copy them. They must contain no secrets.
	Settings map[string]string
	// KeyFiles optionally maps the names of settings to the paths of the node's key files. If the node has a DiskKey,
	// the Doctor call reports the keys that are on the same file system as DataDir.
	KeyFiles map[string]string

	// Log receives one line for each call and each change in the node's status. If it is nil, nothing is logged.
	Log *slog.Logger
	// Fatal is called on the first storage error, and whenever the node cannot continue safely. It must exit the
	// process, and never return. Required.
	Fatal func(error)
	// Left is called once, after the node has left its cluster on request. It is optional.
	Left func()

	// Tracing receives OpenTelemetry traces of calls. If it is nil, tracing is disabled.
	Tracing trace.TracerProvider

	// Memory is how many bytes the process may use, or 0 if that is unknown. With enough, it collects garbage less often.
	Memory int64

	Timing Timing
	Limits Limits

	// Clock returns the machine's time, which the node does not assume to be correct. It defaults to time.Now.
	Clock func() time.Time
	// ListenFunc and DialFunc replace the network. They default to TCP.
	ListenFunc func(ctx context.Context, address string) (net.Listener, error)
	DialFunc   func(ctx context.Context, address string) (net.Conn, error)
	// WrapTransport lets a test delay, drop or repeat individual Raft messages. It is optional.
	WrapTransport func(RaftTransport) RaftTransport
	// BeforeLogSync lets a test delay or fail the sync of a log file. The bytes from offset onwards are not yet
	// durable. It is optional.
	BeforeLogSync func(file string, offset int64) error
}

// minKeyRotation is the shortest Timing.KeyRotation.
const minKeyRotation = 15 * time.Minute

// withDefaults validates the configuration, and returns a copy in which unset fields have their defaults.
func (c Config) withDefaults() (Config, error) {
	if err := pki.ValidateName("node id", c.Node); err != nil {
		return c, err
	}
	if err := pki.ValidateName("cluster id", c.Cluster); err != nil {
		return c, err
	}
	switch {
	case c.Credentials == nil:
		return c, fault.Invalid.New("config: credentials are required")
	case c.Credentials.Node != c.Node || c.Credentials.Cluster != c.Cluster:
		return c, fault.Invalid.New("config: the certificate is for node %s in cluster %s, but the configuration is for node %s in cluster %s",
			c.Credentials.Node, c.Credentials.Cluster, c.Node, c.Cluster)
	case c.DataDir == "":
		return c, fault.Invalid.New("config: a data directory is required")
	case c.DiskKey.ID() == new(DiskKey).ID(): // a zero DiskKey, as opposed to a nil one
		return c, fault.Invalid.New("config: DiskKey must come from ParseDiskKey")
	case c.DiskKey != nil && c.DiskKey.ID() == c.OldDiskKey.ID():
		return c, fault.Invalid.New("config: disk_key and old_disk_key are the same key, %s: a rotation requires a new one", c.DiskKey.ID())
	case c.Listen == "":
		return c, fault.Invalid.New("config: a listen address is required")
	case c.KeyEncryptionKey.IsZero():
		return c, fault.Invalid.New("config: a key-encryption key is required")
	case c.Timing.KeyRotation != 0 && c.Timing.KeyRotation < minKeyRotation:
		return c, fault.Invalid.New("config: the key rotation interval is %s, but must be at least %s", c.Timing.KeyRotation, minKeyRotation)
	case c.History != nil && len(c.InitialNodes) != 1:
		return c, fault.Invalid.New("config: the History option requires a single-node cluster")
	case c.Fatal == nil:
		return c, fault.Invalid.New("config: the Fatal function is required")
	case c.Standby && slices.Contains(c.InitialNodes, c.Node):
		return c, fault.Invalid.New("config: %s is a standby node, so it cannot be one of the initial nodes", c.Node)
	case len(c.InitialNodes) > 0 && !c.Standby && !slices.Contains(c.InitialNodes, c.Node):
		return c, fault.Invalid.New("config: the initial nodes must include this node, %s", c.Node)
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	c.Timing = store.DefaultTiming(c.Timing)
	c.Limits = store.DefaultLimits(c.Limits)
	if c.Clock == nil {
		c.Clock = time.Now
	}
	var dialer net.Dialer
	var listener net.ListenConfig
	if c.DialFunc == nil {
		c.DialFunc = func(ctx context.Context, address string) (net.Conn, error) {
			return dialer.DialContext(ctx, "tcp", address)
		}
	}
	if c.ListenFunc == nil {
		c.ListenFunc = func(ctx context.Context, address string) (net.Listener, error) {
			return listener.Listen(ctx, "tcp", address)
		}
	}
	return c, nil
}

// Limits that are part of the API.
const (
	// MaxMessage is the largest gRPC message, in bytes.
	MaxMessage = call.MaxMessage
	// MaxElements limits the number of nested messages and list elements in a request. In a batch, it applies to each
	// call.
	MaxElements = call.MaxElements
	// MaxRequestID is the maximum length of a request id, in bytes.
	MaxRequestID = call.MaxRequestID
	// MaxBatchCalls is the maximum number of calls in a batch.
	MaxBatchCalls = call.MaxBatchCalls
	// MaxTimeout is the longest a call may take; a call without a deadline gets
	// DefaultTimeout.
	MaxTimeout     = call.MaxTimeout
	DefaultTimeout = call.DefaultTimeout
)

// GossipConfig configures the gossip protocol, through which nodes discover each other.
type GossipConfig = store.GossipConfig

// Timing holds the intervals and timeouts of a node. Zero fields have defaults.
type Timing = store.Timing

// Limits bound the work that a node accepts. Zero fields have defaults.
type Limits = store.Limits

// A Backdate applies commands as one log entry that has a time in the past. The times must not decrease.
type Backdate = store.Backdate

// RaftTransport carries the Raft messages of one node.
type RaftTransport = store.RaftTransport

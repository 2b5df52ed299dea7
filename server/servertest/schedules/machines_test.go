package schedules

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	pb "acquired/proto/acquired/v1"
	"acquired/server"
	"acquired/server/servertest"
	"acquired/server/transport/pki"
)

// discovery is how long an agent that could lead alone listens for its cluster.
const discovery = 3 * time.Second

// room is a machine room. Unlike a simulation, it separates the names of nodes from their hosts and
// disks, and never throws a disk away.
type room struct {
	*servertest.Cluster
	t     *testing.T
	trace *trace
	// initial are the nodes that form the cluster.
	initial []string
	// shortLog makes the nodes compact their logs after a few entries.
	shortLog bool
	// adjust changes the configuration of the nodes that start from now on. Nil is no change.
	adjust func(*server.Config)
	// staging has the renumbered clones, or is nil.
	staging *room

	disks    []*disk
	hosts    int
	payments int

	mu       sync.Mutex
	machines []*machine // that run, oldest first
	// noGossip leaves the nodes to the addresses that they know.
	noGossip bool
}

// disk is a data directory or an image of one.
type disk struct {
	name, dir string
	host      string // on which it last ran
	// quarantine is why its node stopped itself, or nil.
	quarantine error
	history
}

func (d *disk) String() string { return d.name + "/" + filepath.Base(d.dir) }

// machine is a running node.
type machine struct {
	*disk
	// These reach only this node, even while it is cut off.
	conn    *grpc.ClientConn
	ledger  pb.LedgerClient
	cluster pb.ClusterClient

	log trace
	// hadTwin is set if another machine with its name has run at the same time.
	hadTwin bool
	// hasJoined is set once the node runs Raft.
	hasJoined atomic.Bool
	exit      atomic.Pointer[error]
	// process ends when the node exits. Its goroutines run on, off the network, until room.stop.
	process context.Context
}

func newRoom(t *testing.T, nodes int, shortLog bool) *room {
	r := &room{t: t, trace: new(trace), shortLog: shortLog}
	t.Cleanup(func() { r.trace.saveIfFailed(t) })
	for i := range nodes {
		name := nodeName(i)
		r.initial = append(r.initial, name)
		r.machines = append(r.machines, &machine{disk: r.newDisk(name, name)})
	}
	r.Cluster = servertest.Start(t, servertest.Options{Nodes: nodes, Configure: r.configure})
	t.Cleanup(r.stopAll)
	for _, m := range r.running() {
		r.connect(m)
	}
	r.openAccounts()
	return r
}

func nodeName(i int) string { return fmt.Sprint("node", i+1) }

func (r *room) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// configure gets the configuration of a host, and makes it that of the node whose disk is there.
func (r *room) configure(c *server.Config) {
	host := c.Node
	m := r.onHost(host)
	if m == nil {
		r.staging.configure(c)
		return
	}
	var endProcess context.CancelFunc
	m.process, endProcess = context.WithCancel(r.t.Context())
	if m.name != host {
		c.Node, c.Credentials = m.name, r.credentials(m.name)
	}
	c.DataDir, c.Peers = m.dir, r.gossip
	c.InitialNodes = r.initial
	if !slices.Contains(r.initial, m.name) { // it finds the cluster by these names, as it would through gossip
		c.InitialNodes = []string{"node1", "node2", "node3", "node4", "node5"}
	}
	c.Log = slog.New(slog.NewMultiHandler(slog.NewTextHandler(r.trace, nil), slog.NewTextHandler(&m.log, nil))).With("host", host)
	c.Timing.Commit, c.Timing.Discovery = 200*time.Millisecond, discovery
	if r.shortLog {
		c.Timing.SnapshotInterval = time.Second
		c.Limits.SnapshotEntries, c.Limits.TrailingEntries = 4, 1
	}
	c.WrapTransport = func(transport server.RaftTransport) server.RaftTransport {
		m.hasJoined.Store(true)
		return &tap{RaftTransport: transport, node: m.name, ctx: r.t.Context(), route: deliverAll}
	}
	c.Fatal = func(err error) {
		if m.exit.CompareAndSwap(nil, &err) {
			r.trace.printf("%s exits: %v", m, err)
			r.End(host)
			endProcess()
		}
		runtime.Goexit()
	}
	if r.adjust != nil {
		r.adjust(c)
	}
}

func (r *room) credentials(name string) *pki.Credentials {
	pair, err := r.Authority().IssueNode(name, time.Now())
	r.must(err)
	own, err := pki.LoadCredentials(r.Authority().CertificatePEM(), pair.CertificatePEM, pair.KeyPEM, time.Now())
	r.must(err)
	return own
}

// gossip returns the address of a node's newest process. Real gossip needs sockets, and so real time.
func (r *room) gossip(name string) (string, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range slices.Backward(r.machines) {
		if m.name == name && m.exit.Load() == nil && !r.noGossip {
			return servertest.Address(m.host), true
		}
	}
	return "", false
}

func (r *room) stopGossip() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.noGossip = true
}

func (r *room) running() []*machine {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.machines)
}

// find returns the running machines that match.
func (r *room) find(matches func(*machine) bool) []*machine {
	return slices.DeleteFunc(r.running(), func(m *machine) bool { return !matches(m) })
}

func (r *room) named(name string) []*machine {
	return r.find(func(m *machine) bool { return m.name == name })
}

func (r *room) onHost(host string) *machine {
	for _, m := range r.running() {
		if m.host == host {
			return m
		}
	}
	return nil
}

func (r *room) newHost() string {
	r.hosts++
	return fmt.Sprint("spare", r.hosts)
}

func (r *room) newDisk(name, host string) *disk {
	d := &disk{name: name, host: host, dir: r.t.TempDir()}
	d.seen = make(map[string]sighting)
	r.disks = append(r.disks, d)
	return d
}

// startOffline starts a node whose network is not up yet. It takes a new host if the disk's is in use.
func (r *room) startOffline(d *disk) *machine { return r.boot(d, r.End) }

func (r *room) start(d *disk) *machine { return r.boot(d, r.Heal) }

func (r *room) boot(d *disk, setNetwork func(host string)) *machine {
	if r.onHost(d.host) != nil {
		d.host = r.newHost()
	}
	r.trace.printf("start %s on %s", d, d.host)
	m := &machine{disk: d}
	for _, twin := range r.named(d.name) {
		m.hadTwin, twin.hadTwin = true, true
	}
	r.mu.Lock()
	r.machines = append(r.machines, m)
	r.mu.Unlock()
	setNetwork(d.host)
	r.StartNode(d.host)
	r.connect(m)
	return m
}

// connect uses plain gRPC, because the Go client would hide a node that has gone back.
func (r *room) connect(m *machine) {
	operator := r.Config()
	certificate, err := tls.X509KeyPair(operator.Certificate, operator.Key)
	r.must(err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(operator.CA)
	security := &tls.Config{ServerName: "node." + operator.Cluster + ".acquired.internal", RootCAs: roots, Certificates: []tls.Certificate{certificate}}
	m.conn, err = grpc.NewClient("passthrough:///"+servertest.Address(m.host),
		grpc.WithTransportCredentials(credentials.NewTLS(security)), grpc.WithContextDialer(r.Local(m.host)))
	r.must(err)
	m.ledger, m.cluster = pb.NewLedgerClient(m.conn), pb.NewClusterClient(m.conn)
}

// stop ends a node, which flushes its state but cannot hand over the leadership.
func (r *room) stop(m *machine) {
	r.trace.printf("stop %s", m)
	r.End(m.host)
	if m.conn != nil {
		m.conn.Close()
		r.StopNode(m.host)
	}
	if reason := m.exit.Load(); reason != nil {
		m.quarantine = *reason
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.machines = slices.DeleteFunc(r.machines, func(other *machine) bool { return other == m })
}

func (r *room) stopAll() {
	for _, m := range r.running() {
		r.stop(m)
	}
}

// crash ends the nodes at one instant, and leaves their disks as they were then.
func (r *room) crash(machines ...*machine) {
	var dirs []string
	for _, m := range machines {
		r.End(m.host)
	}
	for _, m := range machines {
		dirs = append(dirs, r.copyFiles(m.disk))
	}
	for i, m := range machines {
		r.stop(m)
		r.must(os.RemoveAll(m.dir))
		r.must(os.Rename(dirs[i], m.dir))
	}
}

// image copies a disk, as a hypervisor does.
func (r *room) image(d *disk) *disk {
	image := *d
	image.dir, image.seen = r.copyFiles(d), maps.Clone(d.seen)
	r.disks = append(r.disks, &image)
	r.trace.printf("%s is an image of %s", &image, d)
	return &image
}

func (r *room) copyFiles(d *disk) (dir string) {
	synctest.Wait() // no node runs until the test sleeps again
	dir = r.t.TempDir()
	r.must(os.CopyFS(dir, os.DirFS(d.dir)))
	return dir
}

// eventually reports whether the condition came true within the time.
func eventually(limit time.Duration, condition func() bool) bool {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	for !condition() {
		if !sleep(ctx, 500*time.Millisecond) {
			return false
		}
	}
	return true
}

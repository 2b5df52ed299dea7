package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"acquired/server/api/driveapi"
	"acquired/server/api/ledgerapi"
	"acquired/server/api/oauthapi"
	"acquired/server/api/sourceapi"
	"acquired/server/auth/authn"
	"acquired/server/auth/secrets"
	"acquired/server/auth/sshlogin"
	"acquired/server/files/filestore"
	"acquired/server/files/upkeep"
	"acquired/server/rpc"
	"acquired/server/shared/release"
	"acquired/server/store"
	"acquired/server/transport/mux"
)

// Node is a running node.
type Node struct {
	config  Config
	log     *slog.Logger
	recent  recentLog
	version string

	store    *store.Store
	keyring  *secrets.Keyring
	authn    *authn.Authenticator
	rpc      *rpc.Server
	ledger   *ledgerapi.API
	provider *oauthapi.Provider
	stores   *filestore.Registry
	drives   *driveapi.API
	keeper   *upkeep.Keeper
	sources  *sourceapi.API
	services []rpc.Service
	outside  outsideWork
	registry *prometheus.Registry

	ports       ports
	mux         *mux.Mux
	ssh         *sshlogin.Server // nil if disabled
	http, https *http.Server     // nil if disabled
	// address is where other nodes and clients reach the node.
	address, httpAddress, httpsAddress string
	// webCertificate is the site's own certificate, for browsers and stock gRPC clients, or nil if there is none.
	webCertificate atomic.Pointer[tls.Certificate]
	renewed        chan struct{} // signalled when a certificate is replaced

	// httpsURL is the URL of the HTTPS port, or nil until the port is open.
	httpsURL atomic.Pointer[string]
	// restURL is the URL of the REST API over TLS, or nil if clients cannot reach it.
	restURL atomic.Pointer[string]

	// serving is cancelled when shutdown begins. life is cancelled later, once the node has stopped serving calls.
	// running tracks the background goroutines, which exit when life is cancelled.
	serving, life             context.Context
	cancelServing, cancelLife context.CancelFunc
	running                   sync.WaitGroup
	stopping                  atomic.Bool

	folderProber     *filestore.Prober
	untrackedBackups untrackedBackups
}

// Start starts a node. It returns once the node is listening, which may be long before it has joined a
// cluster: use Ready to wait for that. Cancelling ctx afterwards does not stop the node.
func Start(ctx context.Context, config Config) (*Node, error) {
	config, err := config.withDefaults()
	if err != nil {
		return nil, err
	}
	raiseHeapFloor(config.Memory)
	n := &Node{config: config, version: release.Version(), renewed: make(chan struct{}, 1)}
	n.log = n.recent.tee(config.Log).With(slog.String("self", config.Node))
	n.life, n.cancelLife = context.WithCancel(context.Background())
	n.serving, n.cancelServing = context.WithCancel(n.life)
	if err := n.start(ctx); err != nil {
		return nil, errors.Join(err, n.Stop(ctx))
	}
	return n, nil
}

// start opens the storage, then the listeners, and joins the cluster last, because other nodes must be
// able to reach this one by then.
func (n *Node) start(ctx context.Context) error {
	logins, err := n.assemble()
	if err != nil {
		return err
	}
	if err := n.store.Open(ctx); err != nil {
		return err
	}
	if err := n.openPorts(ctx); err != nil {
		return err
	}
	n.address = cmp.Or(n.config.Advertise, n.ports.grpc.Addr().String())
	if err := n.store.StartGossip(ctx, n.address); err != nil {
		return err
	}
	if n.config.HTTPS != nil {
		n.webCertificate.Store(n.config.HTTPS.Certificate)
	}
	n.mux = mux.New(n.ports.grpc, n.config.Credentials.SiteServerTLS(n.webCertificate.Load), n.authn.Expiry, n.log)
	n.rpc.Serve(n.mux.GRPC())
	n.store.ServeRaft(n.mux.Raft(), n.mux.Refused)
	n.startHTTP()
	if err := n.startSSH(ctx, logins); err != nil {
		return err
	}
	if err := n.startHTTPS(); err != nil {
		return err
	}
	n.running.Go(n.watchCertificate)
	n.log.LogAttrs(ctx, slog.LevelInfo, "node started", slog.String("address", n.address), slog.String("http", n.httpAddress),
		slog.Uint64("index", n.store.Position().Index), slog.String("version", n.version))
	return n.store.Join()
}

// Address returns the node's gRPC address.
func (n *Node) Address() string { return n.address }

// HTTPAddress returns the address for health checks and metrics, or "" if they are disabled.
func (n *Node) HTTPAddress() string { return n.httpAddress }

// SSHAddress returns the address for SSH logins, or "" if they are disabled.
func (n *Node) SSHAddress() string {
	if n.ssh == nil {
		return ""
	}
	return n.ssh.Addr().String()
}

// Ready blocks until the node is a member of a cluster that has a leader. If ctx ends first, the error
// says why the node is not ready.
func (n *Node) Ready(ctx context.Context) error {
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	for {
		reason := n.notReadyReason()
		if reason == "" {
			return nil
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return errors.New(reason)
		}
	}
}

// Package ledgerapi signs the documents of the ledger, and verifies its books.
package ledgerapi

import (
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"

	"acquired/fsm/core/command"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/server/auth/secrets"
	"acquired/server/rpc"
	"acquired/server/transport/call"
)

// API implements the calls that need more than a command or a query.
type API struct {
	pb.UnimplementedLedgerServer
	// Verifying is locked during a verification, of which a node runs one at a time.
	Verifying sync.Mutex

	node    string
	server  *rpc.Server
	keyring *secrets.Keyring
}

// New returns the ledger API of the node with that id.
func New(node string, server *rpc.Server, keyring *secrets.Keyring) *API {
	return &API{node: node, server: server, keyring: keyring}
}

// Service returns the ledger's service.
func (a *API) Service() rpc.Service {
	return rpc.Service{
		Register:    func(to grpc.ServiceRegistrar) { pb.RegisterLedgerServer(to, a) },
		InsideCalls: []string{pb.Ledger_RotateDocumentKey_FullMethodName, pb.Ledger_Document_FullMethodName, pb.Ledger_Verify_FullMethodName},
		Routes:      map[string]http.HandlerFunc{"GET /.well-known/acquired-document-keys": a.documentKeys},
		Collectors: []prometheus.Collector{
			call.Gauge("acquired_holds_overdue_seconds", "How long the hold that was to expire first waits for its log entry.", func() float64 {
				return a.holdsOverdue().Seconds()
			}),
		},
	}
}

// holdsOverdue returns how long the earliest hold (a reservation of funds) is past its expiry, or 0. A hold expires
// only when a log entry advances the log time.
func (a *API) holdsOverdue() time.Duration {
	view := a.server.View(command.Caller{})
	defer view.Close()
	at, ok := ledger.Due(view, view.Time)
	if !ok {
		return 0
	}
	return max(0, time.Duration(a.server.Clock().Now().UnixNano()-at))
}

package server

import (
	"context"
	"log/slog"

	"acquired/server/api/ledgerapi"
	"acquired/server/auth/secrets"
	"acquired/server/store"
	"acquired/server/transport/pki"
)

// Internals are the parts of a node that the tests in clustertest act on.
type Internals struct {
	Name    string
	Store   *store.Store
	Keyring *secrets.Keyring
	Ledger  *ledgerapi.API
	// Life is cancelled once the node has stopped serving calls.
	Life context.Context
}

// Internals is for tests only.
func (n *Node) Internals() Internals {
	return Internals{Name: n.config.Node, Store: n.store, Keyring: n.keyring, Ledger: n.ledger, Life: n.life}
}

// WatchCertificate logs what a node would say of its certificate, until ctx is cancelled. It is for tests only.
func WatchCertificate(ctx context.Context, credentials *pki.Credentials, log *slog.Logger) {
	n := &Node{config: Config{Credentials: credentials}, log: log, life: ctx}
	n.watchCertificate()
}

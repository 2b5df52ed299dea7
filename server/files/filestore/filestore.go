// Package filestore opens the stores that the state records, signs URLs for their objects, and serves
// the URLs that point at a node.
package filestore

import (
	"context"
	"net/http"
	"path/filepath"
	"sync"

	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	"acquired/proto/fault"
	"acquired/server/auth/secrets"
	"acquired/server/files/blob"
	"acquired/server/rpc"
)

// Config configures a Registry.
type Config struct {
	Cluster string
	// Folder holds the directories of folder stores.
	Folder string
	// URL returns the address of this node's HTTPS port, or "" if it has none.
	URL func() string
	// DeletionsPaused reports whether the cluster may be a clone.
	DeletionsPaused func() bool
}

// Registry keeps a client for each store.
type Registry struct {
	// Authorize is called with the grant of a URL before a transfer through this node, and periodically
	// while it runs. An error refuses or ends the transfer. Set it before the node serves.
	Authorize func(ctx context.Context, grant []byte) error
	// Damaged is called when a read finds that an object is missing or wrong. Set it before the node serves.
	Damaged func(ctx context.Context, tier *Tier, key, damage string)

	config    Config
	backend   rpc.Backend
	keyring   *secrets.Keyring
	transport *http.Transport
	transfers chan struct{} // holds a token for each transfer through this node

	mu   sync.Mutex
	open map[string]*Opened
}

// New returns the registry of a node.
func New(config Config, backend rpc.Backend, keyring *secrets.Keyring) *Registry {
	return &Registry{
		config: config, backend: backend, keyring: keyring, transport: blob.NewTransport(),
		transfers: make(chan struct{}, maxTransfers), open: make(map[string]*Opened),
	}
}

// Close closes the idle connections to stores.
func (r *Registry) Close() { r.transport.CloseIdleConnections() }

// Opened is a store with its client.
type Opened struct {
	blob.Store
	Record bucket.Store
	// Either S3 or Folder is set, to the client that Store wraps. Unlike Store, they do not refuse changes during
	// a drill (a recovery rehearsal).
	S3     *blob.S3
	Folder *blob.Folder

	registry   *Registry
	version    version
	health     health
	retrievals retrievals
	hashes     objectHashes
}

// version identifies the settings and keys with which a store was opened. The cached client is replaced when the
// store's record or owner, the cluster's secret seed, or the newest file key changes.
type version struct {
	record, seed, newestFileKey uint64
	owner                       string
}

// Tier is an opened store together with one of its tiers, which selects a storage class. It stays usable after the
// view that it came from is closed.
type Tier struct {
	*Opened
	bucket.Tier
	tokens tokens
}

// Tier opens the store of a tier.
func (r *Registry) Tier(v *command.ReadView, name string) (*Tier, error) {
	record, tier, ok := bucket.TierNamed(v, name)
	if !ok {
		return nil, fault.NotFound.New("storage tier %s does not exist", fault.Quote(name))
	}
	opened, err := r.Open(v, record)
	if err != nil {
		return nil, err
	}
	tokens, err := r.tokens(v)
	return &Tier{opened, tier, tokens}, err
}

// Open returns the client of a recorded store.
func (r *Registry) Open(v *command.ReadView, record bucket.Store) (*Opened, error) {
	seed, _ := identity.CurrentSeed(v)
	current := version{record: record.Version, seed: seed.ID, owner: record.Owner}
	if record.Folder && record.Encrypt {
		for _, key := range bucket.FileKeys(v) {
			current.newestFileKey = key.ID
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if opened := r.open[record.Name]; opened != nil && opened.version == current {
		return opened, nil
	}
	secret, err := r.SecretKey(v, record)
	if err != nil {
		return nil, err
	}
	opened, err := r.Connect(v, record, secret)
	if err != nil {
		return nil, err
	}
	for name := range r.open {
		if _, ok := bucket.StoreNamed(v, name); !ok {
			delete(r.open, name)
		}
	}
	opened.version, r.open[record.Name] = current, opened
	return opened, nil
}

// SecretKey returns the secret key of a recorded store, which is empty for a folder.
func (r *Registry) SecretKey(v *command.ReadView, record bucket.Store) (string, error) {
	if record.Folder {
		return "", nil
	}
	secret, err := r.keyring.OpenCredential(v, SecretKeys, SecretOwner(record.Name), record.SealedSecret)
	return string(secret), err
}

// SecretOwner returns the name under which the secret key of a store is sealed.
func SecretOwner(store string) string { return "store " + store }

// Connect returns a new client for a store, which need not be recorded.
func (r *Registry) Connect(v *command.ReadView, s bucket.Store, secret string) (o *Opened, err error) {
	o = &Opened{Record: s, registry: r}
	if !s.Folder {
		o.S3, err = blob.NewS3(blob.S3Config{
			Name: s.Name, Endpoint: s.Endpoint, PublicEndpoint: s.PublicEndpoint, STSEndpoint: s.STSEndpoint,
			Region: s.Region, RoleARN: s.RoleARN, AccessKeyID: s.AccessKeyID, SecretKey: secret, Bucket: s.Bucket, Prefix: s.Prefix,
			Encrypt: s.Encrypt, KMSKey: s.KMSKey, BlockCopies: s.BlockCopies, MD5Only: s.MD5Only, Transport: r.transport,
		})
		o.Store = blob.Guarded(o.S3, o.refuseInDrill)
		return o, err
	}
	o.Folder = &blob.Folder{Name: s.Name, Dir: filepath.Join(r.config.Folder, s.Name)}
	o.Store = blob.Guarded(o.Folder, o.refuseInDrill)
	if s.Encrypt {
		o.Folder.Keys = new(blob.Keys)
		o.Folder.Keys.ByID, o.Folder.Keys.Current, err = r.keyring.FileKeys(v)
	}
	return o, err
}

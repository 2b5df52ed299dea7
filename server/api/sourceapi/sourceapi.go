package sourceapi

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"
	"google.golang.org/grpc"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/source"
	pb "acquired/proto/acquired/v1"
	"acquired/server/auth/authn"
	"acquired/server/auth/secrets"
	"acquired/server/rpc"
	"acquired/server/transport/call"
	"acquired/server/transport/limit"
)

const (
	maxSecretBytes = 4096
	// maxDirectoryLogins is how many passwords a node checks with directories at a time.
	maxDirectoryLogins = 64
	// Unauthenticated callers can cause failed logins, so the failures written to the log are rate limited.
	auditedFailuresPerSecond, auditedFailureBurst = 1, 50
)

// API is the service of identity sources on one node.
type API struct {
	pb.UnimplementedSourceServer
	// console is the URL of the console, or empty.
	console string
	server  *rpc.Server
	keyring *secrets.Keyring
	authn   *authn.Authenticator

	// syncs runs the scheduled syncs. It needs no retry delay, because each source has its own interval.
	syncs           *rpc.Tasks
	directoryLogins chan struct{}
	auditedFailures *rate.Limiter
	// samlKey is held while the SAML key is created.
	samlKey sync.Mutex
	// metadataFolder holds verified SAML metadata. savingMetadata is held while a file is written there.
	metadataFolder string
	savingMetadata sync.Mutex
	// syncing lets one sync per source run at a time, so that older data never overwrites newer.
	syncing limit.KeyedLock

	mu          sync.Mutex
	federations map[string]cachedFederation
}

// New returns the service of a node whose console is at the URL, which may be empty. It keeps SAML
// metadata in the folder.
func New(console, metadataFolder string, server *rpc.Server, keyring *secrets.Keyring, authenticator *authn.Authenticator) *API {
	return &API{
		console: strings.TrimSuffix(console, "/"), server: server, keyring: keyring, authn: authenticator, metadataFolder: metadataFolder,
		directoryLogins: make(chan struct{}, maxDirectoryLogins), auditedFailures: rate.NewLimiter(auditedFailuresPerSecond, auditedFailureBurst),
		syncs:       server.NewTasks("directory-sync", 0),
		federations: make(map[string]cachedFederation),
	}
}

// Service returns what identity sources add to a node.
func (a *API) Service() rpc.Service {
	return rpc.Service{
		Register:       func(to grpc.ServiceRegistrar) { pb.RegisterSourceServer(to, a) },
		SystemCommands: []string{source.UpdateUsers.Name, source.AcceptLogin.Name, source.RefuseLogin.Name},
		Lead:           a.lead,
		Collectors:     []prometheus.Collector{collector{a}},
	}
}

// loaded is a source together with its settings and decrypted secret. A request works on this copy, so that no view
// of the state stays open while it waits for a provider.
type loaded struct {
	*source.Source
	config *pb.SourceConfig
	secret string
}

func (a *API) load(v *command.ReadView, name string) (loaded, error) {
	s, err := source.Find(v, name)
	if err != nil {
		return loaded{}, err
	}
	l := loaded{Source: s, config: s.Config(v)}
	if len(s.Secret) > 0 {
		secret, err := a.keyring.OpenCredential(v, sourceSecrets, secretOwner(name), s.Secret)
		if err != nil {
			return l, err
		}
		l.secret = string(secret)
	}
	return l, nil
}

func secretOwner(name string) string { return "source " + name }

func (a *API) loadLatest(ctx context.Context, name string) (loaded, error) {
	v, err := a.server.LatestView(ctx, command.Caller{})
	if err != nil {
		return loaded{}, err
	}
	defer v.Close()
	return a.load(v, name)
}

// authorize refuses a caller who may not manage sources, before any source is contacted.
func (a *API) authorize(ctx context.Context) error {
	v, err := a.server.LatestView(ctx, call.Of(ctx).Caller)
	if err != nil {
		return err
	}
	defer v.Close()
	_, err = fsm.Ask(v, source.List, &pb.SourcesRequest{})
	return err
}

func (a *API) now() time.Time { return a.server.Clock().Real(time.Now()) }

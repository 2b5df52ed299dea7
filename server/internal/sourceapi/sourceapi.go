package sourceapi

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"
	"google.golang.org/grpc"

	"acquired/fsm"
	"acquired/fsm/command"
	"acquired/fsm/source"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/internal/authn"
	"acquired/server/internal/call"
	"acquired/server/internal/idp"
	"acquired/server/internal/limit"
	"acquired/server/internal/rpc"
	"acquired/server/internal/secrets"
)

const (
	maxSecretBytes = 4096
	// maxDirectoryLogins is how many passwords a node checks with directories at a time.
	maxDirectoryLogins = 64
	// Strangers can make logins fail, so only so many failures are written to the log.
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

	// syncs need no retry delay: each source has its interval.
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

// loaded is a source with what a request needs of it, so that no view stays open while a provider answers.
type loaded struct {
	*source.Source
	config *pb.SourceConfig
	secret string
}

func (a *API) load(v *command.Reading, name string) (loaded, error) {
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

// Put contacts the source before it stores anything, so that a typing error cannot break a working one.
func (a *API) Put(ctx context.Context, req *pb.PutSourceRequest) (*pb.PutSourceResponse, error) {
	if err := a.authorize(ctx); err != nil {
		return nil, err
	}
	record := &statev1.RecordSourceRequest{Source: req.Source, EndLocalPasswords: req.EndLocalPasswords, AdmitGuests: req.AdmitGuests}
	secret, err := a.preparePut(record, req.Secret)
	if err != nil {
		return nil, err
	}
	c, register := req.Source, ""
	var federation *idp.Federation
	switch c.Kind {
	case source.LDAP:
		err = checkDirectory(ctx, c, secret)
	case source.OpenID:
		register = a.redirectURI(c.Name)
		_, err = idp.DiscoverOpenID(ctx, c)
	case source.SAML:
		register = a.console + "/saml/metadata"
		if federation, err = a.fetchMetadata(ctx, c); err == nil {
			err = a.ensureSAMLKey()
		}
	}
	if err != nil {
		return nil, err
	}
	res, err := rpc.Propose(ctx, a.server, source.Record, record)
	if err != nil {
		return nil, err
	}
	if federation != nil {
		a.keepMetadata(c, res.Index, federation)
	}
	return &pb.PutSourceResponse{Index: res.Index, Register: register, KeptLocalPasswords: res.KeptLocalPasswords}, nil
}

// preparePut validates the settings, and seals the secret into the record. It returns the secret to use.
func (a *API) preparePut(record *statev1.RecordSourceRequest, secret string) (string, error) {
	if err := a.ensureSeed(record); err != nil {
		return "", err
	}
	c := record.Source
	switch {
	case len(secret) > maxSecretBytes:
		return "", fault.Invalid.New("the secret has %d bytes, over the limit of %d", len(secret), maxSecretBytes)
	case secret != "" && c.BindDn == "" && c.Client == "":
		return "", fault.Invalid.New("a secret requires a bind DN (--bind-dn) or a client id (--client)")
	case c.Kind != source.LDAP && a.console == "":
		return "", fault.Conflict.New("logins through a provider require the console: set https.url in the configuration of every node")
	}
	v := a.server.View(command.Caller{})
	defer v.Close()
	if old, err := a.load(v, c.Name); secret == "" && err == nil && old.secret != "" && c.BindDn+c.Client != "" {
		// The stored secret must not be sent anywhere new.
		if o := old.config; !slices.Equal([]string{o.Url, o.Ca, o.BindDn, o.Client}, []string{c.Url, c.Ca, c.BindDn, c.Client}) {
			return "", fault.Invalid.New("changing the URL, CA, bind DN or client of source %s requires its secret again (--secret-file)", c.Name)
		}
		for _, server := range c.FallbackUrls {
			if !slices.Contains(idp.Servers(old.config), server) {
				return "", fault.Invalid.New("adding a server to source %s requires its secret again (--secret-file)", c.Name)
			}
		}
		secret = old.secret
	}
	if secret == "" {
		return "", nil
	}
	var err error
	record.SealedSecret, err = a.keyring.SealCredential(v, sourceSecrets, secretOwner(c.Name), []byte(secret))
	return secret, err
}

// ensureSeed creates the seed that secrets derive from, unless the request would be refused anyway.
func (a *API) ensureSeed(record *statev1.RecordSourceRequest) error {
	v := a.server.View(command.Caller{})
	defer v.Close()
	if _, err := source.Record.Needs(v, record); err != nil {
		return err
	}
	if format := system.CurrentFormat(v); format < source.Record.Since {
		return fault.Unserved(fault.Definite, "identity sources need format %d, and the cluster is at %d: upgrade it", source.Record.Since, format).With("needs_format", "3")
	}
	return a.keyring.EnsureSeed()
}

func checkDirectory(ctx context.Context, c *pb.SourceConfig, secret string) error {
	if err := idp.CheckServers(ctx, c, secret); err != nil {
		return err
	}
	return checkMappings(c)
}

// Package oauthapi is the OpenID provider: it lets other applications log people in through the
// cluster. The console shows its pages.
//
// No secret is stored. Client secrets derive from the cluster's seed. Codes and tokens are encrypted
// references to a grant, which the state machine keeps so that every node refuses a reuse.
package oauthapi

import (
	"context"
	"encoding/base64"
	"net/http"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	pb "acquired/proto/acquired/v1"
	"acquired/server/auth/authn"
	"acquired/server/auth/secrets"
	"acquired/server/auth/token"
	"acquired/server/rpc"
)

const (
	codeLifetime  = time.Minute
	tokenLifetime = 30 * time.Minute
)

// Provider serves the protocol, and the calls that manage clients.
type Provider struct {
	pb.UnimplementedOauthServer
	// issuer is the console's URL; empty if the node has no console.
	issuer     string
	cluster    string
	server     *rpc.Server
	keyring    *secrets.Keyring
	authn      *authn.Authenticator
	assertions *token.Verifier
	keys       idTokenKeys
}

// New returns the provider of a node.
func New(cluster, consoleURL string, server *rpc.Server, keyring *secrets.Keyring, authenticator *authn.Authenticator) (*Provider, error) {
	assertions, err := token.NewVerifier(cluster)
	return &Provider{
		issuer: strings.TrimRight(consoleURL, "/"), cluster: cluster,
		server: server, keyring: keyring, authn: authenticator, assertions: assertions,
	}, err
}

// Service returns the provider's calls.
func (p *Provider) Service() rpc.Service {
	return rpc.Service{
		Register:    func(to grpc.ServiceRegistrar) { pb.RegisterOauthServer(to, p) },
		InsideCalls: []string{pb.Oauth_PutClient_FullMethodName},
		SystemCommands: []string{
			identity.StartGrant.Name, identity.RefreshGrant.Name, identity.EndGrant.Name, identity.SpendAssertion.Name, identity.PutIDTokenKey.Name,
		},
	}
}

// Routes returns the endpoints that clients call directly, by pattern. None of them reads cookies.
func (p *Provider) Routes() map[string]http.Handler {
	return map[string]http.Handler{
		"GET /.well-known/openid-configuration":       anyOrigin(p.endpoint(p.discovery)),
		"GET /.well-known/oauth-authorization-server": anyOrigin(p.endpoint(p.discovery)),
		"GET /oauth/jwks":                             anyOrigin(http.HandlerFunc(p.jwks)),
		"POST /oauth/token":                           p.clientEndpoint(p.token),
		"POST /oauth/device":                          p.clientEndpoint(p.beginDeviceFlow),
		"POST /oauth/introspect":                      p.clientEndpoint(p.introspect),
		"POST /oauth/revoke":                          p.clientEndpoint(p.revoke),
		"GET /oauth/userinfo":                         p.endpoint(p.userinfo),
		"POST /oauth/userinfo":                        p.endpoint(p.userinfo),
	}
}

func (p *Provider) discovery(*http.Request) (object, error) {
	authentication := []string{"client_secret_basic", "client_secret_post", "private_key_jwt", "none"}
	return object{
		"issuer":                        p.issuer,
		"authorization_endpoint":        p.issuer + AuthorizePath,
		"token_endpoint":                p.issuer + "/oauth/token",
		"device_authorization_endpoint": p.issuer + "/oauth/device",
		"userinfo_endpoint":             p.issuer + "/oauth/userinfo",
		"introspection_endpoint":        p.issuer + "/oauth/introspect",
		"revocation_endpoint":           p.issuer + "/oauth/revoke",
		"end_session_endpoint":          p.issuer + "/oauth/logout",
		"jwks_uri":                      p.issuer + "/oauth/jwks",

		"gateway_audience": token.GatewayAudience(p.cluster),

		"scopes_supported":         scopes,
		"claims_supported":         []string{"iss", "sub", "aud", "exp", "iat", "auth_time", "nonce", "preferred_username", "username", "name", "email", "groups"},
		"response_types_supported": []string{"code"},
		"response_modes_supported": []string{"query"},
		"grant_types_supported":    []string{"authorization_code", "refresh_token", "client_credentials", deviceGrantType},
		"subject_types_supported":  []string{"public"},

		"id_token_signing_alg_values_supported":            []string{"RS256"},
		"code_challenge_methods_supported":                 []string{"S256"},
		"token_endpoint_auth_methods_supported":            authentication,
		"revocation_endpoint_auth_methods_supported":       authentication,
		"introspection_endpoint_auth_methods_supported":    authentication[:3],
		"token_endpoint_auth_signing_alg_values_supported": assertionAlgorithms,
		"authorization_response_iss_parameter_supported":   true,
		"request_uri_parameter_supported":                  false,
	}, nil
}

// read calls do with a view that includes every acknowledged write, and with the current log time.
func (p *Provider) read(ctx context.Context, do func(v *command.ReadView, now int64) error) error {
	v, err := p.server.LatestView(ctx, command.Caller{})
	if err != nil {
		return err
	}
	defer v.Close()
	return do(v, max(v.Time, p.server.Clock().Now().UnixNano()))
}

// These prefixes mark the kinds of encrypted (sealed) values. Each kind has its own key, and the prefix lets secret
// scanners recognize a leaked value.
const (
	kindCode    = "acq_code_"
	kindDevice  = "acq_device_"
	kindAccess  = "acq_access_"
	kindRefresh = "acq_refresh_"
)

// seal encrypts a message for a client. The same message gives the same text.
func (p *Provider) seal(v *command.ReadView, kind string, m proto.Message) (string, error) {
	plain, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
	if err != nil {
		return "", err
	}
	sealed, err := p.keyring.SealCredential(v, clientTokens, kind, plain)
	return kind + base64.RawURLEncoding.EncodeToString(sealed), err
}

// open reports whether the text was sealed as that kind, and fills the message if so.
func (p *Provider) open(v *command.ReadView, kind, text string, m proto.Message) bool {
	encoded, ok := strings.CutPrefix(text, kind)
	sealed, err := base64.RawURLEncoding.Strict().DecodeString(encoded)
	if !ok || err != nil {
		return false
	}
	plain, err := p.keyring.OpenCredential(v, clientTokens, kind, sealed)
	return err == nil && proto.Unmarshal(plain, m) == nil
}

package idp

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"acquired/proto/fault"
)

// Timeout is how long a provider may take to answer while a user waits.
const Timeout = 4 * time.Second

// User is an account as a provider describes it.
type User struct {
	// ID identifies the account. The ID of an LDAP entry never changes, and is never reused for another entry.
	ID                       string
	Name, Email, DisplayName string
	SSHKeys, Groups          []string
	Locked                   bool
	// Identifiers lists all identifiers that a SAML provider sent, beginning with the ID.
	Identifiers []Identifier
	// LinkValues are the values of the source's link attribute, by which accounts at different sources are matched.
	LinkValues []string
	// UntrustedName means that the provider has no authority over the name.
	UntrustedName bool
	// UnverifiedEmail is an address that an OpenID provider sent without email_verified. UnverifiedName is the user
	// name derived from that address, if the account has no better name.
	UnverifiedEmail, UnverifiedName string
	// DN is set for an LDAP entry.
	DN string
	// The rest is set only for an LDAP entry. Groups has the names of its Memberships.
	Memberships []*Group
	UnixName    string
	// Expired means that the account is Locked because its end date has passed.
	Expired bool
	// FromFallback means that the entry was not read from the source's first server, and so may be out of date.
	FromFallback bool
	// Problems describes the values that could not be read.
	Problems []string
}

// Attributes are the claims or attributes of a login.
type Attributes map[string][]string

// first returns the first value of the first of the attributes that has one.
func (a Attributes) first(names ...string) string {
	for _, name := range names {
		if values := a[name]; len(values) > 0 && values[0] != "" {
			return values[0]
		}
	}
	return ""
}

func (a Attributes) names() string {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(a)), isStatement)
	if len(names) == 0 {
		return "none"
	}
	return strings.Join(names, ", ")
}

var (
	placeholder = regexp.MustCompile(`\{[^{}]+\}`)
	// pathSegment matches a usable user name. Its length limit leaves room for the suffix that distinguishes users
	// with the same name.
	pathSegment = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._~@+-]{0,59}$`)
	})
)

// expand fills in a template such as "{uid}".
func (a Attributes) expand(template string) (name string, err error) {
	name = placeholder.ReplaceAllStringFunc(template, func(braced string) string {
		attribute := strings.Trim(braced, "{}")
		value := a.first(attribute)
		if value == "" {
			err = fault.Denied.New("cannot create your user name: your provider did not send %s (it sent: %s)", attribute, a.names())
		}
		return value
	})
	return name, err
}

func checkNameTemplate(template string) error {
	if template != "" && (!placeholder.MatchString(template) || strings.ContainsAny(placeholder.ReplaceAllString(template, ""), "{}/ ")) {
		return fault.Invalid.New("the user name template %s must contain a claim or attribute in braces, such as {uid}", fault.Quote(template))
	}
	return nil
}

// down returns the error for a provider that did not answer. The detail "outside" keeps clients from retrying.
func down(what string, err error) error {
	return fault.Unserved(fault.Definite, "%s is not answering: %v", what, err).With("outside", what)
}

func tlsConfig(caPEM string) (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if caPEM != "" {
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM([]byte(caPEM)) {
			return nil, fault.Invalid.New("the CA file contains no PEM certificate")
		}
	}
	return config, nil
}

// explainTLS returns a fault if the error is about the server's certificate, and otherwise nil.
func explainTLS(host string, err error) error {
	if refused, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return fault.Conflict.New("the certificate of %s is not trusted (%v): specify its CA with --ca-file", host, refused.Err)
	}
	return nil
}

// checkHTTPS accepts https, and http on loopback.
func checkHTTPS(address string) error {
	u, err := url.Parse(address)
	if err != nil || u.Host == "" || u.User != nil {
		return fault.Invalid.New("the URL of a provider must have a host, and no user name or password")
	}
	ip, _ := netip.ParseAddr(u.Hostname())
	if u.Scheme != "https" && (u.Scheme != "http" || u.Hostname() != "localhost" && !ip.IsLoopback()) {
		return fault.Invalid.New("%s must be an https URL", fault.Quote(address))
	}
	return nil
}

// transport limits the size of responses. Unless allowHTTP is set, it applies checkHTTPS to every request, including
// redirects and the endpoints that a provider names.
type transport struct {
	next      http.RoundTripper
	maxBytes  int64
	allowHTTP bool
}

func (t transport) RoundTrip(req *http.Request) (*http.Response, error) {
	if err := checkHTTPS(req.URL.String()); err != nil && !t.allowHTTP {
		return nil, err
	}
	res, err := t.next.RoundTrip(req)
	if err == nil {
		res.Body = http.MaxBytesReader(nil, res.Body, t.maxBytes)
	}
	return res, err
}

func httpClient(caPEM string, maxBytes int64, allowHTTP bool) (*http.Client, error) {
	config, err := tlsConfig(caPEM)
	if err != nil {
		return nil, err
	}
	next := &http.Transport{
		Proxy: http.ProxyFromEnvironment, TLSClientConfig: config, DisableKeepAlives: true,
		DialContext: (&net.Dialer{Timeout: Timeout}).DialContext,
	}
	return &http.Client{Transport: transport{next, maxBytes, allowHTTP}}, nil
}

// explainHTTP turns the error of a request into a fault.
func explainHTTP(address string, err error) error {
	if refused := explainTLS(address, err); refused != nil {
		return refused
	}
	if _, ok := errors.AsType[*fault.Fault](err); ok {
		return fault.Conflict.New("%v", err)
	}
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return down(address, failed.Err)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return down(address, err)
	}
	return fault.Conflict.New("%s: %.300s", address, err.Error())
}

func fetch(ctx context.Context, client *http.Client, address string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, fault.Invalid.New("%v", err)
	}
	res, err := client.Do(req)
	if err != nil {
		return nil, explainHTTP(address, err)
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return nil, explainHTTP(address, fmt.Errorf("HTTP status %d", res.StatusCode))
	}
	body, err := io.ReadAll(res.Body)
	if err != nil {
		return nil, explainHTTP(address, err)
	}
	return body, nil
}

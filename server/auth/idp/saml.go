package idp

import (
	"cmp"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/xml"
	"errors"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/crewjam/saml"
	dsig "github.com/russellhaering/goxmldsig"

	"acquired/proto/fault"
)

// By default the library rejects a provider whose clock is 90 seconds behind, although it allows 3 minutes ahead.
// Allow for the same skew in both directions.
func init() { saml.MaxIssueDelay += saml.MaxClockSkew }

// attributeNames maps the names in assertions to those that people use. An assertion's own
// FriendlyName is not reliable.
var attributeNames = map[string]string{
	"urn:oasis:names:tc:SAML:attribute:subject-id":  "subject-id",
	"urn:oasis:names:tc:SAML:attribute:pairwise-id": "pairwise-id",
	"urn:oid:1.3.6.1.4.1.5923.1.1.1.6":              "eduPersonPrincipalName",
	"urn:oid:1.3.6.1.4.1.5923.1.1.1.7":              "eduPersonEntitlement",
	"urn:oid:1.3.6.1.4.1.5923.1.1.1.9":              "eduPersonScopedAffiliation",
	"urn:oid:1.3.6.1.4.1.5923.1.5.1.1":              "isMemberOf",
	"urn:oid:0.9.2342.19200300.100.1.1":             "uid",
	"urn:oid:0.9.2342.19200300.100.1.3":             "mail",
	"urn:oid:2.16.840.1.113730.3.1.241":             "displayName",
	"urn:oid:2.5.4.3":                               "cn",
}

// persistentID is the attribute under which a persistent NameID is listed.
const persistentID = "persistent-id"

// scopedIdentifiers are the attributes of the form value@domain that identify a user, in order of preference.
var scopedIdentifiers = []string{"subject-id", "pairwise-id", "eduPersonPrincipalName"}

// NewSAMLKey returns a private key in PKCS #1, and a self-signed certificate in DER.
func NewSAMLKey(now time.Time) (key, certificate []byte, err error) {
	private, err := rsa.GenerateKey(rand.Reader, 3072)
	if err != nil {
		return nil, nil, err
	}
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "acquired"}, NotBefore: now.Add(-time.Hour), NotAfter: now.AddDate(20, 0, 0)}
	certificate, err = x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	return x509.MarshalPKCS1PrivateKey(private), certificate, err
}

// SAMLService is the cluster as a SAML service provider. It is good for one request.
type SAMLService struct {
	sp  saml.ServiceProvider
	now time.Time
}

// NewSAMLService returns the service of the console at the URL, with the result of NewSAMLKey.
func NewSAMLService(console string, key, certificate []byte, now time.Time) (*SAMLService, error) {
	private, errKey := x509.ParsePKCS1PrivateKey(key)
	parsed, errCertificate := x509.ParseCertificate(certificate)
	base, errURL := url.Parse(console + "/saml")
	if err := cmp.Or(errKey, errCertificate, errURL); err != nil {
		return nil, err
	}
	return &SAMLService{now: now, sp: saml.ServiceProvider{
		Key: private, Certificate: parsed, MetadataURL: *base.JoinPath("metadata"), AcsURL: *base.JoinPath("acs"),
		AuthnNameIDFormat: saml.UnspecifiedNameIDFormat, AssertionConsumerServiceBindings: []string{saml.HTTPPostBinding},
		MetadataOmitValidUntil: true, RejectSHA1Signatures: true, Clock: dsig.NewFakeClockAt(now),
		IgnoreCertificateExpiry: true, // in metadata, a certificate only holds a key
	}}, nil
}

// Metadata returns the document that providers register.
func (s *SAMLService) Metadata() ([]byte, error) { return xml.MarshalIndent(s.sp.Metadata(), "", "  ") }

// Begin returns the URL to send the browser to.
func (s *SAMLService) Begin(f *Federation, p *Provider, requestID, relayState string, fresh Freshness) (string, error) {
	req, err := s.sp.MakeAuthenticationRequest(p.login, saml.HTTPRedirectBinding, saml.HTTPPostBinding)
	if err != nil {
		return "", err
	}
	req.ID = requestID
	addDemands(req, f.config, fresh)
	u, err := req.Redirect(relayState, &s.sp)
	if err != nil {
		return "", err
	}
	return u.String(), nil
}

// Finish verifies the response to a request, and returns its provider and attributes. The caller must
// accept each request only once. newKey reports that newer metadata might verify a refused response.
func (s *SAMLService) Finish(f *Federation, requestID string, response []byte) (p *Provider, attributes Attributes, newKey bool, err error) {
	var claimed struct { // it only selects the keys to verify with
		Issuer    string
		Assertion struct{ Issuer string }
	}
	if xml.Unmarshal(response, &claimed) != nil {
		return nil, nil, false, fault.Unauthenticated.New("the SAML response is not XML")
	}
	if p, err = f.Provider(strings.TrimSpace(cmp.Or(claimed.Issuer, claimed.Assertion.Issuer)), s.now); err != nil {
		return nil, nil, true, err
	}
	s.sp.IDPMetadata = p.entity
	assertion, err := s.sp.ParseXMLResponse(response, []string{requestID}, s.sp.AcsURL)
	if invalid, ok := errors.AsType[*saml.InvalidResponseError](err); ok {
		err = invalid.PrivateErr // the rest holds the response
	}
	if status, ok := errors.AsType[saml.ErrBadStatus](err); ok {
		return nil, nil, false, fault.Denied.New("your provider refused the login: %.80s", status.Status)
	}
	if err != nil {
		newKey = errors.Is(err, saml.ErrInvalidSignature) || strings.Contains(err.Error(), "cannot validate signature")
		return nil, nil, newKey, fault.Unauthenticated.New("the response of %s is invalid: %.200s", p.EntityID, err.Error())
	}
	attributes = make(Attributes)
	for _, statement := range assertion.AttributeStatements {
		for _, a := range statement.Attributes {
			name := cmp.Or(attributeNames[a.Name], strings.TrimPrefix(a.Name, "urn:mace:dir:attribute-def:"))
			for _, value := range a.Values {
				attributes[name] = append(attributes[name], strings.TrimSpace(value.Value))
			}
		}
	}
	if id := assertion.Subject.NameID; id != nil && id.Format == string(saml.PersistentNameIDFormat) {
		attributes[persistentID] = []string{id.Value}
	}
	attributes.addStatements(assertion.AuthnStatements)
	return p, attributes, false, nil
}

// User returns the account that a provider's verified attributes describe.
func (f *Federation) User(p *Provider, a Attributes) (user User, err error) {
	f.dropForeignAffiliations(p, a)
	for _, name := range scopedIdentifiers {
		for _, value := range a[name] {
			if !f.inScope(p, value) {
				return user, errScope(p, name, value)
			}
		}
	}
	subject := cmp.Or(strings.ToLower(a.first(scopedIdentifiers...)), a.first(persistentID))
	if subject == "" {
		return user, fault.Denied.New("your provider sent no permanent identifier: ask its help desk to release subject-id, pairwise-id or eduPersonPrincipalName (it sent: %s)", a.names())
	}
	user = User{
		ID: p.EntityID + " " + subject, Email: a.first("mail"), DisplayName: a.first("displayName", "cn"),
		Groups: slices.Concat(a["isMemberOf"], a["eduPersonEntitlement"], a["eduPersonScopedAffiliation"]),
	}
	if f.config.Groups != "" {
		user.Groups = a[cmp.Or(attributeNames[f.config.Groups], f.config.Groups)]
	}
	user.Name = usableName(user.ID, a.first("eduPersonPrincipalName"), a.first("subject-id"))
	if f.config.UserName != "" {
		if user.Name, err = a.expand(f.config.UserName); err != nil {
			return user, err
		}
	}
	user.Identifiers, user.LinkValues = p.identifiers(a, user.Name), f.linkValues(p, a)
	// In a federation, a provider has authority only over names in its own scopes (domains). A name with another
	// domain is refused, and a name without a domain is untrusted.
	if len(f.Providers) > 1 && !f.inScope(p, user.Name) {
		if strings.Contains(user.Name, "@") {
			return user, errScope(p, "user name", user.Name)
		}
		user.UntrustedName = true
	}
	return user, nil
}

// dropForeignAffiliations moves affiliations outside the provider's scopes to another attribute name, where only a
// trial login shows them. They do not fail the login, because universities send the affiliations of their
// departments, and the user cannot change that.
func (f *Federation) dropForeignAffiliations(p *Provider, a Attributes) {
	const name = "eduPersonScopedAffiliation"
	values := a[name]
	delete(a, name)
	for _, value := range values {
		under := name
		if !f.inScope(p, value) {
			under += " outside of the scopes (ignored)"
		}
		a[under] = append(a[under], value)
	}
}

func errScope(p *Provider, name, value string) error {
	_, domain, _ := strings.Cut(value, "@") // the refusal is stored, so it names nobody
	return fault.Denied.New("identity provider %s sent the %s with the domain %s, which is outside of its scopes (allowed domains)", p.EntityID, name, fault.Quote(domain))
}

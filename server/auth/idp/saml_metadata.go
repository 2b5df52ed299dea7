package idp

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"encoding/pem"
	"encoding/xml"
	"io"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/crewjam/saml"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	maxMetadataBytes = 256 << 20
	metadataTimeout  = 2 * time.Minute
)

// Federation holds the SAML providers of a metadata document. The document may describe just a single provider.
type Federation struct {
	config *pb.SourceConfig
	// Providers is ordered by name.
	Providers []*Provider
	// Expires is zero if the metadata does not say.
	Expires time.Time
	// aggregate means that the document lists several providers, which must not speak for each other's users.
	aggregate bool

	edition edition
	// unsaved is the verified text, until Save has written it.
	unsaved []byte
}

// Provider is a SAML identity provider.
type Provider struct {
	EntityID, Name string

	entity  *saml.EntityDescriptor
	login   string
	scopes  []saml.ShibbolethScope
	expires time.Time
	// searchText is the text that Search matches, in lower case and without accents.
	searchText string
}

// FetchFederation downloads the metadata, and verifies its signature if the source has a signing certificate. known
// is the previous copy, or nil. If the document has not changed, the providers of known are reused.
func FetchFederation(ctx context.Context, c *pb.SourceConfig, known *Federation, now time.Time) (*Federation, error) {
	var signers []*x509.Certificate
	for block, rest := pem.Decode([]byte(c.SignedBy)); block != nil; block, rest = pem.Decode(rest) {
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fault.Invalid.New("the --signed-by file must contain only PEM certificates")
		}
		signers = append(signers, certificate)
	}
	if c.SignedBy != "" && len(signers) == 0 {
		return nil, fault.Invalid.New("the --signed-by file contains no PEM certificate")
	}
	// Federations often publish signed metadata over plain HTTP, so such a URL is checked as if it used https.
	address := c.Url
	if rest, plain := strings.CutPrefix(address, "http://"); plain && len(signers) > 0 {
		address = "https://" + rest
	}
	if err := cmp.Or(checkHTTPS(address), checkNameTemplate(c.UserName)); err != nil {
		return nil, err
	}
	client, err := httpClient(c.Ca, maxMetadataBytes, len(signers) > 0)
	if err != nil {
		return nil, err
	}
	client.Timeout = metadataTimeout
	var previous Federation
	if known != nil {
		previous = *known
	}
	data, fetched, err := download(ctx, client, c, previous.edition)
	if err != nil {
		return nil, err
	}
	if data == nil { // the document has not changed
		previous.config, previous.edition = c, fetched
		return &previous, previous.CheckExpiry(now)
	}
	if len(signers) > 0 {
		if data, err = saml.VerifyMetadataSignature(data, signers); err != nil {
			return nil, fault.Conflict.New("the metadata at %s is not signed by the --signed-by certificate: %v", c.Url, err)
		}
	}
	f := &Federation{config: c, edition: fetched, unsaved: data}
	if err := f.parse(data); err != nil {
		return nil, fault.Conflict.New("%s is not SAML metadata: %.200s", c.Url, err.Error())
	}
	switch {
	case f.aggregate && len(signers) == 0:
		return nil, fault.Conflict.New("%s lists several providers: specify its signing certificate with --signed-by", c.Url)
	case len(f.Providers) == 0:
		return nil, fault.Conflict.New("%s lists no identity provider with an HTTP-Redirect endpoint, or none that matches --provider", c.Url)
	}
	return f, f.CheckExpiry(now)
}

// parse decodes one entity at a time, so that a malformed one does not lock out the whole federation.
func (f *Federation) parse(data []byte) error {
	var expiries []time.Time // of the enclosing EntitiesDescriptors
	providers := 0
	d := xml.NewDecoder(bytes.NewReader(data))
	for {
		token, err := d.Token()
		if err == io.EOF {
			break
		}
		if err != nil {
			return err
		}
		if end, ok := token.(xml.EndElement); ok && end.Name.Local == "EntitiesDescriptor" {
			expiries = expiries[:len(expiries)-1]
		}
		start, ok := token.(xml.StartElement)
		if !ok {
			continue
		}
		expires, err := validUntil(start, expiries)
		if len(expiries) == 0 {
			// The root element sets the expiry of the whole document. Only there is a malformed date an error.
			f.Expires = expires
			if err != nil {
				return err
			}
		}
		switch start.Name.Local {
		case "EntitiesDescriptor":
			expiries = append(expiries, expires)
		case "EntityDescriptor":
			element, err := readElement(d, start)
			if err != nil {
				return err
			}
			// An entity that cannot be decoded may be a provider, so it counts toward f.aggregate.
			entity := new(saml.EntityDescriptor)
			decodeErr := xml.NewTokenDecoder(&element).Decode(entity)
			if decodeErr != nil {
				providers++
			} else if len(entity.IDPSSODescriptors) > 0 {
				providers++
				f.add(entity, expires)
			}
		default:
			if err := d.Skip(); err != nil {
				return err
			}
		}
	}
	f.aggregate = providers > 1
	slices.SortStableFunc(f.Providers, func(a, b *Provider) int { return strings.Compare(strings.ToLower(a.Name), strings.ToLower(b.Name)) })
	return nil
}

// tokens holds one XML element. Each entity gets its own decoder, because a decoder cannot continue after an error.
type tokens []xml.Token

// Token implements xml.TokenReader.
func (t *tokens) Token() (token xml.Token, err error) {
	if len(*t) == 0 {
		return nil, io.EOF
	}
	token, *t = (*t)[0], (*t)[1:]
	return token, nil
}

// unusedElements play no part in a login. The library rejects a whole entity if one of them lacks its index.
var unusedElements = []string{"ArtifactResolutionService", "AssertionConsumerService", "AttributeConsumingService"}

// readElement returns the element that begins with start, without the unusedElements in it.
func readElement(d *xml.Decoder, start xml.StartElement) (tokens, error) {
	element := tokens{start.Copy()}
	for depth := 1; depth > 0; {
		token, err := d.Token()
		if err != nil {
			return nil, err
		}
		switch token := token.(type) {
		case xml.StartElement:
			if slices.Contains(unusedElements, token.Name.Local) {
				if err := d.Skip(); err != nil {
					return nil, err
				}
				continue
			}
			depth++
		case xml.EndElement:
			depth--
		}
		element = append(element, xml.CopyToken(token))
	}
	return element, nil
}

// validUntil returns the earlier of an element's expiry and its parent's; zero is never.
func validUntil(start xml.StartElement, enclosing []time.Time) (expires time.Time, err error) {
	if len(enclosing) > 0 {
		expires = enclosing[len(enclosing)-1]
	}
	for _, attribute := range start.Attr {
		if attribute.Name.Local != "validUntil" {
			continue
		}
		var own saml.RelaxedTime
		err = own.UnmarshalText([]byte(attribute.Value))
		if err != nil {
			continue
		}
		if expires.IsZero() || time.Time(own).Before(expires) {
			expires = time.Time(own)
		}
	}
	return expires, err
}

// add adds an entity to the providers if it has a usable login endpoint, and the source's configuration allows it.
func (f *Federation) add(entity *saml.EntityDescriptor, expires time.Time) {
	p := &Provider{EntityID: entity.EntityID, entity: entity, expires: expires}
	extensions := []*saml.Extensions{entity.Extensions}
	for _, role := range entity.IDPSSODescriptors {
		extensions = append(extensions, role.Extensions)
		for _, endpoint := range role.SingleSignOnServices {
			if endpoint.Binding == saml.HTTPRedirectBinding && checkHTTPS(endpoint.Location) == nil {
				p.login = cmp.Or(p.login, endpoint.Location)
			}
		}
	}
	for _, e := range extensions {
		if e != nil {
			p.scopes = append(p.scopes, e.ShibbolethScopes...)
			p.Name = cmp.Or(p.Name, displayName(e))
		}
	}
	if o := entity.Organization; o != nil && len(o.OrganizationDisplayNames) > 0 {
		p.Name = cmp.Or(p.Name, o.OrganizationDisplayNames[0].Value)
	}
	p.Name = cmp.Or(strings.TrimSpace(p.Name), p.EntityID)
	p.searchText = searchTextOf(p, extensions)
	if p.login != "" && (len(f.config.Providers) == 0 || slices.Contains(f.config.Providers, p.EntityID)) {
		f.Providers = append(f.Providers, p)
	}
}

// displayName returns the mdui:DisplayName, in English if there is one.
func displayName(e *saml.Extensions) (name string) {
	english := func(a xml.Attr) bool { return a.Name.Local == "lang" && a.Value == "en" }
	for _, info := range e.Other {
		for _, child := range info.Children {
			isDisplayName := info.XMLName.Local == "UIInfo" && child.XMLName.Local == "DisplayName"
			if isDisplayName && (name == "" || slices.ContainsFunc(child.Attrs, english)) {
				name = child.CharData
			}
		}
	}
	return name
}

// CheckExpiry returns an error if the metadata is no longer valid.
func (f *Federation) CheckExpiry(now time.Time) error { return f.checkExpiry(f.Expires, now) }

func (f *Federation) checkExpiry(expires, now time.Time) error {
	if !expires.IsZero() && !now.Before(expires) {
		return fault.Conflict.New("the metadata from %s expired at %s", f.config.Url, expires.UTC().Format(time.RFC3339))
	}
	return nil
}

// Provider returns the provider with the entity id.
func (f *Federation) Provider(entityID string, now time.Time) (*Provider, error) {
	i := slices.IndexFunc(f.Providers, func(p *Provider) bool { return p.EntityID == entityID })
	if i < 0 {
		return nil, fault.Unauthenticated.New("the issuer %s is not in the metadata of this SAML source", fault.Quote(entityID))
	}
	return f.Providers[i], f.checkExpiry(f.Providers[i].expires, now)
}

// inScope reports whether the domain of a value such as rosa@example.org is among the provider's scopes, the domains
// that it may speak for. A provider that is alone in its metadata and declares no scopes may assert any value.
func (f *Federation) inScope(p *Provider, value string) bool {
	if len(p.scopes) == 0 && !f.aggregate {
		return true
	}
	_, scope, _ := strings.Cut(value, "@")
	return scope != "" && slices.ContainsFunc(p.scopes, func(s saml.ShibbolethScope) bool {
		if s.Regexp {
			matches, _ := regexp.MatchString("^(?:"+strings.TrimSpace(s.Value)+")$", scope)
			return matches
		}
		return strings.EqualFold(strings.TrimSpace(s.Value), scope)
	})
}

// Probe checks that the provider's login page accepts connections. Only browsers have to reach it, so a
// firewall may make this fail although logins work.
func (p *Provider) Probe(ctx context.Context) error {
	u, _ := url.Parse(p.login) // add has checked it
	conn, err := (&net.Dialer{Timeout: Timeout / 2}).DialContext(ctx, "tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), u.Scheme)))
	if err != nil {
		return down(p.Name, err)
	}
	return conn.Close()
}

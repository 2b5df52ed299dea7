package oauthapi

import (
	"encoding/json"

	"github.com/go-jose/go-jose/v4"

	"acquired/fsm/core/command"
)

// hint holds the claims of an id_token_hint: an earlier ID token by which a client names the user it expects.
type hint struct {
	Issuer  string `json:"iss"`
	Client  string `json:"aud"`
	Subject string `json:"sub"`
	// unverified is set if the provider does not have the token's key, as after a rotation. Anybody could
	// have written such a hint.
	unverified bool
}

// verifyHint parses a hint, and reports whether it can be an ID token of this provider. Expired tokens are accepted.
// So are tokens with an unknown key, which are marked unverified.
func (p *Provider) verifyHint(v *command.ReadView, now int64, text string) (h hint, ok bool) {
	signed, err := jose.ParseSignedCompact(text, []jose.SignatureAlgorithm{jose.RS256})
	if err != nil || isGatewayToken(signed) {
		return h, false
	}
	keys, err := p.publicKeys(v, now)
	if err != nil {
		return h, false
	}
	payload, err := signed.Verify(keys)
	if id := signed.Signatures[0].Header.KeyID; id != "" && len(keys.Key(id)) == 0 {
		payload, err, h.unverified = signed.UnsafePayloadWithoutVerification(), nil, true
	}
	if err != nil || json.Unmarshal(payload, &h) != nil {
		return hint{}, false
	}
	return h, h.Issuer == p.issuer
}

// readHint notes which user the client expects, if it says so.
func (p *Provider) readHint(v *command.ReadView, now int64, a *authorization) error {
	text := a.query.Get("id_token_hint")
	if text == "" {
		return nil
	}
	h, ok := p.verifyHint(v, now, text)
	if !ok || h.Client != string(a.client.Workload.Path) {
		return refuse("invalid_request", "id_token_hint is not an ID token that was issued to this client")
	}
	if h.unverified {
		return refuse("login_required", "the key that signed id_token_hint is no longer in use: repeat the request without the hint")
	}
	a.hintedSubject = h.Subject
	return nil
}

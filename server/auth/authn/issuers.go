package authn

import (
	"bytes"
	"sync"

	"acquired/fsm/identity"
	"acquired/server/auth/token"
)

// parsedIssuers caches the parsed keys of external token issuers. It holds at most identity.MaxIssuers entries.
type parsedIssuers struct {
	mu     sync.Mutex
	byName map[string]parsedIssuer
}

type parsedIssuer struct {
	// stored and rootKey are the inputs from which the keys were parsed.
	stored  []byte
	rootKey string
	keys    token.Keys
}

// get returns the cached keys of the issuer, unless the issuer's stored keys have changed since they were parsed.
func (p *parsedIssuers) get(issuer identity.Issuer) (token.Keys, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	found, ok := p.byName[issuer.Name]
	return found.keys, ok && found.rootKey == issuer.RootKey && bytes.Equal(found.stored, issuer.Keys)
}

func (p *parsedIssuers) put(issuer identity.Issuer, keys token.Keys) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.byName == nil || len(p.byName) >= identity.MaxIssuers {
		p.byName = make(map[string]parsedIssuer)
	}
	p.byName[issuer.Name] = parsedIssuer{issuer.Keys, issuer.RootKey, keys}
}

package authn

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"acquired/fsm/identity"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/auth/idp"
	"acquired/server/auth/token"
)

// discoveredKeysMaxAge bounds how long a key that an issuer has withdrawn stays in use.
const discoveredKeysMaxAge = 10 * time.Minute

// discoveredIssuers holds the keys that this node has fetched from issuers.
type discoveredIssuers struct {
	mu     sync.Mutex
	byName map[string]discoveredIssuer
}

type discoveredIssuer struct {
	index uint64
	keys  *idp.Cache[token.Keys]
}

// DiscoverKeys fetches the keys of an issuer by OpenID discovery.
func DiscoverKeys(ctx context.Context, issuer, caPEM, algorithm string) (token.Keys, error) {
	provider, err := idp.DiscoverOpenID(ctx, &pb.SourceConfig{Url: issuer, Ca: caPEM})
	if err != nil {
		return token.Keys{}, err
	}
	set, err := provider.Keys(ctx)
	if err != nil {
		return token.Keys{}, err
	}
	return token.ParseKeys(token.Algorithm(algorithm), set)
}

// discoveredKeys returns the issuer's keys, and fetches them again if the token names an unknown key. Such fetches
// are rate limited, so it does not start one for a caller whose context has already ended.
func (a *Authenticator) discoveredKeys(ctx context.Context, issuer identity.Issuer, text string) (token.Keys, error) {
	cache := a.discoveredCache(issuer)
	keys, err := cache.Get(ctx)
	if err == nil && keys.Lack(text) && ctx.Err() == nil {
		keys, err = cache.Refresh(ctx)
	}
	if err != nil {
		return keys, fault.Unserved(fault.Definite, "this node cannot fetch the keys of the token's issuer")
	}
	return keys, nil
}

func (a *Authenticator) discoveredCache(issuer identity.Issuer) *idp.Cache[token.Keys] {
	d := &a.discovered
	d.mu.Lock()
	defer d.mu.Unlock()
	if found := d.byName[issuer.Name]; found.index == issuer.Index {
		return found.keys
	}
	if d.byName == nil || len(d.byName) > identity.MaxIssuers {
		d.byName = make(map[string]discoveredIssuer)
	}
	// A fetch uses nothing of the node and ends within seconds, so the node need not wait for it when it stops.
	cache := idp.NewCache(discoveredKeysMaxAge, func(fetch func()) { go fetch() }, func() (token.Keys, error) {
		keys, err := DiscoverKeys(context.Background(), issuer.Name, issuer.CA, issuer.Algorithm)
		if err != nil {
			a.log.Warn("the keys of an issuer were not updated", slog.String("issuer", issuer.Name), slog.Any("error", err))
		}
		return keys, err
	})
	d.byName[issuer.Name] = discoveredIssuer{issuer.Index, cache}
	return cache
}

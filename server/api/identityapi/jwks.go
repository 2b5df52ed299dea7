package identityapi

import (
	"crypto/ed25519"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	"acquired/server/auth/token"
)

// jwks returns the keys by which the credentials of the cluster are verified, as a
// JWK Set (RFC 7517).
func (a *API) jwks(w http.ResponseWriter, r *http.Request) {
	v := a.server.View(command.Caller{})
	defer v.Close()
	var keys []ed25519.PublicKey
	for _, k := range identity.Keys(v) {
		if !k.Revoked {
			keys = append(keys, k.Public)
		}
	}
	set, err := token.JWKS(keys)
	if err != nil {
		a.server.Log.LogAttrs(r.Context(), slog.LevelError, "key set", slog.Any("error", err))
		http.Error(w, "cannot load the signing keys", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/jwk-set+json")
	// A new key is published for at least this long before it signs, so a cached set never lacks a key in use.
	age := min(15*time.Minute, a.keyring.PublicationLead())
	w.Header().Set("Cache-Control", fmt.Sprintf("max-age=%d", int(age.Seconds())))
	w.Write(set)
}

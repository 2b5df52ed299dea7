package identity

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
)

// PutIDTokenKey stores a key for signing OpenID ID tokens. Each signing key has one such key, and an
// existing one is kept if it is still usable.
var PutIDTokenKey = command.Since(3, command.Essential(command.Routine(command.Define(&Commands, "oauth.put_id_token_key", command.Internal, putIDTokenKey))))

// SpendAssertion marks a client's signed assertion as used, and rejects a replay.
var SpendAssertion = command.Since(3, command.Essential(command.Routine(command.Define(&Commands, "oauth.spend_assertion", command.Internal, spendAssertion))))

// idTokenKey signs OpenID ID tokens, and is rotated and revoked together with a SigningKey. It is a separate
// key so that an ID token can never be used as a credential, and because many clients only accept RSA.
type idTokenKey struct {
	signingKey string
	// seed is the id of the cluster's secret Seed, with which the private key is encrypted (sealed).
	seed   uint64
	sealed []byte
}

func (k *idTokenKey) fields(f kv.Fields) kv.Fields {
	return f.Text(&k.signingKey).Uint(&k.seed).Bytes(&k.sealed)
}

var idTokenKeys = kv.NewTable(&Schema, "identity/id_token_key", (*idTokenKey).fields,
	func(k idTokenKey) kv.StringKey { return kv.StringKey(k.signingKey) }, kv.Resident)

// IDTokenKey returns the encrypted ID token key of a signing key. It returns false if there is none, or if
// it was not encrypted with the current seed.
func IDTokenKey(r kv.Reader, signingKey string) (sealed []byte, ok bool) {
	k, ok := idTokenKeys.Get(r, kv.StringKey(signingKey))
	seed, _ := CurrentSeed(r)
	return k.sealed, ok && k.seed == seed.ID
}

func putIDTokenKey(tx *command.Tx, req *statev1.PutIDTokenKeyRequest) (*statev1.OauthResponse, error) {
	for _, k := range slices.Collect(idTokenKeys.All(tx)) {
		if !isSigningKeyValid(tx, k.signingKey, tx.Time) {
			idTokenKeys.Delete(tx.Tx, kv.StringKey(k.signingKey))
		}
	}
	if _, exists := IDTokenKey(tx, req.SigningKey); !exists {
		idTokenKeys.Put(tx.Tx, idTokenKey{req.SigningKey, req.Seed, req.Sealed})
	}
	return &statev1.OauthResponse{}, nil
}

// spentAssertion records a used assertion, to prevent a replay before it expires.
type spentAssertion struct {
	expires int64
	digest  string
}

func (a *spentAssertion) fields(f kv.Fields) kv.Fields { return f.Int(&a.expires).Text(&a.digest) }

// AppendKey implements kv.Key.
func (a spentAssertion) AppendKey(b []byte) []byte {
	return kv.StringKey(a.digest).AppendKey(kv.AppendUint64Key(b, uint64(a.expires)))
}

var spentAssertions = kv.NewTable(&Schema, "identity/spent_assertion", (*spentAssertion).fields, func(a spentAssertion) spentAssertion { return a }, 0)

// assertionSlack is how long a record is kept after its assertion expires. The expiry is in wall-clock time,
// which can differ from log time.
const assertionSlack = 3600 * second

func spendAssertion(tx *command.Tx, req *statev1.SpendAssertionRequest) (*statev1.OauthResponse, error) {
	spent := spentAssertion{req.ExpiresUnixNanos, req.Digest}
	if _, ok := spentAssertions.Get(tx, spent); ok || spent.expires+assertionSlack <= tx.Time {
		return nil, fault.Exists.New("the client assertion has already been used, or has expired")
	}
	// Delete a few expired records on each call, so that they do not accumulate.
	var expired []spentAssertion
	for a := range spentAssertions.All(tx) {
		if a.expires+assertionSlack > tx.Time || len(expired) == 4 {
			break
		}
		expired = append(expired, a)
	}
	for _, a := range expired {
		spentAssertions.Delete(tx.Tx, a)
	}
	spentAssertions.Insert(tx.Tx, spent)
	return &statev1.OauthResponse{}, nil
}

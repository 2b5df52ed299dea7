package source

import (
	"slices"

	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/identity"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
)

// usedLogin records an accepted login through an OpenID or SAML provider, so that it cannot be replayed. The record
// is kept until the login would have expired.
type usedLogin struct {
	expires int64
	id      string
}

func (l *usedLogin) fields(f kv.Fields) kv.Fields { return f.Int(&l.expires).Text(&l.id) }

// AppendKey implements kv.Key.
func (l usedLogin) AppendKey(b []byte) []byte {
	return kv.StringKey(l.id).AppendKey(kv.AppendUint64Key(b, uint64(l.expires)))
}

var usedLogins = kv.NewTable(&Schema, "source/used_login", (*usedLogin).fields, func(l usedLogin) usedLogin { return l }, kv.Resident)

func acceptLogin(tx *command.Tx, req *statev1.AcceptSourceLoginRequest) (*statev1.SourceResponse, error) {
	s, err := findVersion(tx, req.Source, req.Version)
	if err != nil {
		return nil, err
	}
	login := usedLogin{req.ExpiresUnixNanos, req.Id}
	if _, used := usedLogins.Get(tx, login); used || login.expires <= tx.Time {
		return nil, fault.Denied.New("this login was already used or has expired: start again")
	}
	for _, expired := range slices.Collect(usedLogins.Between(tx, usedLogin{}, usedLogin{expires: tx.Time})) {
		usedLogins.Delete(tx.Tx, expired)
	}
	usedLogins.Put(tx.Tx, login)

	defer func(cluster command.Caller) { tx.Caller = cluster }(tx.Caller)
	if tx.Caller, err = s.Caller(tx); err != nil {
		return nil, err
	}
	o := s.reconcile(tx, req.User, req.Invitation)
	if err := o.LoginError(tx); err != nil {
		return nil, err
	}
	s.auditChanges(tx, o)
	for _, message := range o.Skipped {
		s.auditRefusal(tx, "update "+string(o.Principal), o.Principal, fault.Denied.New("%s", message))
	}
	note := command.NoteOn("source "+s.Name+": login of", string(o.Principal))
	note.Details = "from " + req.Address
	tx.Note(note)
	audit.End(tx, nil)
	return &statev1.SourceResponse{}, nil
}

// TryLogin returns why AcceptLogin would refuse an account, or nil. Call it on a trial transaction.
func TryLogin(tx *command.Tx, req *statev1.AcceptSourceLoginRequest) error {
	s, err := findVersion(tx, req.Source, req.Version)
	if err != nil {
		return err
	}
	if tx.Caller, err = s.Caller(tx); err != nil {
		return err
	}
	o := s.reconcile(tx, req.User, req.Invitation)
	return o.LoginError(tx)
}

// LoginError returns why the account cannot log in, or nil.
func (o *Outcome) LoginError(r kv.Reader) error {
	switch {
	case o.Refusal != nil:
		return fault.Denied.New("%v", o.Refusal) // without the paths in its details, which a stranger may not view
	case o.Principal == "":
		return fault.Denied.New("the account is locked")
	case identity.Disabled(r, o.Principal):
		return fault.Denied.New("%s is disabled", o.Principal)
	}
	return nil
}

func refuseLogin(tx *command.Tx, req *statev1.RefuseSourceLoginRequest) (*statev1.SourceResponse, error) {
	s, err := Find(tx, req.Source)
	if err != nil {
		return nil, err
	}
	updated := s.status(tx)
	// Drop the oldest failures, so that at most maxFailedLogins remain with the new one.
	recent := updated.failedLogins[max(0, len(updated.failedLogins)+1-maxFailedLogins):]
	updated.failedLogins = slices.Concat(recent, []FailedLogin{{tx.Time, req.Address, audit.Clip(req.Reason, audit.MaxDetails)}})
	statuses.Put(tx.Tx, updated)
	s.auditRefusal(tx, "failed login from "+req.Address, "", fault.Unauthenticated.New("%s", req.Reason))
	return &statev1.SourceResponse{}, nil
}

// SAMLKey is the cluster's key as a SAML service provider.
type SAMLKey struct {
	// Certificate is DER-encoded, and Sealed is the encrypted private key.
	Certificate, Sealed []byte
}

func (k *SAMLKey) fields(f kv.Fields) kv.Fields { return f.Bytes(&k.Certificate).Bytes(&k.Sealed) }

const theSAMLKey = kv.StringKey("key")

var samlKeys = kv.NewTable(&Schema, "source/saml_key", (*SAMLKey).fields, func(SAMLKey) kv.StringKey { return theSAMLKey }, kv.Resident)

// CurrentSAMLKey returns the key; ok is false until the first SAML source is added.
func CurrentSAMLKey(r kv.Reader) (k SAMLKey, ok bool) { return samlKeys.Get(r, theSAMLKey) }

func putSAMLKey(tx *command.Tx, req *statev1.PutSamlKeyRequest) (*statev1.SourceResponse, error) {
	samlKeys.Put(tx.Tx, SAMLKey{req.Certificate, req.SealedKey})
	return &statev1.SourceResponse{}, nil
}

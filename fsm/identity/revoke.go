package identity

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Revoke revokes one session of a principal, all its logins, or all tokens, certificates and access keys issued to it so far.
var Revoke = command.Audited(command.Essential(command.Define(&Commands, "identity.revoke", mayRevoke, revoke)), noteRevoke)

// A revocationRecord records when all credentials of a path were last invalidated. It is kept after the
// principal is removed, because certificates identify their holder only by path.
type revocationRecord struct {
	path path.Path
	// epoch counts the full revocations. The cluster's tokens carry it as part of their CredentialEpoch, and
	// are rejected once it has changed.
	epoch uint64
	// revokedAt is the log time of the last full revocation. Certificates and external tokens carry no
	// epoch, so they are rejected if they were issued at or before this time.
	revokedAt int64
	// vacatedAt is the log time at which a principal at this path was last renamed or removed. Unlike the
	// fields above, it does not follow a rename.
	vacatedAt int64
}

func (p *revocationRecord) fields(f kv.Fields) kv.Fields {
	f = f.Path(&p.path).Uint(&p.epoch).Int(&p.revokedAt)
	if f.End(p.vacatedAt == 0) {
		return f
	}
	return f.Int(&p.vacatedAt)
}

var revocationRecords = kv.NewHashed(&Schema, "identity/principal", (*revocationRecord).fields,
	func(p revocationRecord) path.Path { return p.path }, 0)

// A revokedSession is a session that was revoked individually.
type revokedSession struct {
	sessionKey
	// until is the log time by which the session's credentials have expired, so the record can be deleted.
	until int64
}

func (s *revokedSession) fields(f kv.Fields) kv.Fields {
	return f.Path(&s.path).Text(&s.id).Int(&s.until)
}

type sessionKey struct {
	path path.Path
	id   string
}

// AppendKey implements kv.Key.
func (k sessionKey) AppendKey(b []byte) []byte {
	return kv.StringKey(k.id).AppendKey(k.path.AppendKey(b))
}

var revokedSessions = kv.NewTable(&Schema, "identity/revoked_session", (*revokedSession).fields,
	func(s revokedSession) sessionKey { return s.sessionKey }, kv.Resident)

// Limits of sessions.
const (
	// SessionDigits is the length of a session id, in hexadecimal digits.
	SessionDigits = 32
	// MaxSessionNanos is the maximum lifetime of a session's credential: 12 hours.
	MaxSessionNanos = 12 * 60 * 60 * 1_000_000_000
	// MaxRevokedSessions is how many of a principal's sessions can be revoked individually within
	// MaxSessionNanos. Beyond that, they must all be revoked at once.
	MaxRevokedSessions = 1024
)

// mayRevoke requires the caller to be the principal, or to have Admin on it.
func mayRevoke(_ kv.Reader, req *pb.RevokeRequest) ([]command.Need, error) {
	p, err := ParsePrincipal(req.Principal)
	if err != nil {
		return nil, err
	}
	if req.Session != "" && !isSessionID(req.Session) {
		return nil, fault.Invalid.New("a session id must be %d hexadecimal digits", SessionDigits)
	}
	if req.Session != "" && req.LoginsOnly {
		return nil, fault.Invalid.New("revoke either one session or all logins, not both")
	}
	return []command.Need{{Operation: command.Admin, Path: p, OrSelf: true}}, nil
}

func isSessionID(id string) bool {
	for _, c := range []byte(id) {
		isHexDigit := c >= '0' && c <= '9' || c >= 'a' && c <= 'f'
		if !isHexDigit {
			return false
		}
	}
	return len(id) == SessionDigits
}

func revoke(tx *command.Tx, req *pb.RevokeRequest) (*pb.RevokeResponse, error) {
	p, err := ParsePrincipal(req.Principal)
	if err != nil {
		return nil, err
	}
	res := &pb.RevokeResponse{Index: tx.Index}
	if req.LoginsOnly {
		if !endLogins(tx, p) {
			return nil, fault.NotFound.New("%s is not a user or workload, so it has no logins", p)
		}
		denyApprovedLogins(tx, p)
		return res, nil
	}
	if req.Session == "" {
		// A user who logs out everywhere must not accidentally revoke the last operator's certificate.
		if p == tx.Caller.Principal && !tx.Caller.Operator {
			if err := keepOperator(tx, p); err != nil {
				return nil, err
			}
		}
		// Without a session id, revoke every credential that the principal has.
		record := recordOf(tx, p)
		record.path = p
		record.epoch++
		record.revokedAt = tx.Time
		revocationRecords.Put(tx.Tx, record)
		dropAccessKeys(tx, p, tx.Time)
		describeAs(tx, req, logOutWords)
		return res, nil
	}
	key := sessionKey{path: p, id: req.Session}
	if err := pruneRevokedSessions(tx, key); err != nil {
		return nil, err
	}
	revokedSessions.Put(tx.Tx, revokedSession{sessionKey: key, until: tx.Time + MaxSessionNanos})
	revokeGrant(tx, p, req.Session) // the session may be an OAuth grant
	return res, nil
}

// pruneRevokedSessions makes room for a new record by deleting its principal's expired ones. It fails if
// MaxRevokedSessions others remain.
func pruneRevokedSessions(tx *command.Tx, adding sessionKey) error {
	var expired []sessionKey
	remaining := 0
	for s := range revokedSessions.From(tx, sessionKey{path: adding.path}) {
		if s.path != adding.path {
			break
		}
		switch {
		case s.until <= tx.Time:
			expired = append(expired, s.sessionKey)
		case s.sessionKey != adding:
			remaining++
		}
	}
	for _, key := range expired {
		revokedSessions.Delete(tx.Tx, key)
	}
	if remaining >= MaxRevokedSessions {
		return fault.Exhausted.New("%[2]s has reached the limit of %[1]d individually revoked sessions: revoke all of its sessions instead", remaining, adding.path)
	}
	return nil
}

// RevokedAt returns the log time of a principal's last full revocation, or 0 if there was none.
func RevokedAt(r kv.Reader, p path.Path) int64 { return recordOf(r, p).revokedAt }

// recordOf returns the revocation record of a path, or the zero value if it has none.
func recordOf(r kv.Reader, p path.Path) revocationRecord {
	record, _ := revocationRecords.Get(r, p)
	return record
}

func isSessionRevoked(r kv.Reader, p path.Path, id string) bool {
	_, ok := revokedSessions.Get(r, sessionKey{p, id})
	return ok
}

package identity

import (
	"fmt"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
)

// The cluster has no key with which to sign a client certificate. It renews a certificate by recording a later
// expiry instead. The certificate keeps its name, role and time of issue, so a renewal gives no new access, and
// every revocation still applies to the certificate.

// RecordRenewal extends the validity of the caller's certificate.
var RecordRenewal = command.Since(4, command.Audited(
	command.Essential(command.Define(&Commands, "identity.record_renewal", command.Public[*statev1.RecordRenewalRequest], recordRenewal)),
	noteRenewal))

const (
	// RenewalNanos is how long a certificate is valid after a renewal.
	RenewalNanos = 365 * 24 * 3600 * second
	// renewalSlack allows for the difference between a node's clock and the log time.
	renewalSlack = 3600 * second
	// certificateBackdating is how far a certificate's stated time of issue lies before the real time of issue.
	certificateBackdating = 60 * second
	// maxSerial is the maximum length of a serial number, in hexadecimal digits. RFC 5280 allows 20 bytes.
	maxSerial = 40
	// maxPruned is how many of a principal's stored renewals each new renewal examines, to delete the expired ones.
	maxPruned = 64
)

// renewal is the later expiry of one certificate.
type renewal struct {
	// sessionKey holds the principal's path, and the certificate's serial number as its id.
	sessionKey
	// nodeID is the principal's node id. It is 0 for an operator, who need not be in the tree.
	nodeID          uint64
	issued, expires int64
}

func (n *renewal) fields(f kv.Fields) kv.Fields {
	return f.Path(&n.path).Text(&n.id).Uint(&n.nodeID).Int(&n.issued).Int(&n.expires)
}

var renewals = kv.NewTable(&Schema, "identity/renewal", (*renewal).fields,
	func(n renewal) sessionKey { return n.sessionKey }, kv.Resident)

// vacatedPath records when a principal at a path was last removed or renamed. Certificates name a path, so a
// certificate from before that time must not be renewed for a new principal with the same path.
type vacatedPath struct {
	path path.Path
	at   int64
}

func (v *vacatedPath) fields(f kv.Fields) kv.Fields { return f.Path(&v.path).Int(&v.at) }

var vacatedPaths = kv.NewTable(&Schema, "identity/vacated", (*vacatedPath).fields,
	func(v vacatedPath) path.Path { return v.path }, 0)

// noteVacated records that the principal at p is about to be removed or renamed, and revokes the certificates for
// that path.
func noteVacated(tx *command.Tx, p path.Path) {
	if tx.Format >= 4 && IsPrincipal(tree.Find(tx, p)) {
		vacatedPaths.Put(tx.Tx, vacatedPath{p, tx.Time})
		endCredentialsOfPath(tx, p, tx.Time)
	}
}

// isOfSamePrincipal reports whether the path still has the principal that the certificate was issued to.
func (n *renewal) isOfSamePrincipal(r kv.Reader) bool {
	if v, ok := vacatedPaths.Get(r, n.path); ok && n.issued+certificateBackdating <= v.at {
		return false
	}
	node := tree.Find(r, n.path)
	return n.nodeID == 0 || node != nil && node.NodeID == n.nodeID
}

// RenewedUntil returns the log time at which the renewal of a certificate expires or has expired. It
// returns 0 if there is none, or if its principal is gone.
func RenewedUntil(r kv.Reader, p path.Path, serial string) int64 {
	n, ok := renewals.Get(r, sessionKey{p, serial})
	if !ok || !n.isOfSamePrincipal(r) {
		return 0
	}
	return n.expires
}

// RenewalOrigin returns the origin of a caller whose certificate was renewed.
func RenewalOrigin(serial string) string { return fromRenewal + serial }

func recordRenewal(tx *command.Tx, req *statev1.RecordRenewalRequest) (*statev1.RecordRenewalResponse, error) {
	caller := &tx.Caller
	// Only the node that saw the certificate can put its serial number into the caller's session.
	if caller.Method != command.ByCertificate || req.Serial == "" || req.Serial != caller.Session {
		return nil, fault.Denied.New("a certificate can only be renewed by calling Identity.RenewCertificate with it")
	}
	if req.ExpiresUnixNanos > tx.Time+RenewalNanos+renewalSlack {
		return nil, fault.Invalid.New("a certificate can be renewed for at most 365 days")
	}
	next := renewal{sessionKey: sessionKey{caller.Principal, req.Serial}, issued: caller.Issued}
	if node := tree.Find(tx, caller.Principal); node != nil && !caller.Operator {
		next.nodeID = node.NodeID
	}
	if previous, ok := renewals.Get(tx, next.sessionKey); ok {
		next = previous
	}
	if !next.isOfSamePrincipal(tx) {
		return nil, fault.Denied.New("%s was removed or renamed after the certificate was issued: issue a new certificate", caller.Principal)
	}
	pruneRenewals(tx, caller.Principal)
	next.expires = max(next.expires, req.ExpiresUnixNanos)
	renewals.Put(tx.Tx, next)
	return &statev1.RecordRenewalResponse{}, nil
}

func pruneRenewals(tx *command.Tx, p path.Path) {
	var expired []sessionKey
	checked := 0
	for n := range renewals.From(tx, sessionKey{path: p}) {
		if checked++; n.path != p || checked > maxPruned {
			break
		}
		if n.expires <= tx.Time {
			expired = append(expired, n.sessionKey)
		}
	}
	for _, key := range expired {
		renewals.Delete(tx.Tx, key)
	}
}

func noteRenewal(req *statev1.RecordRenewalRequest) *command.Note {
	serial := req.Serial[:min(len(req.Serial), maxSerial)]
	return &command.Note{What: "renew a client certificate", Details: fmt.Sprintf("serial %q, until %s", serial, calendar.Format(req.ExpiresUnixNanos))}
}

// restoreRenewals merges the running cluster's records into a restored backup. Certificates that were renewed after
// the backup stay valid. Certificates whose principal was removed after the backup still cannot be renewed.
func restoreRenewals(tx *command.Tx, cluster kv.Reader) {
	for n := range renewals.All(cluster) {
		if saved, _ := renewals.Get(tx, n.sessionKey); n.expires > saved.expires {
			renewals.Put(tx.Tx, n)
		}
	}
	for v := range vacatedPaths.All(cluster) {
		if saved, _ := vacatedPaths.Get(tx, v.path); v.at > saved.at {
			vacatedPaths.Put(tx.Tx, v)
		}
	}
}

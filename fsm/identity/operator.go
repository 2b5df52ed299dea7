package identity

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// An operator is a superuser who is identified by a certificate. Those certificates are issued offline, so the
// cluster only learns of an operator when the operator runs a command. The cluster records these operators for one
// purpose: to refuse changes that would lock out the last operator.

// knownOperator records the issue time of the newest certificate with which an operator has made a change.
type knownOperator struct {
	path   path.Path
	issued int64
}

func (o *knownOperator) fields(f kv.Fields) kv.Fields { return f.Path(&o.path).Int(&o.issued) }

var operators = kv.NewHashed(&Schema, "identity/operator", (*knownOperator).fields,
	func(o knownOperator) path.Path { return o.path }, 0).Since(StandingFormat)

// NoteOperator remembers the caller of a successful command, if it is an operator.
func NoteOperator(tx *command.Tx) {
	if showsOperatorCertificate(&tx.Caller) {
		knownOperator{tx.Caller.Principal, tx.Caller.Issued}.remember(tx)
	}
}

// showsOperatorCertificate reports whether the caller presented an operator's certificate. It is false for an
// identity source, which only acts with an operator's permissions.
func showsOperatorCertificate(caller *command.Caller) bool {
	return caller.Operator && caller.Method == command.ByCertificate
}

func (o knownOperator) remember(tx *command.Tx) {
	if known := operators.Ref(tx, o.path); known == nil || known.issued < o.issued {
		operators.Put(tx.Tx, o)
	}
}

func (o knownOperator) isRevoked(r kv.Reader) bool {
	return checkIssueTime(r, &command.Caller{Principal: o.path, Method: command.ByCertificate, Issued: o.issued}) != nil
}

// remains reports whether the operator can still act, and has no end date. A certificate that is older than a year
// may have expired, so it only counts if the current call is made with it.
func (o knownOperator) remains(tx *command.Tx) bool {
	isCalling := showsOperatorCertificate(&tx.Caller) && tx.Caller.Principal == o.path
	if !isCalling && (o.issued+RenewalNanos <= tx.Time || o.isRevoked(tx)) {
		return false
	}
	return !Disabled(tx, o.path) && EndOf(tx, o.path) == 0
}

// isLastOperator reports whether p is an operator, and no other operator remains. Just after an upgrade, no
// operator has been recorded yet, so tree.FirstOperator is assumed to be one.
func isLastOperator(tx *command.Tx, p path.Path) bool {
	known, ok := operators.Get(tx, p)
	isAssumed := p == tree.FirstOperator && operators.Untyped().IsEmpty(tx)
	if !isAssumed && (!ok || known.isRevoked(tx)) {
		return false
	}
	caller := knownOperator{tx.Caller.Principal, tx.Caller.Issued}
	if showsOperatorCertificate(&tx.Caller) && caller.path != p && caller.remains(tx) {
		return false
	}
	for other := range operators.All(tx) {
		if other.path != p && other.remains(tx) {
			return false
		}
	}
	return true
}

// keepOperator returns an error if p is the calling operator or the last operator. Call it before a change that
// would invalidate the certificates of p as a side effect.
func keepOperator(tx *command.Tx, p path.Path) (err error) {
	if tx.Format < StandingFormat || p.Parent() != tree.Users {
		return nil
	}
	remedy := fault.Phrasef("make the change as another operator (create one with `acquired identity certificate --operator`)")
	kv.MeterOf(tx).Uncounted(func() { // unmetered, so that a change that fit format 5's work budget still fits
		switch {
		case showsOperatorCertificate(&tx.Caller) && tx.Caller.Principal == p:
			err = fault.Conflict.New("this would end your own access as the operator %s: %s", p, remedy).With("path", string(p))
		case isLastOperator(tx, p):
			err = fault.Conflict.New("this would lock out %s, the last operator: %s", p, remedy).With("path", string(p))
		}
	})
	return err
}

func restoreOperators(tx *command.Tx, cluster kv.Reader) {
	for o := range operators.All(cluster) {
		o.remember(tx)
	}
}

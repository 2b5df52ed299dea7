package authn

import (
	"context"
	"slices"
	"time"

	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/proto/fault"
	"acquired/server/transport/call"
)

const (
	// maxRetries limits concurrent second checks, because anyone can cause one with a bad credential.
	maxRetries = 64
	// retryTimeout limits a second check.
	retryTimeout = time.Second
)

// CheckWithRetry runs check on this node's state. If that returns fault.Unauthenticated and the node may
// be behind, it catches up and runs check again, because the credential may have just been issued.
//
// check also reports whether the credential may be newer than the state. If so, and the node cannot
// catch up, the error is fault.Unavailable, which makes the client try another node.
func (a *Authenticator) CheckWithRetry(ctx context.Context, check func(*command.ReadView) (newer bool, err error)) error {
	// A new leader may not have applied the credential that it issued as a follower.
	wasBehind := a.store.LacksAcknowledged()
	v := a.store.View(command.Caller{})
	newer, refusal := check(v)
	index := v.Index
	v.Close()
	if fault.KindOf(refusal) != fault.Unauthenticated || a.store.IsLeader() && !wasBehind {
		return refusal
	}
	if !a.store.HasState() {
		return fault.Unserved(fault.Definite, "%s", a.store.StaleReason())
	}
	if !newer {
		ctx = call.WithoutHold(ctx) // do not wait for a leader: without one, the refusal stands
	}
	err := a.store.Hold(ctx, func() (err error) {
		v, err = a.latestViewBounded(call.WithoutHold(ctx))
		return err
	})
	if err != nil {
		if newer {
			return call.UnservedBecause(err, fault.Definite, "cannot verify the caller: this node is at index %d, and may not have the caller's credential yet: %v", index, err)
		}
		return refusal
	}
	defer v.Close()
	if v.Index == index {
		return refusal
	}
	_, err = check(v)
	return err
}

// latestViewBounded returns the cluster's latest state, within maxRetries and retryTimeout, or
// fault.Unavailable. The caller must close the view.
func (a *Authenticator) latestViewBounded(ctx context.Context) (*command.ReadView, error) {
	select {
	case a.retries <- struct{}{}:
		defer func() { <-a.retries }()
	default:
		return nil, call.Busy("%d callers are already waiting for their credentials to be rechecked", cap(a.retries))
	}
	ctx, cancel := context.WithTimeout(ctx, retryTimeout)
	defer cancel()
	return a.store.LatestView(ctx, command.Caller{})
}

// NamesNewer reports whether the caller's credential refers to a principal, key or session that may have
// been created after this state. Expiry or revocation alone does not count, because a newer state would
// refuse the credential too.
func NamesNewer(v *command.ReadView, caller *command.Caller) bool {
	if caller.Expires != 0 && caller.Expires <= v.Time {
		return false
	}
	switch caller.Method {
	case command.ByCertificate, command.ByIssuer:
		_, exists := identity.SubjectOf(v, caller.Principal)
		return !exists && !caller.Operator && !revokedSince(v, caller)
	case command.ByOAuth:
		return !identity.IsGrant(v, caller.Session) || !knowsKey(v, caller.Key)
	case command.ByAccessKey:
		_, known := identity.AccessKeyNamed(v, caller.Key)
		return !known
	case command.BySSH, command.ByVouching, command.ByPassword, command.ByApproval, command.BySource:
		self := command.Actor{Principal: caller.Principal, NodeID: caller.NodeID, Epoch: caller.Epoch, Key: caller.Key}
		return isNewer(v, self) || slices.ContainsFunc(caller.Actors, func(a command.Actor) bool { return isNewer(v, a) })
	}
	return false
}

// revokedSince reports whether all of the principal's credentials were revoked after this one was issued. It checks
// the credential as if it were an operator's, because an operator's principal need not exist.
func revokedSince(v *command.ReadView, caller *command.Caller) bool {
	probe := command.Caller{Principal: caller.Principal, Operator: true, Method: command.ByCertificate, Issued: caller.Issued}
	return identity.CheckCredential(v, &probe, v.Time) != nil
}

// isNewer reports whether a principal named in a credential is ahead of the state: its signing key is unknown, it was
// created at a later index (which its id, NodeID, encodes), or it has a later revocation epoch.
func isNewer(v *command.ReadView, a command.Actor) bool {
	if a.Key != "" && !knowsKey(v, a.Key) {
		return true
	}
	local := identity.ActorsOf(v, &command.Caller{Principal: a.Principal, Operator: a.NodeID == 0})[0]
	return tree.IndexOfBirth(a.NodeID) > v.Index || a.NodeID == local.NodeID && a.Epoch > local.Epoch
}

// knowsKey reports whether the state has the signing key, even a revoked one.
func knowsKey(v *command.ReadView, id string) bool {
	if _, ok := identity.Key(v, id); ok {
		return true
	}
	return slices.ContainsFunc(identity.Keys(v), func(k identity.SigningKey) bool { return k.ID == id })
}

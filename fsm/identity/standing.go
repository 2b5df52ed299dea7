package identity

import (
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// StandingFormat is the first format in which certificates end with a rename or removal, and nothing is
// done in the name of a disabled person.
const StandingFormat = 6

// Standing returns nil when what the caller proved still counts in this state, at
// the log time. Otherwise it is a fault.Unauthenticated that does not say whether
// the principal exists.
//
// It is asked before every command and every query, in the state that they meet:
// whatever was revoked at an index is refused after it, on every node.
func Standing(r kv.Reader, caller *command.Caller, now int64) error {
	return StandingFor(r, caller, nil, now)
}

// StandingFor is Standing for a user of the service with that resource: it also accepts keys for that service.
func StandingFor(r kv.Reader, caller *command.Caller, resource *tree.Node, now int64) error {
	if caller.Principal == command.System {
		return nil
	}
	if caller.Expires != 0 && caller.Expires <= now {
		return ended("the credential has expired")
	}
	if len(caller.Actors) > MaxActors {
		return ended("%d principals vouched for one another, at most %d may", len(caller.Actors), MaxActors)
	}
	if err := proofStands(r, caller, resource, now); err != nil {
		return err
	}
	if Disabled(r, caller.Principal) {
		return ended("%s is disabled", caller.Principal)
	}
	for i := range caller.Actors {
		if err := actorStands(r, &caller.Actors[i], now); err != nil {
			return err
		}
		if Disabled(r, caller.Actors[i].Principal) {
			return ended("a principal that vouched for the credential is disabled")
		}
		if a := &caller.Actors[i]; isFormerOperator(r, tree.Ref{Path: a.Principal, Born: a.Born}, caller.Issued) {
			return ended("an operator that vouched for the credential was renamed or removed")
		}
	}
	return originStands(r, caller, now)
}

// MaxActors is how many principals may have vouched for one another.
const MaxActors = 4

func proofStands(r kv.Reader, caller *command.Caller, resource *tree.Node, now int64) error {
	switch caller.Method {
	case command.ByCertificate:
		if err := issuedSince(r, caller); err != nil || caller.Operator {
			return err
		}
		return principalStands(r, caller.Principal)
	case command.ByAccessKey:
		seed, _ := CurrentSeed(r)
		k, ok := accessKeys.Get(r, kv.StringKey(caller.Key))
		if !ok || k.Principal != caller.Principal || !k.stands(seed, now) {
			return ended("the access key has ended")
		}
		if err := k.CheckUse(r, resource); err != nil {
			return err
		}
		return principalStands(r, caller.Principal)
	case command.BySSH, command.ByVouching, command.ByPassword, command.ByApproval, command.BySource:
		switch {
		case caller.Method == command.ByPassword && !IsPrincipal(tree.Find(r, caller.Principal)):
			return ended("%s was renamed or removed: log in again", caller.Principal)
		case caller.Method == command.ByPassword && !loggedInSince(r, caller):
			return ended("the password was changed: log in again")
		case !keyStands(r, caller.Key, now):
			return ended("the key that signed the credential is not in use any more")
		case caller.Session == "":
			return ended("the credential names nobody")
		}
		return actorStands(r, &command.Actor{
			Principal: caller.Principal, Born: caller.Born, Epoch: caller.Epoch, Session: caller.Session,
		}, now)
	case command.ByOAuth:
		return grantStands(r, caller, now)
	case command.ByIssuer:
		if !issuerStands(r, caller) {
			return ended("the issuer of the token is not trusted, or not as it was when the token was checked")
		}
		if err := issuedSince(r, caller); err != nil {
			return err
		}
		return principalStands(r, caller.Principal)
	case command.ByName:
		if !demo(r) || Disabled(r, caller.Principal) || proves(r, caller.Principal, now) || !IsPrincipal(tree.Find(r, caller.Principal)) {
			return ended("a name alone proves nothing: show a credential")
		}
		return nil
	}
	return ended("the call proves nothing")
}

// issuedSince refuses what names a principal and no epoch of it, and was made
// before everything of the principal was revoked, or for an earlier holder of its path.
func issuedSince(r kv.Reader, caller *command.Caller) error {
	record := revocationsOf(r, caller.Principal)
	if record.revokedAt != 0 && caller.Issued <= record.revokedAt {
		return ended("everything that was issued to the principal until then was revoked")
	}
	if record.wasVacatedSince(issuedAt(caller)) {
		return ended("the principal of the credential is gone: it was renamed or removed after the credential was issued")
	}
	return nil
}

// actorStands says whether somebody is who it was when a credential was made.
func actorStands(r kv.Reader, a *command.Actor, now int64) error {
	n := tree.Find(r, a.Principal)
	switch {
	case a.Born != 0 && (!IsPrincipal(n) || n.Born != a.Born):
		return ended("the principal of the credential is gone")
	case a.Born == 0 && a.Session != "":
		return ended("the credential names nobody")
	case a.Key != "" && !keyStands(r, a.Key, now):
		return ended("the key that signed the credential is not in use any more")
	case CredentialEpoch(r, a.Principal, a.Born) != a.Epoch, a.Session != "" && revoked(r, a.Principal, a.Session):
		return ended("the credential was revoked")
	}
	return nil
}

func principalStands(r kv.Reader, p path.Path) error {
	if !IsPrincipal(tree.Find(r, p)) {
		return ended("the principal of the credential is gone")
	}
	return nil
}

func ended(format string, args ...any) error { return fault.Unauthenticated.New(format, args...) }

package identity

import (
	"strconv"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/personal"
	"acquired/fsm/tree"
)

// Personal exports and erases a person's logins and credentials. Most are deleted with the person's node.
//
// A record names its principal by node id (a field called nodeID or NodeID, compared with p.ID) or by path.
// Paths can be reused: p.HeldAlone reports whether a path has only ever belonged to this person. An Erase
// function may also be passed somebody else's record. It returns true to keep the record, with any edits
// that it made, and false to delete it.
var Personal = &personal.Hook{Begin: revokeErasedPaths, Rules: []personal.TableRule{
	personal.Named("roles", roles),
	personal.Named("account settings", disabled, unixNames),
	disablingRule,
	personal.Named(credentialsKind, keyPairs),
	personal.For(passwords, personal.Rule[Password]{Kind: credentialsKind, Export: exportPassword}),
	personal.For(accessKeys, personal.Rule[AccessKey]{
		Kind: credentialsKind, Erase: eraseKeyName,
		Owns: func(r kv.Reader, p *personal.Person, k *AccessKey) bool {
			return p.Held(k.Principal) && tree.RefTo(r, k.Principal).NodeID == p.ID
		},
	}),
	personal.For(renewals, personal.Rule[renewal]{
		Kind: credentialsKind,
		Erase: func(_ *command.Tx, p *personal.Person, n *renewal) (keep bool) {
			return n.nodeID != p.ID && !p.HeldAlone(n.path)
		},
	}),
	personal.For(operators, personal.Rule[knownOperator]{
		Kind:  credentialsKind,
		Erase: func(_ *command.Tx, p *personal.Person, o *knownOperator) (keep bool) { return !p.HeldAlone(o.path) },
	}),
	personal.For(revocationRecords, personal.Rule[revocationRecord]{Kind: revocationsKind, Erase: eraseRevocation, Merge: mergeRevocations}),
	personal.For(revokedSessions, personal.Rule[revokedSession]{
		Kind:  revocationsKind,
		Erase: func(_ *command.Tx, p *personal.Person, s *revokedSession) (keep bool) { return !p.HeldAlone(s.path) },
	}),
	personal.For(vacatedPaths, personal.Rule[vacatedPath]{
		Kind:  revocationsKind,
		Erase: func(_ *command.Tx, p *personal.Person, v *vacatedPath) (keep bool) { return !p.HeldAlone(v.path) },
	}),
	personal.For(lastLogins, personal.Rule[lastLogin]{
		Kind: loginsKind,
		Owns: func(_ kv.Reader, p *personal.Person, l *lastLogin) bool { return l.nodeID == p.ID },
		Export: func(_ kv.Reader, _ *personal.Person, l *lastLogin, out *personal.Record) {
			out.Time("last_login", l.at)
		},
	}),
	personal.For(loginFailures, personal.Rule[failures]{
		Kind: loginsKind, Owns: ownsFailures, Export: exportFailures,
		Erase: func(tx *command.Tx, p *personal.Person, c *failures) (keep bool) { return !ownsFailures(tx, p, c) },
	}),
	personal.For(askedLogins, personal.Rule[AskedLogin]{Kind: loginsKind, Export: exportAskedLogin, Erase: eraseAskedLogin}),
	personal.For(consents, personal.Rule[consentList]{
		Kind: applicationsKind, Export: exportConsents,
		Owns: func(_ kv.Reader, p *personal.Person, l *consentList) bool { return l.nodeID == p.ID },
	}),
	personal.For(grants, personal.Rule[Grant]{Kind: applicationsKind, Export: exportGrant, Erase: eraseGrant}),
	personal.For(plainNames, personal.Rule[plainName]{
		Kind: applicationsKind, Erase: erasePlainName,
		Owns: func(_ kv.Reader, p *personal.Person, n *plainName) bool { return n.nodeID == p.ID },
		Export: func(_ kv.Reader, _ *personal.Person, n *plainName, out *personal.Record) {
			out.Text("user_name", n.name)
		},
		Merge: func(_, _ *plainName) {}, // the name is reserved already
	}),
}}

const (
	credentialsKind  = "passwords and keys"
	revocationsKind  = "revocations"
	loginsKind       = "logins"
	applicationsKind = "logins to applications"
)

func exportPassword(_ kv.Reader, _ *personal.Person, password *Password, out *personal.Record) {
	out.Text("type", "password").Time("changed", password.Changed).Text("two_factor", strconv.FormatBool(password.Codes != ""))
	for _, device := range password.Devices {
		out.Text("device", device.Label).Time("device_since", device.Since)
	}
}

// eraseKeyName scrubs the person from the name of another principal's access key. The person's own keys are
// deleted with the person's node.
func eraseKeyName(_ *command.Tx, p *personal.Person, k *AccessKey) (keep bool) {
	k.name = p.Scrub(k.name, k.Created)
	return true
}

// eraseRevocation copies the revocation times of the person's path to an erasedPath record, so that revoked
// certificates stay revoked once the path is erased.
func eraseRevocation(tx *command.Tx, p *personal.Person, record *revocationRecord) (keep bool) {
	if p.HeldAlone(record.path) {
		// raise stores the two times, unless later ones are already stored.
		erasedPath{personal.Digest(string(record.path)), record.revokedAt, record.vacatedAt}.raise(tx)
	}
	return true
}

func mergeRevocations(into, from *revocationRecord) {
	into.epoch = max(into.epoch, from.epoch)
	into.revokedAt = max(into.revokedAt, from.revokedAt)
	into.vacatedAt = max(into.vacatedAt, from.vacatedAt)
}

// ownsFailures reports whether a counter of failed logins belongs to the person. The counter's key starts
// with a principal's path, which the person must have held at the time of the last failure.
func ownsFailures(_ kv.Reader, p *personal.Person, c *failures) bool {
	principal, _, _ := strings.Cut(c.key, " ")
	return p.HeldAt(path.Path(principal), c.last)
}

func exportFailures(_ kv.Reader, _ *personal.Person, c *failures, out *personal.Record) {
	out.Number("failures", uint64(c.count)).Time("last_failure", c.last)
}

func exportAskedLogin(_ kv.Reader, _ *personal.Person, a *AskedLogin, out *personal.Record) {
	out.Time("time", a.Asked).Text("device", a.Label).Text("address", a.Source).Text("application", a.Client)
}

func eraseAskedLogin(_ *command.Tx, p *personal.Person, a *AskedLogin) (keep bool) {
	return a.NodeID != p.ID
}

func exportConsents(r kv.Reader, _ *personal.Person, list *consentList, out *personal.Record) {
	for _, entry := range list.all {
		application, _ := clients.Get(r, kv.Uint64Key(entry.clientNodeID))
		out.Path("application", application.Workload.Current(r)).Text("scope", entry.scopes...).Time("last_login", entry.lastLogin)
	}
}

func exportGrant(r kv.Reader, _ *personal.Person, g *Grant, out *personal.Record) {
	application, _ := clients.Get(r, kv.Uint64Key(g.clientNodeID))
	out.Path("application", application.Workload.Current(r)).Text("user_name", g.UserName).Text("scope", g.Scopes...)
	out.Time("started", g.Started).Time("expires", g.Expires)
}

func eraseGrant(_ *command.Tx, p *personal.Person, g *Grant) (keep bool) {
	if g.Principal.NodeID == p.ID {
		g.UserName = p.Alias
	}
	return true
}

// erasePlainName replaces the person's OpenID user name with its digest. The name must stay reserved, or a
// new user with the same name would get the person's files in applications.
func erasePlainName(_ *command.Tx, p *personal.Person, n *plainName) (keep bool) {
	if n.nodeID == p.ID {
		*n = plainName{name: personal.Digest(n.name)}
	}
	return true
}

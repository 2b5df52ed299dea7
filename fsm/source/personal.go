package source

import (
	"cmp"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
)

// Personal exports a person's accounts at identity sources, and keeps a sync from undoing an erasure.
var Personal = &personal.Hook{Identify: addAccountNames, Begin: rememberErasedEntries, Rules: []personal.TableRule{
	personal.For(links, personal.Rule[link]{Kind: "accounts at identity sources", Export: exportLink}),
	personal.For(lastLogins, personal.Rule[lastLogin]{Kind: "logins", Export: exportLastLogin}),
	personal.For(statuses, personal.Rule[status]{Kind: "identity sources", Erase: eraseStatus}),
	personal.Named("identity sources", sources),
}}

// minIdentifier is the minimum length of an account identifier that is erased from free text. A shorter identifier,
// such as a row number, could match unrelated text.
const minIdentifier = 8

func addAccountNames(r kv.Reader, p *personal.Person) {
	for l := range byPrincipal.Scan(r, kv.Uint64Key(p.ID), nil, false) {
		p.AddLogin(l.known.name)
		for _, id := range slices.Concat(l.identifiers(), l.known.earlier, l.known.values) {
			if subject := cmp.Or(subjectOf(id), id); len(subject) >= minIdentifier {
				p.AddLogin(subject)
			}
		}
		for _, text := range l.texts {
			p.AddAnnotation(text.tag, text.text)
		}
	}
}

// erasedEntries has the digests of the ids of directory entries whose users were erased.
var erasedEntries = kv.NewTable(&Schema, "source/erased", func(digest *string, f kv.Fields) kv.Fields { return f.Text(digest) },
	func(digest string) kv.StringKey { return kv.StringKey(digest) }, kv.Resident)

var _ = facts.Ignore(facts.InLine, erasedEntries)

func (k linkKey) digest() string { return personal.Digest(string(k.AppendKey(nil))) }

// rememberErasedEntries records the LDAP entries of an erased person, so that the next sync does not create the
// user again. OpenID and SAML accounts need no record, because they create a user only at a login.
func rememberErasedEntries(tx *command.Tx, p *personal.Person) {
	for l := range byPrincipal.Scan(tx, kv.Uint64Key(p.ID), nil, false) {
		if l.kind == LDAP && l.hasAccount() {
			erasedEntries.Put(tx.Tx, l.digest())
		}
	}
}

// wasErased reports whether the account's user was erased. Only an administrator can create a user for it again.
func (s *Source) wasErased(r kv.Reader, id string) bool {
	return !erasedEntries.Untyped().IsEmpty(r) && erasedEntries.Ref(r, kv.StringKey(s.key(id).digest())) != nil
}

func restoreErasedEntries(tx *command.Tx, r *command.Restore) {
	for digest := range erasedEntries.All(r.Cluster) {
		erasedEntries.Put(tx.Tx, digest)
	}
}

func exportLink(_ kv.Reader, _ *personal.Person, l *link, out *personal.Record) {
	out.Text("source", l.source).Text("account", l.identifiers()...).Text("name", l.known.name)
	out.Text("link_attribute", l.known.values...).Time("last_login", l.known.loggedIn)
	for _, text := range l.texts {
		out.Text(text.tag, text.text)
	}
	for _, grant := range l.grants {
		out.Path("granted", grant.Path)
	}
}

func exportLastLogin(_ kv.Reader, _ *personal.Person, l *lastLogin, out *personal.Record) {
	out.Time("last_login_at_provider", l.at)
}

// eraseStatus drops the problems that name the person. The next sync lists those that persist.
func eraseStatus(_ *command.Tx, p *personal.Person, s *status) (keep bool) {
	s.problems = slices.DeleteFunc(s.problems, func(one problem) bool {
		return p.IsNamedIn(one.subject+" "+one.message) || p.HasLogin(one.subject) && !p.Shares(one.subject)
	})
	s.failedLogins = slices.DeleteFunc(s.failedLogins, func(l FailedLogin) bool { return p.IsNamedIn(l.Reason) })
	if p.IsNamedIn(s.syncError) {
		s.syncError = p.ScrubOwn(s.syncError)
	}
	return true
}

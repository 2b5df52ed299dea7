package source

import (
	"cmp"
	"slices"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
)

// This file matches an account at an identity source to a principal, and stores the match as a link. A provider is
// an OpenID or SAML source. A realm is the set of sources that share their principals, and "the directory" is the
// realm's LDAP source. An identifier is reassignable if the provider may later give it to another person, as
// happens with user names. The link attribute is a value that the sources share, such as an employee number. NodeID
// is the unique id of a node.

// identify finds the account's principal, and sets r.Principal and r.link. If the account is refused, it sets
// r.Refusal instead. It returns the stored link, and whether there is one.
func (r *reconciler) identify() (stored link, linked bool) {
	if r.tx.Format < 4 {
		return r.identifyFormat3()
	}
	m := &matcher{reconciler: r}
	if r.Refusal = m.run(); r.Refusal != nil || r.link.principal.NodeID == 0 {
		return link{}, false
	}
	r.Principal = r.link.principal.Current(r.tx)
	m.save()
	return r.link, true
}

// A matcher finds the principal of an account. In this order, that is the principal:
//
//  1. that is linked to one of its identifiers, unless the identifier was reassigned;
//  2. that has the same value of the link attribute at another source;
//  3. that has its name, if an admin has agreed, or if it is not in use and the name is confirmed;
//  4. that it creates, if no principal has its name in any spelling.
type matcher struct {
	*reconciler
	realm Realm
	// ids are the identifiers of the account.
	ids []*statev1.SourceIdentifier
	// entry is the link of the directory entry that a login through a provider names, or nil.
	entry *link
	// entryRefusal is set if the directory has such an entry, but the entry can have no principal.
	entryRefusal error
	// before is r.link as it is stored.
	before link
}

func (m *matcher) run() error {
	if err := m.readIdentifiers(); err != nil {
		return err
	}
	known, by, found := m.findByIdentifier()
	if m.source.Kind == LDAP && (found || m.user.Gone) {
		m.link, m.before = known, known
		return nil
	}
	m.realm = m.source.Realm(m.tx)
	if m.source.Kind == LDAP {
		// This LDAP entry has no link yet.
		err := m.attachNew()
		if m.user.Locked { // a locked account needs no principal, so a failed match is not an error
			return nil
		}
		return err
	}
	m.findEntry()
	if found {
		if reassigned, err := m.checkKnown(known, by); !reassigned {
			m.link, m.before = known, known
			return err
		}
	}
	return m.attachNew()
}

func (m *matcher) readIdentifiers() error {
	sent := m.user.Identifiers
	if len(sent) == 0 {
		sent = []*statev1.SourceIdentifier{{Id: m.user.Id}}
	}
	if len(sent) > maxIdentifiers || len(m.user.LinkValues) > MaxLinkValues {
		return fault.Invalid.New("the account has too many identifiers (the limit is %d) or too many values of the link attribute (the limit is %d)", maxIdentifiers, MaxLinkValues)
	}
	for _, one := range sent {
		if err := checkID(one.Id); err != nil {
			return err
		}
		// Many providers use the user name as the subject, which is then reassigned along with the name. The
		// comparison ignores domains, because treating such a subject as permanent would let its next owner log in
		// as the previous one.
		isName := m.source.Kind != LDAP && sameWord(subjectOf(one.Id), m.user.Name)
		m.ids = append(m.ids, &statev1.SourceIdentifier{Id: one.Id, Reassignable: one.Reassignable || isName && len(m.user.Identifiers) == 0})
	}
	return nil
}

func (m *matcher) sentPermanentID() bool {
	return slices.ContainsFunc(m.ids, func(one *statev1.SourceIdentifier) bool { return !one.Reassignable })
}

// findByIdentifier returns the link that has one of the account's identifiers, and that identifier. It tries
// permanent identifiers before reassignable ones.
func (m *matcher) findByIdentifier() (l link, by *statev1.SourceIdentifier, found bool) {
	for _, reassignable := range []bool{false, true} {
		for _, one := range m.ids {
			if one.Reassignable != reassignable {
				continue
			}
			l, found = findLink(m.tx, m.source.key(one.Id))
			// A match on a reassignable identifier does not count if both the login and the link have permanent
			// identifiers. Those did not match, so these are different accounts.
			if found && !(reassignable && m.sentPermanentID() && l.hasPermanentID(one.Id)) {
				return l, one, true
			}
		}
	}
	return link{}, nil, false
}

// findEntry sets m.entry to the link of the LDAP entry that matches the login. It prefers the result of the
// server's live lookup, because a name may have been reassigned since the last sync. If the server could not ask
// the directory, it falls back on the data of the last sync.
func (m *matcher) findEntry() {
	directory, entry := m.realm.Directory, m.user.Entry
	if directory == nil || !m.user.DirectoryAsked {
		m.entry = m.entryAtLastSync()
		return
	}
	if entry == nil || checkID(entry.Id) != nil {
		return
	}
	if l, ok := links.Get(m.tx, directory.key(entry.Id)); ok {
		m.entry = &l
	} else {
		m.entryRefusal = fault.Denied.New("the directory's entry %s has no principal yet", entry.Name)
	}
}

// entryAtLastSync returns the stored LDAP link that matches the login, or nil unless exactly one matches.
func (m *matcher) entryAtLastSync() *link {
	lookup := m.source.LookupOf(m.user)
	var found []link
	for _, key := range lookup.Keys {
		for l := range byWord.Scan(m.tx, wordKey(m.source.into.NodeID, key), nil, false) {
			texts := l.known.values
			if lookup.ByName {
				texts = []string{l.known.name}
			}
			matches := slices.ContainsFunc(texts, func(text string) bool { return m.realm.same(text, key) })
			if l.kind == LDAP && matches && !slices.ContainsFunc(found, func(other link) bool { return other.linkKey == l.linkKey }) {
				found = append(found, l)
			}
		}
	}
	if len(found) != 1 {
		return nil
	}
	return &found[0]
}

// inDirectory reports whether the realm's directory has or had an entry for the principal.
func (m *matcher) inDirectory(n *tree.Node) bool {
	if m.realm.Directory == nil {
		return false
	}
	l, ok := m.realm.Directory.linkOf(m.tx, n)
	return ok && l.hasAccount()
}

// checkKnown checks a login with a known identifier against the directory. It reports whether the
// identifier now belongs to somebody else.
func (m *matcher) checkKnown(known link, by *statev1.SourceIdentifier) (reassigned bool, err error) {
	n := known.principal.Find(m.tx)
	if n == nil || m.entry != nil && m.entry.principal.NodeID == n.NodeID {
		return false, nil
	}
	// A link that an admin made is trusted over the directory until the principal is renamed. That does not apply
	// if the identifier is just the principal's name, or is still waiting for an admin's review.
	canCheck := len(m.source.LookupOf(m.user).Keys) > 0
	confirmsName := canCheck && m.realm.same(subjectOf(by.Id), n.Path.Base())
	if known.known.origin == linkedByAdmin && known.known.name == n.Path.Base() && !confirmsName && !slices.Contains(known.unconfirmed(), by.Id) {
		return false, nil
	}
	otherEntry := m.entry != nil || m.entryRefusal != nil
	inDirectory := m.inDirectory(n)
	// The principal is an LDAP user, but the login does not match that user's entry, and its identifier is
	// reassignable. If the login matches another entry, the identifier has a new owner. Otherwise it is refused.
	if inDirectory && (by.Reassignable || slices.Contains(known.known.reassignable, by.Id)) {
		if otherEntry {
			return true, nil
		}
		return false, m.mismatch("the login matches nobody in the directory now, so its identifier may have been reassigned")
	}
	// The remaining cases apply if the link attribute points to another LDAP entry. A guest moves to that entry's
	// principal. For any other user, an admin must resolve the conflict.
	if m.source.linkRules.attribute != "" && m.entry != nil && m.source.isGuest(m.tx, n.Path) {
		err := m.retireGuest(known, n.Path)
		return err == nil, err
	}
	if m.source.linkRules.attribute != "" && m.entry != nil && m.realm.Directory != nil && !inDirectory {
		return false, m.duplicate(n)
	}
	if m.source.linkRules.attribute != "" && (m.entry != nil || otherEntry && inDirectory) {
		return false, m.mismatch("it is linked to one user, but its " + m.source.linkRules.attribute + " is that of another user of the directory")
	}
	return false, nil
}

// attachNew finds or creates the principal of an account that has none.
func (m *matcher) attachNew() error {
	s := m.source
	if m.entryRefusal != nil {
		if err := m.admitEntry(); err != nil {
			return err
		}
	}
	if s.Kind != LDAP && s.linkRules.attribute != "" && len(m.user.LinkValues) == 0 {
		return m.mismatch("your provider did not send a usable " + s.linkRules.attribute + ", which identifies you here")
	}
	n, err := m.findByAttribute()
	switch {
	case err != nil:
		return err
	case n != nil:
		return m.join(n, linkedByAttribute)
	case s.Kind == OpenID && m.user.Name == "":
		return fault.Denied.New("your provider has not verified your e-mail address, which your user name is made from")
	}
	if n, err = m.findByName(); err != nil {
		return err
	}
	if n == nil {
		return m.create()
	}
	how, err := m.checkClaim(n)
	if err != nil {
		return err
	}
	return m.join(n, how)
}

// admitEntry gives a directory entry its principal before the next sync would, so that it does not
// matter which source a new user comes through first.
func (m *matcher) admitEntry() (err error) {
	directory := m.realm.Directory
	defer func(provider command.Caller) { m.tx.Caller = provider }(m.tx.Caller)
	if m.tx.Caller, err = directory.Caller(m.tx); err != nil {
		return err
	}
	o := directory.Reconcile(m.tx, m.user.Entry)
	if err := o.LoginError(m.tx); err != nil {
		return err
	}
	m.did("source "+directory.Name+": "+strings.Join(o.Actions, ", "), nil)
	l, _ := links.Get(m.tx, directory.key(m.user.Entry.Id))
	m.entry, m.entryRefusal = &l, nil
	return nil
}

// join makes r.link the source's link to an existing principal.
func (m *matcher) join(n *tree.Node, how origin) error {
	if m.source.hasGuest(m.tx, n) {
		defer actForGuest(m.tx)()
	}
	if err := acl.Allow(m.tx, &m.tx.Caller, m.tx.Time, []command.Need{{Operation: command.Admin, Path: n.Path}}); err != nil {
		return err
	}
	m.link, _ = m.source.linkOf(m.tx, n)
	m.before = m.link
	m.link.principal, m.link.known.name = tree.RefTo(m.tx, n.Path), n.Path.Base()
	m.link.setOrigin(how)
	m.Updated = m.did("link by "+originNames[how], nil)
	return nil
}

// mismatch returns the error for an account that cannot be linked. The message includes the account's id, which an
// admin needs to link the account by hand.
func (m *matcher) mismatch(reason string) error {
	return fault.Denied.New("%s cannot be linked: %s. Ask %s to link the account %s",
		cmp.Or(m.user.Name, "your account"), reason, m.contact("an admin"), m.user.Id)
}

// duplicate returns the error for a person who has two principals: one from the provider, and one from the LDAP
// entry. That happens if a sync runs before the first login that supplies the link attribute.
func (m *matcher) duplicate(own *tree.Node) error {
	second := m.entry.principal.Current(m.tx)
	return fault.Denied.New("your account is linked to %s, but its %s is that of %s, another user of the directory. "+
		"If both are you, ask %s to remove %s and run: acquired identity source link %s %s %s",
		own.Path, m.source.linkRules.attribute, second, m.contact("an admin"), second, m.realm.Directory.Name, own.Path, m.entry.id)
}

// save updates the link with the identifiers, name and attribute values that the source has just reported. It
// writes the link only if it has changed.
func (m *matcher) save() {
	l, s := &m.link, m.source
	l.directory, l.kind, l.source = s.into.NodeID, s.Kind, s.Name
	switch {
	case m.user.Gone:
		l.known.values = nil
	case s.Kind == LDAP:
		l.id, l.known.name, l.known.values = m.user.Id, "", m.linkValues()
		if len(m.user.Name) <= MaxLinkValue && checkID(m.user.Name) == nil {
			l.known.name = m.user.Name
		}
		if m.user.LoggedIn && l.known.loggedIn == 0 {
			l.known.loggedIn, m.FirstLogin = max(m.tx.Time, 1), true
		}
	default:
		m.takeIdentifiers()
		l.known.values, l.known.loggedIn = m.linkValues(), max(m.tx.Time, 1)
		if l.known.origin != linkedByAdmin {
			l.known.name = m.Principal.Base()
		}
	}
	if l.linkKey != m.before.linkKey || l.source != m.before.source || !l.known.equal(&m.before.known) {
		l.replace(m.tx, m.before.linkKey)
	}
}

// linkValues returns the account's valid values of the link attribute. An LDAP source without a link attribute uses
// the user name.
func (m *matcher) linkValues() []string {
	values := m.user.LinkValues
	if m.source.linkRules.attribute == "" {
		if m.source.Kind != LDAP {
			return nil
		}
		values = []string{m.user.Name}
	}
	return slices.DeleteFunc(slices.Clone(values), func(value string) bool { return len(value) > MaxLinkValue || checkID(value) != nil })
}

// takeIdentifiers gives the link the identifiers of the login. It forgets the reassignable ones that the
// provider has replaced, and the oldest if there are too many.
func (m *matcher) takeIdentifiers() {
	l := &m.link
	var ids, reassignable []string
	for _, one := range m.ids {
		// If another link has this identifier, take it over only if either side regards it as reassignable.
		if other, ok := findLink(m.tx, m.source.key(one.Id)); ok && other.linkKey != m.before.linkKey {
			if !one.Reassignable && !slices.Contains(other.known.reassignable, one.Id) {
				continue
			}
			other.dropIdentifier(m.tx, one.Id)
			m.did("take the reassigned identifier "+one.Id+" from "+string(other.principal.Current(m.tx)), nil)
		}
		if slices.Contains(ids, one.Id) {
			continue
		}
		ids = append(ids, one.Id)
		if one.Reassignable {
			reassignable = append(reassignable, one.Id)
		}
	}
	l.inheritUnconfirmed(ids)
	// Keep the link's earlier identifiers, except reassignable ones for which the same issuer has sent a
	// replacement.
	renamed := len(reassignable) > 0
	for _, id := range m.before.identifiers() {
		replaced := renamed && issuerOf(id) == issuerOf(m.user.Id) && slices.Contains(l.known.reassignable, id)
		if !replaced && !slices.Contains(ids, id) && len(ids) < maxIdentifiers {
			ids = append(ids, id)
		}
	}
	l.known.reassignable = slices.Compact(slices.Sorted(slices.Values(slices.Concat(reassignable, l.known.reassignable))))
	l.setIdentifiers(ids)
}

// isPrincipalOf reports whether the node is a principal directly in the source's directory.
func (m *matcher) isPrincipalOf(n *tree.Node) bool {
	return identity.IsPrincipal(n) && n.Path.Parent() == m.source.into.Current(m.tx)
}

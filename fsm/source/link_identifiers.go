package source

import (
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// A link ties a principal to an account at an identity source. This file has the data by which a link recognizes
// its account: one or more identifiers, the user name, and the values of the link attribute, which is an attribute
// that several sources share, such as an employee number.

const (
	// maxIdentifiers bounds the identifiers of a link.
	maxIdentifiers = 16
	// MaxLinkValues bounds the values of an account's link attribute, and MaxLinkValue the bytes of each.
	MaxLinkValues = 32
	MaxLinkValue  = 256
)

// origin says how a link was made.
type origin uint8

const (
	// linkedBeforeFormat4 links may have been made by name.
	linkedBeforeFormat4 origin = iota
	linkedByCreation
	linkedByAttribute
	linkedByAdmin
	linkedByName
)

var originNames = [...]string{"unknown", "creation", "attribute", "admin", "name"}

// recognition is what a link knows of its account, beyond the id in its key. It is empty below format 4.
type recognition struct {
	// origin says how the latest account was linked.
	origin origin
	// earlier lists older identifiers that may have been linked by name alone, and that no admin has confirmed yet.
	// earlierOrigin says how they were linked.
	earlier       []string
	earlierOrigin origin
	// aliases are the account's other identifiers.
	aliases []string
	// reassignable lists those of the id and the aliases that the provider may give to somebody else.
	reassignable []string
	// name is the principal's name as the source last saw it. If an admin linked the principal to an OpenID or SAML
	// account, it is the principal's name at that time.
	name string
	// values are those of the source's link attribute.
	values []string
	// loggedIn is the log time of the last login for an OpenID or SAML source, and of the first login for LDAP.
	loggedIn int64
}

func (c *recognition) fields(f kv.Fields) kv.Fields {
	f = f.Uint8((*uint8)(&c.origin)).Texts(&c.aliases, maxIdentifiers).Texts(&c.reassignable, maxIdentifiers)
	return f.Text(&c.name).Texts(&c.values, MaxLinkValues).Int(&c.loggedIn)
}

func (c *recognition) earlierFields(f kv.Fields) kv.Fields {
	return f.Texts(&c.earlier, maxIdentifiers).Uint8((*uint8)(&c.earlierOrigin))
}

func (c *recognition) equal(other *recognition) bool {
	return c.origin == other.origin && c.name == other.name && c.loggedIn == other.loggedIn &&
		c.earlierOrigin == other.earlierOrigin && slices.Equal(c.earlier, other.earlier) &&
		slices.Equal(c.aliases, other.aliases) && slices.Equal(c.reassignable, other.reassignable) && slices.Equal(c.values, other.values)
}

func (c *recognition) isZero() bool { return c.equal(&recognition{}) }

var (
	byAlias = kv.NewIndex(&Schema, links, "source/link_by_alias", func(l link, add func(linkKey)) {
		for _, alias := range l.known.aliases {
			add(linkKey{l.directory, l.kind, alias})
		}
	})
	// byWord finds links by their name and their values, without case and domain.
	byWord = kv.NewIndex(&Schema, links, "source/link_by_word", func(l link, add func(linkKey)) {
		var words []string
		for _, text := range slices.Concat([]string{l.known.name}, l.known.values) {
			if key := wordKey(l.directory, text); key.id != "" && !slices.Contains(words, key.id) {
				words = append(words, key.id)
				add(key)
			}
		}
	})
)

func wordKey(directory uint64, text string) linkKey {
	word, _ := splitDomain(text)
	return linkKey{directory: directory, id: word}
}

// vacantPrefix begins the id of a link that has lost all its identifiers. Unlike a link that an admin has released,
// it cannot be taken by the next account with the principal's name.
const vacantPrefix = "\x02"

func (l *link) hasAccount() bool {
	return l.id != "" && !l.released() && !strings.HasPrefix(l.id, vacantPrefix)
}

// identifiers returns the ids of the link's account.
func (l *link) identifiers() []string {
	if !l.hasAccount() {
		return nil
	}
	return slices.Concat([]string{l.id}, l.known.aliases)
}

// hasPermanentID reports whether the link has an identifier that is never reassigned, other than except.
func (l *link) hasPermanentID(except string) bool {
	return slices.ContainsFunc(l.identifiers(), func(id string) bool { return id != except && !slices.Contains(l.known.reassignable, id) })
}

// setIdentifiers replaces the link's identifiers. The first identifier is part of the key, so the key may change.
// The caller must store the link with replace.
func (l *link) setIdentifiers(ids []string) {
	l.known.reassignable = slices.DeleteFunc(slices.Clone(l.known.reassignable), func(id string) bool { return !slices.Contains(ids, id) })
	l.confirm(func(id string) bool { return !slices.Contains(ids, id) })
	if len(ids) == 0 {
		l.id, l.known.aliases = vacantPrefix+l.source+" "+strconv.FormatUint(l.principal.NodeID, 10), nil
		return
	}
	l.id, l.known.aliases = ids[0], slices.Clone(ids[1:])
}

// replace stores the link in place of the one with the old key, which may be the zero key.
func (l *link) replace(tx *command.Tx, old linkKey) {
	if old != l.linkKey && old != (linkKey{}) {
		links.Delete(tx.Tx, old)
	}
	links.Put(tx.Tx, *l)
}

// dropIdentifier takes an identifier from the link, and stores it.
func (l link) dropIdentifier(tx *command.Tx, id string) {
	old := l.linkKey
	l.setIdentifiers(slices.DeleteFunc(l.identifiers(), func(own string) bool { return own == id }))
	l.replace(tx, old)
}

// findLink returns the link that has the identifier in the key.
func findLink(r kv.Reader, key linkKey) (link, bool) {
	if l, ok := links.Get(r, key); ok {
		return l, true
	}
	for l := range byAlias.Scan(r, key, nil, false) {
		return l, true
	}
	return link{}, false
}

package acl

import (
	"slices"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A principal's contacts are its email address and display name, which are stored as annotations. If there
// are several with the same tag, the one with the lowest number is used and shadows the others. This file
// keeps callers from unknowingly adding a contact that would be ignored.

const (
	// oneContactFormat is the first format that refuses a second address or display name.
	oneContactFormat = 7
	tagDisplayName   = "display-name"
)

// A newContact is an email address or display name that the current request has written.
type newContact struct {
	position int // the index of the change in the request
	at       path.Path
	tag      string
	unique   uint64
}

// noteContact checks whether a newly written contact is shadowed, and if so queues it for checkContactsInUse
// to refuse. Two cases only get a warning: the older contact expires first, or the request sets the number
// explicitly. The latter lets the export of a principal with two contacts load again.
func (c *changer) noteContact(n *tree.Node, a *pb.Annotation, written tree.Header) {
	isContact := a.Tag == tagEmail || a.Tag == tagDisplayName
	if c.tx.Format < oneContactFormat || !isContact || written.Unique == 1 || !identity.IsPrincipal(n) {
		return
	}
	contact := newContact{position: c.position, at: n.Path, tag: a.Tag, unique: written.Unique}
	older, exists := contact.shadowedBy(c.tx)
	switch {
	case !exists:
	case older.End != 0 && (written.End == 0 || older.End < written.End):
		c.warn("this " + a.Tag + " annotation is not used until the present one expires")
	case a.Unique != 0:
		c.warn("this " + a.Tag + " annotation is not used, because " + string(n.Path) + " has one with a lower number")
	default:
		c.newContacts = append(c.newContacts, contact)
	}
}

// checkContactsInUse refuses a new contact that is still shadowed. It runs after all changes of the request,
// because a later change could remove the older contact.
func (c *changer) checkContactsInUse(changeCount int) error {
	for _, contact := range c.newContacts {
		if older, exists := contact.shadowedBy(c.tx); exists {
			refusal := fault.Conflict.New("%s already has the annotation %s (unique %d), and a second one would not be used: "+
				"replace it with `acquired identity set-contact`, or give its unique and version", contact.at, contact.tag, older.Unique)
			return withChangeIndex(contact.position, changeCount, refusal.With("path", string(contact.at)).With("annotation", contact.tag))
		}
	}
	return nil
}

// shadowedBy returns the annotation that shadows the contact: one with the same tag, a different text, a lower
// number and an overlapping lifetime.
func (contact newContact) shadowedBy(r kv.Reader) (older tree.Text, exists bool) {
	texts := tree.Texts(r, contact.at)
	at := slices.IndexFunc(texts, func(t tree.Text) bool { return t.Tag == contact.tag && t.Unique == contact.unique })
	if at < 0 {
		return older, false
	}
	own := texts[at]
	for _, other := range texts {
		differs := other.Tag == own.Tag && other.Text != "" && other.Text != own.Text
		if differs && other.Unique < own.Unique && overlap(other.Header, own.Header) {
			return other, true
		}
	}
	return older, false
}

// overlap reports whether two annotations are ever in force together.
func overlap(a, b tree.Header) bool { return !a.Ended(b.Start) && !b.Ended(a.Start) }

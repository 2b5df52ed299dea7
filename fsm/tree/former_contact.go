package tree

import (
	"acquired/fsm/command"
	"acquired/fsm/internal/facts"
	"acquired/fsm/internal/personal"
	"acquired/fsm/kv"
)

// formerContact has the names and addresses of a removed user. An erasure needs them to find that user in
// other people's texts, and to leave that user's records alone when it erases a namesake.
type formerContact struct {
	born  uint64
	texts []Text
}

func (c *formerContact) fields(f kv.Fields) kv.Fields {
	return kv.List(f.Uint(&c.born), &c.texts, MaxAnnotations, (*Text).fields)
}

var formerContacts = kv.NewTable(&Schema, "tree/former_contact", (*formerContact).fields,
	func(c formerContact) bornKey { return bornKey(c.born) }, 0)

var _ = facts.Ignore(facts.Derived, formerContacts)

// ContactTexts returns the annotations with a user's names and addresses, also after the user's removal.
func ContactTexts(r kv.Reader, user Ref) (contact []Text) {
	n := user.Find(r)
	if n == nil {
		former, _ := formerContacts.Get(r, bornKey(user.Born))
		return former.texts
	}
	for _, text := range Texts(r, n.Path) {
		if text.Tag == personal.TagName || text.Tag == personal.TagAddress {
			contact = append(contact, text)
		}
	}
	return contact
}

// keepContact is called before a node is deleted.
func keepContact(tx *command.Tx, n *Node) {
	if tx.Format < personal.Format || n.Kind != Leaf || !Users.Covers(n.Path) {
		return
	}
	if contact := ContactTexts(tx, Ref{n.Path, n.Born}); len(contact) > 0 {
		formerContacts.Put(tx.Tx, formerContact{n.Born, contact})
	}
}

var formerContactRule = personal.For(formerContacts, personal.Rule[formerContact]{
	Kind:  "former names",
	Erase: func(_ *command.Tx, p *personal.Person, c *formerContact) bool { return c.born != p.ID },
})

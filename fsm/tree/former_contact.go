package tree

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
)

// formerContact holds the display names and email addresses of a removed user. Erasing that user's personal data
// requires them, to find mentions of the user in other people's texts. They also let the erasure of another user
// with the same name leave this user's records alone.
type formerContact struct {
	nodeID uint64 // the user's node id
	texts  []Text
}

func (c *formerContact) fields(f kv.Fields) kv.Fields {
	return kv.List(f.Uint(&c.nodeID), &c.texts, MaxAnnotations, (*Text).fields)
}

var formerContacts = kv.NewTable(&Schema, "tree/former_contact", (*formerContact).fields,
	func(c formerContact) nodeIDKey { return nodeIDKey(c.nodeID) }, 0)

var _ = facts.Ignore(facts.Derived, formerContacts)

// ContactTexts returns the annotations with a user's names and addresses, also after the user's removal.
func ContactTexts(r kv.Reader, user Ref) (contact []Text) {
	n := user.Find(r)
	if n == nil {
		former, _ := formerContacts.Get(r, nodeIDKey(user.NodeID))
		return former.texts
	}
	for _, text := range Texts(r, n.Path) {
		if text.Tag == personal.TagName || text.Tag == personal.TagAddress {
			contact = append(contact, text)
		}
	}
	return contact
}

// keepContact saves a user's names and addresses before the user's node is deleted. It ignores other nodes.
func keepContact(tx *command.Tx, n *Node) {
	if tx.Format < personal.Format || n.Kind != Leaf || !Users.Covers(n.Path) {
		return
	}
	if contact := ContactTexts(tx, Ref{n.Path, n.NodeID}); len(contact) > 0 {
		formerContacts.Put(tx.Tx, formerContact{n.NodeID, contact})
	}
}

// formerContactRule deletes the record of the person who is being erased, and keeps all others.
var formerContactRule = personal.For(formerContacts, personal.Rule[formerContact]{
	Kind:  "former names",
	Erase: func(_ *command.Tx, p *personal.Person, c *formerContact) bool { return c.nodeID != p.ID },
})

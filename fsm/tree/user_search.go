package tree

import (
	"hash/crc32"
	"iter"
	"strings"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/personal"
)

// This file lets queries find users without reading all of them. The indexes ignore letter case and their terms can
// collide, so a caller must check each candidate.

var usersByName = kv.NewSearchIndex(&Schema, nodes, "tree/user_by_name", func(n *Node) []uint32 {
	if !Users.Covers(n.Path) {
		return nil
	}
	return []uint32{caselessTerm(n.Path.Base())}
})

// usersByAddress includes the addresses that are not in force, because that depends on the time of a query.
var usersByAddress = kv.NewSearchIndex(&Schema, texts, "tree/user_by_address", func(t *nodeTexts) (terms []uint32) {
	for _, text := range t.all {
		if text.Tag == personal.TagAddress && Users.Covers(t.path) {
			terms = append(terms, caselessTerm(text.Text))
		}
	}
	return terms
})

// usersByContact is never scanned. Its terms change with a user's names and addresses, and so does its stamp.
var usersByContact = kv.NewSearchIndex(&Schema, texts, "tree/user_by_contact", func(t *nodeTexts) []uint32 {
	if !Users.Covers(t.path) {
		return nil
	}
	var contact []byte
	for _, text := range t.all {
		if text.Tag == personal.TagName || text.Tag == personal.TagAddress {
			contact = append(append(contact, text.Text...), 0)
		}
	}
	if contact == nil {
		return nil
	}
	return []uint32{crc32.ChecksumIEEE(contact)}
})

// A UsersStamp validates a cache of the paths, display names and addresses below Users.
type UsersStamp struct{ paths, contacts uint64 }

// StampUsers returns a stamp that changes elsewhere in the tree leave as it is.
func StampUsers(v *kv.View) UsersStamp {
	return UsersStamp{paths: usersByName.Stamp(v), contacts: usersByContact.Stamp(v)}
}

func caselessTerm(text string) uint32 { return crc32.ChecksumIEEE([]byte(strings.ToLower(text))) }

// UsersWithName yields at least the nodes below Users whose last segment is name, in any letter case.
func UsersWithName(v *kv.View, name string) iter.Seq[Node] {
	return usersByName.Scan(v, caselessTerm(name))
}

// UsersWithAddress yields at least the paths below Users that have an e-mail address, in any letter case.
func UsersWithAddress(v *kv.View, address string) iter.Seq[path.Path] {
	return func(yield func(path.Path) bool) {
		for t := range usersByAddress.Scan(v, caselessTerm(address)) {
			if !yield(t.path) {
				return
			}
		}
	}
}

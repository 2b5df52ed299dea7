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

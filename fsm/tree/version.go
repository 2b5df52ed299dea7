package tree

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// The number (Header.Unique) of a removed annotation can be reused. If the new annotation started again at
// version 1, a conditional write meant for the old one could overwrite it. So each node records the highest
// number and version of its removed, or "retired", annotations, and a reused number starts above that version.

// retiredFormat is the first format that records retired annotations.
const retiredFormat = 7

// A node tracks up to maxRetiredTags tags separately. Any further tags share one entry, named otherTags.
const (
	maxRetiredTags = 64
	otherTags      = ""
)

// retiredTag has the highest number and the highest version among the removed annotations of a tag.
type retiredTag struct {
	tag             string
	unique, version uint64
}

func (t *retiredTag) fields(f kv.Fields) kv.Fields { return f.Text(&t.tag).Uint(&t.unique, &t.version) }

// retiredTags is the record of one node's retired annotations.
type retiredTags struct {
	nodeID uint64 // the node's id
	tags   []retiredTag
}

func (retired *retiredTags) fields(f kv.Fields) kv.Fields {
	return kv.List(f.Uint(&retired.nodeID), &retired.tags, maxRetiredTags+1, (*retiredTag).fields)
}

var retiredVersions = kv.NewTable(&Schema, "tree/retired_version", (*retiredTags).fields,
	func(retired retiredTags) nodeIDKey { return nodeIDKey(retired.nodeID) }, kv.Resident).Since(retiredFormat)

var _ = facts.Ignore(facts.Derived, retiredVersions)

func (retired *retiredTags) indexOf(tag string) int {
	return slices.IndexFunc(retired.tags, func(t retiredTag) bool { return t.tag == tag })
}

// add records that an annotation was removed.
func (retired *retiredTags) add(tag string, h *Header) {
	if retired.indexOf(tag) < 0 && len(retired.tags) >= maxRetiredTags {
		tag = otherTags
	}
	if retired.indexOf(tag) < 0 {
		retired.tags = append(retired.tags, retiredTag{tag: tag})
	}
	highest := &retired.tags[retired.indexOf(tag)]
	highest.unique = max(highest.unique, h.Unique)
	highest.version = max(highest.version, h.Version)
}

// firstVersion returns the version for a new annotation. It is higher than that of any retired annotation
// with the same tag and number.
func (retired *retiredTags) firstVersion(tag string, unique uint64) uint64 {
	i := retired.indexOf(tag)
	if i < 0 {
		i = retired.indexOf(otherTags)
	}
	if i < 0 || unique > retired.tags[i].unique {
		return 1
	}
	return retired.tags[i].version + 1
}

// SeparateVersions keeps a new annotation from repeating the versions of a removed one with the same number.
// Call it with a node's annotations before and after Place or Displace, both ordered by compare. It retires
// those that were removed or have expired, and sets the versions of the new ones in after.
func SeparateVersions[A any](tx *command.Tx, p path.Path, before, after []A, header func(*A) *Header, compare func(a, b *A) int, tag func(*A) string) {
	if tx.Format < retiredFormat {
		return
	}
	n := Find(tx, p)
	if n == nil { // clauses can be written before their node is created
		return
	}
	stored, _ := retiredVersions.Get(tx, nodeIDKey(n.NodeID))
	retired := retiredTags{nodeID: n.NodeID, tags: slices.Clone(stored.tags)}
	isNew := slices.Repeat([]bool{true}, len(after))
	for i := range before {
		old := &before[i]
		position, found := slices.BinarySearchFunc(after, old, func(a A, b *A) int { return compare(&a, b) })
		// If the old annotation has expired, one with the same number is new rather than an update.
		if found && !header(old).Ended(tx.Time) {
			isNew[position] = false
		} else {
			retired.add(tag(old), header(old))
		}
	}
	for i := range after {
		h := header(&after[i])
		if isNew[i] {
			h.Version = retired.firstVersion(tag(&after[i]), h.Unique)
		}
	}
	if !slices.Equal(retired.tags, stored.tags) {
		retiredVersions.Put(tx.Tx, retired)
	}
}

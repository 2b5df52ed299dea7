package tree

import (
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/internal/facts"
	"acquired/fsm/kv"
	"acquired/fsm/path"
)

// The numbers of removed annotations are used again. So that a stale write with a version cannot hit the
// successor, each node remembers how far the numbers and versions of its removed annotations went.

// retiredFormat is the first format that remembers them.
const retiredFormat = 7

// maxRetiredTags is how many tags a node remembers apart. Further ones share otherTags.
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

type retired struct {
	born uint64
	tags []retiredTag
}

func (x *retired) fields(f kv.Fields) kv.Fields {
	return kv.List(f.Uint(&x.born), &x.tags, maxRetiredTags+1, (*retiredTag).fields)
}

var retiredVersions = kv.NewTable(&Schema, "tree/retired_version", (*retired).fields,
	func(x retired) bornKey { return bornKey(x.born) }, kv.Resident).Since(retiredFormat)

var _ = facts.Ignore(facts.Derived, retiredVersions)

func (x *retired) indexOf(tag string) int {
	return slices.IndexFunc(x.tags, func(t retiredTag) bool { return t.tag == tag })
}

func (x *retired) add(tag string, h *Header) {
	if x.indexOf(tag) < 0 && len(x.tags) >= maxRetiredTags {
		tag = otherTags
	}
	if x.indexOf(tag) < 0 {
		x.tags = append(x.tags, retiredTag{tag: tag})
	}
	t := &x.tags[x.indexOf(tag)]
	t.unique, t.version = max(t.unique, h.Unique), max(t.version, h.Version)
}

// firstVersion returns a version that no removed annotation with a tag and a number has had.
func (x *retired) firstVersion(tag string, unique uint64) uint64 {
	i := x.indexOf(tag)
	if i < 0 {
		i = x.indexOf(otherTags)
	}
	if i < 0 || unique > x.tags[i].unique {
		return 1
	}
	return x.tags[i].version + 1
}

// SeparateVersions is called with the annotations of a node before and after Place or Displace. It
// remembers those that are gone, and changes after: a new annotation gets a higher version if its number may
// have been used. Both lists are ordered by compare.
func SeparateVersions[A any](tx *command.Tx, p path.Path, before, after []A, header func(*A) *Header, compare func(a, b *A) int, tag func(*A) string) {
	if tx.Format < retiredFormat {
		return
	}
	n := Find(tx, p)
	if n == nil { // its clauses are written first
		return
	}
	stored, _ := retiredVersions.Get(tx, bornKey(n.Born))
	x := retired{n.Born, slices.Clone(stored.tags)}
	isNew := slices.Repeat([]bool{true}, len(after))
	for i := range before {
		at, found := slices.BinarySearchFunc(after, &before[i], func(a A, b *A) int { return compare(&a, b) })
		if found && !header(&before[i]).Ended(tx.Time) {
			isNew[at] = false
		} else {
			x.add(tag(&before[i]), header(&before[i]))
		}
	}
	for i := range after {
		if h := header(&after[i]); isNew[i] {
			h.Version = x.firstVersion(tag(&after[i]), h.Unique)
		}
	}
	if !slices.Equal(x.tags, stored.tags) {
		retiredVersions.Put(tx.Tx, x)
	}
}

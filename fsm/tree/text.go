package tree

import (
	"cmp"
	"slices"
	"strings"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/proto/fault"
)

// Text is an annotation that means nothing to the tree itself.
type Text struct {
	Header
	Tag  string
	Text string
}

func (t *Text) fields(f kv.Fields) kv.Fields { return f.With(t.Header.Fields).Text(&t.Tag, &t.Text) }

// Tags of texts that mean something to acquired.
const (
	// TagSSHKey is a line of an authorized_keys file.
	TagSSHKey = "ssh-pubkey"
	// TagDataInfo is JSON; its member delegatedAttributes lists roles.
	TagDataInfo = "data-info"
	// TagProvider is what Delegate gives where no roles are delegated.
	TagProvider = "data-credential-provider"
	// TagTwoPeople demands two people for what changes a node or those below it, or spends from
	// them. Its text is for people.
	TagTwoPeople = "two-people"
)

// Limits of texts.
const (
	MaxTag  = 64
	MaxText = 8 << 10
)

// hung is the texts of a node.
type hung struct {
	path path.Path
	all  []Text
}

func (h *hung) fields(f kv.Fields) kv.Fields {
	return kv.List(f.Path(&h.path), &h.all, MaxAnnotations, (*Text).fields)
}

var texts = kv.NewHashed(&Schema, "tree/text", (*hung).fields,
	func(t hung) path.Path { return t.path }, 0).Weighed(func(t *hung) int { return len(t.all) / 4 })

var twoPeople = kv.NewIndex(&Schema, texts, "tree/two_people", func(t hung, add func(path.Path)) {
	if slices.ContainsFunc(t.all, func(one Text) bool { return one.Tag == TagTwoPeople }) {
		add(t.path)
	}
})

// TwoPeople gives the nearest node at or above the path that demands two people, or "".
func TwoPeople(r kv.Reader, p path.Path, now int64) path.Path {
	if twoPeople.Empty(r) {
		return ""
	}
	for {
		if demandsTwo(r, p, now) {
			return p
		}
		if p == path.Root {
			return ""
		}
		p = p.Parent()
	}
}

// TwoPeopleBelow returns the first descendant of a path that demands two people, or "".
func TwoPeopleBelow(r kv.Reader, p path.Path, now int64) path.Path {
	if twoPeople.Empty(r) {
		return ""
	}
	for t := range twoPeople.WithTextPrefix(r, descendantPrefix(p)) {
		if t.path != p && demandsTwo(r, t.path, now) {
			return t.path
		}
	}
	return ""
}

// descendantPrefix is the start of the keys of a path's descendants.
type descendantPrefix path.Path

// AppendKey implements kv.Key.
func (p descendantPrefix) AppendKey(b []byte) []byte {
	return append(b, strings.TrimSuffix(string(p), "/")+"/"...)
}

func demandsTwo(r kv.Reader, p path.Path, now int64) bool {
	for t := range twoPeople.Scan(r, p, nil, false) {
		for _, one := range t.all {
			if one.Tag == TagTwoPeople && one.InForce(now) {
				return true
			}
		}
	}
	return false
}

// Texts gives the texts on a node, also those that have ended or are to begin,
// ordered by tag and unique. Nobody may change the slice.
func Texts(r kv.Reader, p path.Path) []Text {
	t, _ := texts.Get(r, p)
	return t.all
}

// CheckTag refuses what is no tag.
func CheckTag(tag string) error {
	ok := len(tag) >= 1 && len(tag) <= MaxTag && tag[0] != '-'
	for i := range len(tag) {
		c := tag[i]
		ok = ok && (c >= 'a' && c <= 'z' || c >= '0' && c <= '9' || c == '-')
	}
	if !ok {
		return fault.Invalid.New("tag %q: a tag is 1 to %d of a-z, 0-9 and -, and begins with none of -", tag[:min(len(tag), 80)], MaxTag)
	}
	return nil
}

// PutText writes a text. A unique of 0 is the next free one of its tag on the
// node. It gives the header that was written.
func PutText(tx *command.Tx, p path.Path, text Text, ifVersion int64) (Header, error) {
	if len(text.Text) > MaxText {
		return Header{}, fault.Invalid.New("the text of an annotation is at most %d bytes, this is %d", MaxText, len(text.Text))
	}
	of, _ := texts.Get(tx, p)
	all, at, err := Place(of.all, text, textHeader, compareTexts, ifVersion, tx.Time)
	if err != nil {
		return Header{}, err
	}
	SeparateVersions(tx, p, of.all, all, textHeader, compareTexts, textTag)
	texts.Put(tx.Tx, hung{p, all})
	return all[at].Header, NoteBoundaries(tx, all[at].Header)
}

// RemoveText removes a text.
func RemoveText(tx *command.Tx, p path.Path, tag string, unique uint64, ifVersion int64) error {
	of, _ := texts.Get(tx, p)
	all, err := Displace(of.all, Text{Header: Header{Unique: unique}, Tag: tag}, textHeader, compareTexts, ifVersion, tx.Time)
	if err != nil {
		return err
	}
	SeparateVersions(tx, p, of.all, all, textHeader, compareTexts, textTag)
	if len(all) == 0 {
		texts.Delete(tx.Tx, p)
		return nil
	}
	texts.Put(tx.Tx, hung{p, all})
	return nil
}

func textHeader(t *Text) *Header { return &t.Header }

func textTag(t *Text) string { return t.Tag }

func compareTexts(a, b *Text) int {
	return cmp.Or(strings.Compare(a.Tag, b.Tag), cmp.Compare(a.Unique, b.Unique))
}

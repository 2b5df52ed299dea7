package tree

import (
	"cmp"
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/proto/fault"
)

// Text is an annotation that holds a string, such as an email address or an SSH key. Its tag says what the
// string is. This package does not interpret the string.
type Text struct {
	Header
	Tag  string
	Text string
}

func (t *Text) fields(f kv.Fields) kv.Fields { return f.With(t.Header.Fields).Text(&t.Tag, &t.Text) }

// Tags that have a special meaning in acquired.
const (
	// TagSSHKey holds an SSH public key, as a line of an authorized_keys file.
	TagSSHKey = "ssh-pubkey"
	// TagDataInfo holds a JSON object, whose member delegatedAttributes lists the roles to delegate.
	TagDataInfo = "data-info"
	// TagProvider names a credential provider. acl.Delegate returns it for paths that delegate no roles.
	TagProvider = "data-credential-provider"
	// TagTwoPeople sets a two-person rule: changing the node or its descendants, or spending from them,
	// requires a second person's approval. The text is only a note for human readers.
	TagTwoPeople = "two-people"
)

// The maximum lengths of a tag and of a text, in bytes.
const (
	MaxTag  = 64
	MaxText = 8 << 10
)

// nodeTexts is the table row that holds all texts of one node, sorted by tag and number.
type nodeTexts struct {
	path path.Path
	all  []Text
}

func (t *nodeTexts) fields(f kv.Fields) kv.Fields {
	return kv.List(f.Path(&t.path), &t.all, MaxAnnotations, (*Text).fields)
}

// Reading a row of texts costs a command one extra unit of work for every four texts.
var texts = kv.NewHashed(&Schema, "tree/text", (*nodeTexts).fields,
	func(t nodeTexts) path.Path { return t.path }, 0).Weighed(func(t *nodeTexts) int { return len(t.all) / 4 })

// twoPeople indexes the nodes that have a two-person rule, whether or not it is in force.
var twoPeople = kv.NewIndex(&Schema, texts, "tree/two_people", func(t nodeTexts, add func(path.Path)) {
	if slices.ContainsFunc(t.all, func(text Text) bool { return text.Tag == TagTwoPeople }) {
		add(t.path)
	}
})

// TwoPeople returns the nearest path at or above p with a two-person rule in force, or "".
func TwoPeople(r kv.Reader, p path.Path, now int64) path.Path {
	if twoPeople.Empty(r) {
		return ""
	}
	for {
		if hasTwoPersonRule(r, p, now) {
			return p
		}
		if p == path.Root {
			return ""
		}
		p = p.Parent()
	}
}

// TwoPeopleBelow returns the first descendant of p with a two-person rule in force, or "".
func TwoPeopleBelow(r kv.Reader, p path.Path, now int64) path.Path {
	if twoPeople.Empty(r) {
		return ""
	}
	for t := range twoPeople.WithTextPrefix(r, descendantPrefix(p)) {
		if t.path != p && hasTwoPersonRule(r, t.path, now) {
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

// hasTwoPersonRule reports whether a two-person rule is in force on the node itself.
func hasTwoPersonRule(r kv.Reader, p path.Path, now int64) bool {
	for t := range twoPeople.Scan(r, p, nil, false) {
		for _, text := range t.all {
			if text.Tag == TagTwoPeople && text.InForce(now) {
				return true
			}
		}
	}
	return false
}

// Texts returns a node's texts, sorted by tag and number. It includes texts that have expired or not yet
// started. The caller must not modify the slice.
func Texts(r kv.Reader, p path.Path) []Text {
	t, _ := texts.Get(r, p)
	return t.all
}

// CheckTag validates a tag: 1 to MaxTag lower-case letters, digits and hyphens, not starting with a hyphen.
func CheckTag(tag string) error {
	ok := len(tag) >= 1 && len(tag) <= MaxTag && tag[0] != '-'
	for i := range len(tag) {
		c := tag[i]
		ok = ok && (c >= 'a' && c <= 'z' || c >= '0' && c <= '9' || c == '-')
	}
	if !ok {
		return fault.Invalid.New("invalid tag %q: it must be 1 to %d characters of a-z, 0-9 and -, and not begin with a hyphen", tag[:min(len(tag), 80)], MaxTag)
	}
	return nil
}

// PutText adds or replaces a text on a node, and returns its stored header. If text.Unique is 0, the text
// gets the next number for its tag on the node. For ifVersion, see [Write].
func PutText(tx *command.Tx, p path.Path, text Text, ifVersion int64) (Header, error) {
	if len(text.Text) > MaxText {
		return Header{}, fault.Invalid.New("the text of the annotation is too long: it has %[2]d bytes, and the limit is %[1]d", MaxText, len(text.Text))
	}
	stored, _ := texts.Get(tx, p)
	updated, index, err := Place(stored.all, text, textHeader, compareTexts, ifVersion, tx.Time)
	if err != nil {
		return Header{}, err
	}
	SeparateVersions(tx, p, stored.all, updated, textHeader, compareTexts, textTag)
	texts.Put(tx.Tx, nodeTexts{p, updated})
	return updated[index].Header, NoteBoundaries(tx, updated[index].Header)
}

// RemoveText removes the text with the given tag and number. For ifVersion, see [CheckRemoval].
func RemoveText(tx *command.Tx, p path.Path, tag string, unique uint64, ifVersion int64) error {
	stored, _ := texts.Get(tx, p)
	updated, err := Displace(stored.all, Text{Header: Header{Unique: unique}, Tag: tag}, textHeader, compareTexts, ifVersion, tx.Time)
	if err != nil {
		return err
	}
	SeparateVersions(tx, p, stored.all, updated, textHeader, compareTexts, textTag)
	if len(updated) == 0 {
		texts.Delete(tx.Tx, p)
		return nil
	}
	texts.Put(tx.Tx, nodeTexts{p, updated})
	return nil
}

func textHeader(t *Text) *Header { return &t.Header }

func textTag(t *Text) string { return t.Tag }

func compareTexts(a, b *Text) int {
	return cmp.Or(strings.Compare(a.Tag, b.Tag), cmp.Compare(a.Unique, b.Unique))
}

package personal

import (
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
)

// Mask overwrites the person's paths, full names and addresses with asterisks, for texts whose length must not
// change. The text may be anybody's. index is the log index at which it was written, which decides whether a reused
// path means this person.
func (p *Person) Mask(text string, index uint64) string {
	stars := func(name string) string { return strings.Repeat("*", len(name)) }
	for _, t := range p.Tenures {
		if p.HeldAtIndex(t.Path, index) {
			text = replaceWord(text, string(t.Path), string(t.Path.Parent())+"/"+stars(t.Path.Base()))
		}
	}
	for _, name := range p.Words() {
		// Leave names that another user shares. Except under the rules of format 5, also leave single words, which
		// may not be logins.
		if !p.Shares(name) && (IsDistinctive(name) || p.Format5) {
			text = replaceWord(text, name, stars(name))
		}
	}
	return text
}

// MaskMessage applies Mask in place to the strings in an encoded protobuf message of any type.
func (p *Person) MaskMessage(encoded []byte, index uint64) {
	for len(encoded) > 0 {
		_, wireType, size := protowire.ConsumeField(encoded)
		if size < 0 {
			return
		}
		if wireType == protowire.BytesType {
			_, _, tagSize := protowire.ConsumeTag(encoded)
			content, _ := protowire.ConsumeBytes(encoded[tagSize:])
			if isText(content) {
				copy(content, p.Mask(string(content), index))
			}
			if isMessage(content) {
				p.MaskMessage(content, index)
			}
		}
		encoded = encoded[size:]
	}
}

// isText and isMessage can both be true: the encoding does not say which of them a field is.
func isText(b []byte) bool {
	isControl := func(c rune) bool { return c < ' ' }
	return utf8.Valid(b) && (!isMessage(b) || !strings.ContainsFunc(string(b), isControl))
}

func isMessage(b []byte) bool {
	for len(b) > 0 {
		_, _, size := protowire.ConsumeField(b)
		if size < 0 {
			return false
		}
		b = b[size:]
	}
	return true
}

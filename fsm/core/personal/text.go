package personal

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"unicode/utf8"
)

// This file replaces a person's names in free text with the person's alias, such as person-4711. How much is
// replaced depends on whose text it is, because a name may be shared with another user, and a login may be an
// ordinary word. p.Format5 selects the broader rules of format 5.

// Scrub replaces the person's paths, addresses and full names in a text that anybody wrote at the log time nanos.
// It leaves names that could mean somebody else, and single words, because "max" is not always a login.
func (p *Person) Scrub(text string, nanos int64) string {
	for _, t := range p.Tenures {
		if p.HeldAt(t.Path, nanos) {
			text = replaceWord(text, string(t.Path), string(p.AliasOf(t.Path)))
		}
	}
	for _, name := range longestFirst(p.Addresses, p.Names) {
		if IsDistinctive(name) && !p.Shares(name) {
			text = replaceWord(text, name, p.Alias)
		}
	}
	return text
}

// IsDistinctive reports whether a name cannot be an ordinary word, as a full name or an address cannot.
func IsDistinctive(name string) bool { return strings.ContainsAny(name, " @") }

// ScrubReason is Scrub for an administrator's text in billing, which has no time.
func (p *Person) ScrubReason(text string) string {
	if p.Format5 {
		return p.scrubReasonFormat5(text)
	}
	return p.Scrub(text, UnknownTime)
}

// ScrubAbout is for somebody else's text in a record about the person. There, a path, full name or address
// means the person even if a second user has it. A login counts only if it is the whole text.
func (p *Person) ScrubAbout(text string) string {
	if p.Format5 {
		return p.ScrubOwn(text)
	}
	for _, at := range p.Paths() {
		text = replaceWord(text, string(at), string(p.AliasOf(at)))
	}
	for _, name := range p.Words() {
		if IsDistinctive(name) || text == name {
			text = replaceWord(text, name, p.Alias)
		}
	}
	return text
}

// ScrubAll applies Scrub to each text.
func (p *Person) ScrubAll(nanos int64, texts ...*string) {
	for _, text := range texts {
		*text = p.Scrub(*text, nanos)
	}
}

// ScrubOwn replaces all of the person's logins, names and addresses, in the person's own text.
func (p *Person) ScrubOwn(text string) string {
	for _, name := range p.Words() {
		text = replaceWord(text, name, p.Alias)
	}
	return text
}

// Wrote reports whether the person wrote the texts of an audited command. Normally the caller wrote them. If the
// command approves or denies a request, the user who made the request wrote them, and the audit line names that
// user only at the start of its summary.
func (p *Person) Wrote(command, summary string, nanos int64, isCaller bool) bool {
	if p.Format5 || command != "request.approve" && command != "request.deny" {
		return isCaller
	}
	askers, _, _ := strings.Cut(summary, ": ")
	return len(FindWord(p.Scrub(askers, nanos), p.Alias)) > 0
}

// IsNamedIn reports whether a program's message has a path, name or address that only the person has.
// A login counts only as a value: in quotes, or as in "uid=jan".
func (p *Person) IsNamedIn(text string) bool {
	for _, word := range slices.DeleteFunc(p.Words(), p.Shares) {
		for _, start := range FindWord(text, word) {
			isValue := strings.HasSuffix(text[:start], "=") || strings.HasSuffix(text[:start], `"`)
			if isValue || IsDistinctive(word) || p.Format5 {
				return true
			}
		}
	}
	return !p.Format5 && p.Scrub(text, UnknownTime) != text
}

// Digest returns a hash of an erased name, so that the name can be recognized if it appears again. The hash can
// confirm a guessed name, so docs/manage/personal-data.md lists each use. It begins with "#", which no login or
// path does.
func Digest(name string) string {
	sum := sha256.Sum256([]byte(name))
	return "#" + hex.EncodeToString(sum[:16])
}

// Words returns the person's addresses, names and logins.
func (p *Person) Words() []string { return longestFirst(p.Addresses, p.Names, p.Logins) }

// longestFirst puts a name before those that are a part of it.
func longestFirst(lists ...[]string) []string {
	all := slices.Concat(lists...)
	slices.SortStableFunc(all, func(a, b string) int { return len(b) - len(a) })
	return all
}

func replaceWord(text, word, replacement string) string {
	var result strings.Builder
	copied := 0
	for _, start := range FindWord(text, word) {
		result.WriteString(text[copied:start])
		result.WriteString(replacement)
		copied = start + len(word)
	}
	return result.String() + text[copied:]
}

// FindWord returns the offsets at which a text has a name, other than as a part of a longer one: "ann" is
// not in "joann", "ann.lee" or "ann@example.org". Only a path must match in letter case.
func FindWord(text, word string) (offsets []int) {
	if !strings.HasPrefix(word, "/") {
		text, word = Fold(text), Fold(word)
	}
	for from := 0; ; {
		i := strings.Index(text[from:], word)
		if i < 0 {
			return offsets
		}
		start, end := from+i, from+i+len(word)
		before, _ := utf8.DecodeLastRuneInString(strings.TrimRight(text[:start], "."))
		after, _ := utf8.DecodeRuneInString(strings.TrimLeft(text[end:], "."))
		from = start + 1
		if !continuesName(before) && !continuesName(after) {
			offsets = append(offsets, start)
			from = end
		}
	}
}

// continuesName reports whether a character can be a part of a login, or of a name in an alphabet. Like
// Fold, it avoids package unicode, whose tables change between releases of Go.
func continuesName(c rune) bool {
	const firstAccented, firstPunctuation = 0xc0, 0x2000
	switch {
	case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9':
		return true
	case firstAccented <= c && c < firstPunctuation:
		return true
	}
	return strings.ContainsRune("-_~@+", c)
}

// Fold returns a text with A to Z in lower case. Unlike input.LowerASCII, it preserves invalid UTF-8, so
// offsets in the result are valid in the original.
func Fold(text string) string { return string(FoldBytes([]byte(text))) }

// FoldBytes is Fold in place.
func FoldBytes(b []byte) []byte {
	for i, c := range b {
		if 'A' <= c && c <= 'Z' {
			b[i] = c - 'A' + 'a'
		}
	}
	return b
}

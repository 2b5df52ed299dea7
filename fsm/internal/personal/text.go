package personal

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"unicode/utf8"
)

// Scrub replaces the person's paths, addresses and full names in anybody's free text of a log time. It
// leaves what could mean somebody else. That includes a single word: "max" is not always a login.
func (p *Person) Scrub(text string, nanos int64) string {
	for _, t := range p.Tenures {
		if p.HeldAt(t.Path, nanos) {
			text = replaceWord(text, string(t.Path), string(p.AliasOf(t.Path)))
		}
	}
	for _, name := range longestFirst(p.Addresses, p.Names) {
		if strings.ContainsAny(name, " @") && !p.Shares(name) {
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

// ScrubOwn replaces all of the person's logins, names and addresses, in a text by or about the person.
func (p *Person) ScrubOwn(text string) string {
	for _, name := range p.Words() {
		text = replaceWord(text, name, p.Alias)
	}
	return text
}

// IsNamedIn reports whether a text has a login, name or address that only the person has.
func (p *Person) IsNamedIn(text string) bool {
	return slices.ContainsFunc(p.Words(), func(word string) bool { return !p.Shares(word) && len(FindWord(text, word)) > 0 })
}

// Digest stands for an erased name that must be recognized if it comes again. It can confirm a guess, so
// docs/manage/personal-data.md lists each use. No login or path begins as it does.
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

// Fold returns a text with A to Z in lower case.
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

package people

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// nameKey returns what two spellings of the same full name share. It ignores letter case, spacing and
// the form "Lovelace, Ada". Accents count, because Müller and Muller may be two people.
func nameKey(name string) string {
	if family, given, ok := strings.Cut(name, ","); ok {
		name = given + " " + family
	}
	name = strings.ReplaceAll(strings.ToLower(norm.NFC.String(name)), "’", "'")
	return strings.Join(strings.Fields(name), " ")
}

// plainLetters are for the letters that Unicode does not decompose.
var plainLetters = strings.NewReplacer("ß", "ss", "ø", "o", "ł", "l", "đ", "d", "ı", "i", "æ", "ae", "œ", "oe", "’", "'")

// fold returns a text in lower case and without accents, for searching.
func fold(text string) string {
	text = strings.ToLower(text)
	if !strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf }) {
		return text
	}
	withoutMarks := strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Mn, r) {
			return -1
		}
		return r
	}, norm.NFD.String(text))
	return plainLetters.Replace(withoutMarks)
}

// wordsOf returns the folded words of a text.
func wordsOf(text string) []string {
	return strings.FieldsFunc(fold(text), func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(",()<>", r) })
}

func containsAll(text string, words []string) bool {
	return !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(text, word) })
}

// resembles reports whether the typed words could be a mistyped form of a user's own words. Each typed word must be
// part of one of the user's words, or one typo away from one. With three or more typed words, one may be left
// unmatched, such as a title.
func resembles(typed, own []string) bool {
	spare := 0
	if len(typed) > 2 {
		spare = 1
	}
	for _, word := range typed {
		if slices.ContainsFunc(own, func(other string) bool { return strings.Contains(other, word) || isTypo(word, other) }) {
			continue
		}
		if spare == 0 {
			return false
		}
		spare--
	}
	return len(typed) > 0
}

// isTypo reports whether two words differ by one added, missing or changed letter, or by swapping two adjacent
// letters. The longer word must have at least four letters.
func isTypo(a, b string) bool {
	if len(a) > len(b) {
		a, b = b, a
	}
	if len(b) < 4 || len(b)-len(a) > 1 {
		return false
	}
	// Skip the common prefix, and compare the rest.
	for a != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	switch {
	case len(a) < len(b):
		return a == b[1:]
	case len(a) < 2:
		return true
	}
	return a[1:] == b[1:] || a[0] == b[1] && a[1] == b[0] && a[2:] == b[2:]
}

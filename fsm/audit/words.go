package audit

import (
	"strings"
	"unicode/utf8"

	"acquired/fsm/internal/input"
)

// The rules of this file are part of the hashed format: see docs/reference/audit-format.md.

const (
	// accountPrefix starts the path of a ledger account, which the journal names permanently.
	accountPrefix = "/account/"
	// maxPlainDigits is the length of the longest whole number that cannot be erased. A longer one may
	// be a student number.
	maxPlainDigits = 5
)

// inWord has the bytes of a path's segment, and those of all characters outside ASCII.
var inWord = func() (table [256]bool) {
	const ascii = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._~@+-"
	for c := range table {
		table[c] = c >= utf8.RuneSelf || strings.IndexByte(ascii, byte(c)) >= 0
	}
	return table
}()

// nextErasable returns the bounds of the first erasable word at or after an offset, which is not inside
// a word. Both are len(text) if there is none.
func nextErasable(text string, at int) (start, end int) {
	for at < len(text) {
		if !inWord[text[at]] {
			at = skipSeparator(text, at)
			continue
		}
		start = at
		for at < len(text) && inWord[text[at]] {
			at++
		}
		inPath := start > 0 && text[start-1] == '/'
		if inPath || !isPermanent(text[start:at]) {
			return start, at
		}
	}
	return len(text), len(text)
}

// skipSeparator returns the offset after a byte that is in no word, or after the account that it starts.
func skipSeparator(text string, at int) int {
	if !strings.HasPrefix(text[at:], accountPrefix) || at > 0 && inWord[text[at-1]] {
		return at + 1
	}
	for at < len(text) && (text[at] == '/' || text[at] < utf8.RuneSelf && inWord[text[at]]) {
		at++
	}
	return at
}

// isPermanent reports whether a word outside a path is hashed as it is. The words of a transfer's line
// are, because each erasable word costs two hashes.
func isPermanent(word string) bool {
	switch word {
	case "transfer", "debit", "credit", "amount":
		return true
	}
	if whole, fraction, hasPoint := strings.Cut(word, "."); hasPoint {
		return input.IsDigits(whole) && input.IsDigits(fraction)
	}
	return len(word) <= maxPlainDigits && input.IsDigits(word)
}

// maxPartWords is how many erasable words of a summary, and of details, are in one line. After an
// erasure each has a salt of its own, and the line must still fit a response.
const maxPartWords = 50_000

// partLength returns how many bytes of a text may be in one line.
func partLength(text string, format uint32) int {
	if format < SaltedFormat || len(text) <= 2*maxPartWords {
		return maxPartText
	}
	end := 0
	for range maxPartWords {
		_, end = nextErasable(text, end)
	}
	return min(end, maxPartText)
}

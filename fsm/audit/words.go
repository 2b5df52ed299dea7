package audit

import (
	"strings"
	"unicode/utf8"

	"acquired/fsm/core/input"
)

// The rules of this file are part of the hashed format: see docs/reference/audit-format.md.

const (
	// accountPrefix starts the path of a ledger account, which the journal names permanently.
	accountPrefix = "/account/"
	// maxPlainDigits is the length of the longest whole number that cannot be erased. A longer one may
	// be a student number.
	maxPlainDigits = 5
)

// isWordByte marks the bytes that form words: those allowed in a path segment, and all non-ASCII bytes.
var isWordByte = func() (table [256]bool) {
	const ascii = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._~@+-"
	for c := range table {
		table[c] = c >= utf8.RuneSelf || strings.IndexByte(ascii, byte(c)) >= 0
	}
	return table
}()

// nextErasable returns the bounds of the first erasable word at or after an offset, or len(text) twice if there
// is none. The offset must not be inside a word.
func nextErasable(text string, at int) (start, end int) {
	for at < len(text) {
		if !isWordByte[text[at]] {
			at = skipSeparator(text, at)
			continue
		}
		start = at
		for at < len(text) && isWordByte[text[at]] {
			at++
		}
		inPath := start > 0 && text[start-1] == '/'
		if inPath || !isPermanent(text[start:at]) {
			return start, at
		}
	}
	return len(text), len(text)
}

// skipSeparator returns the offset after a non-word byte. If that byte starts an account's path, it skips the
// whole path.
func skipSeparator(text string, at int) int {
	startsAccount := strings.HasPrefix(text[at:], accountPrefix) && (at == 0 || !isWordByte[text[at-1]])
	if !startsAccount {
		return at + 1
	}
	for at < len(text) && (text[at] == '/' || (text[at] < utf8.RuneSelf && isWordByte[text[at]])) {
		at++
	}
	return at
}

// isPermanent reports whether a word outside a path is hashed directly, and so cannot be erased. That applies
// to the keywords and numbers of a transfer's line, because each erasable word costs two hashes.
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

// maxPartWords is the maximum number of erasable words in the summary, and in the details, of one line. After
// an erasure each word stores its own salt, and the line must still fit in a response.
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

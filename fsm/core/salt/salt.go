// Package salt lets a hash cover a value that may have to be erased. The hash covers the value's salted
// digest. An erasure replaces the value with a pseudonym and its salt with that digest, so the hash
// still holds, and a guess of the value can no longer be checked.
package salt

import (
	"crypto/sha256"
	"strconv"
	"strings"

	"acquired/fsm/core/command"
)

// Size is the length of a salt in bytes.
const Size = 16

// New returns the salt of a new record. It derives from the log entry's entropy, which the state does
// not keep, so the salts of other records reveal nothing about it.
func New(tx *command.Tx, id command.ID) string {
	b := append(make([]byte, 0, 64), tx.Entropy...)
	sum := sha256.Sum256(id.AppendKey(b))
	return string(sum[:Size])
}

// IsErased reports whether a digest has taken the place of a salt.
func IsErased(salt string) bool { return len(salt) == sha256.Size }

// Digest returns what a hash covers of a value. It fails for a malformed salt, and if anything but a
// pseudonym stands in for an erased value.
func Digest(salt, value string) (digest [sha256.Size]byte, ok bool) {
	if IsErased(salt) {
		copy(digest[:], salt)
		return digest, PersonOf(value) != 0
	}
	b := append(make([]byte, 0, 128), salt...)
	return sha256.Sum256(append(b, value...)), len(salt) == Size
}

// Erase returns the salt and the value after an erasure.
func Erase(salt, value string, person uint64) (digest, pseudonym string) {
	sum, _ := Digest(salt, value)
	return string(sum[:]), Pseudonym(person)
}

const pseudonymPrefix = "person-"

// Pseudonym returns the word that replaces a person's erased values.
func Pseudonym(person uint64) string { return pseudonymPrefix + strconv.FormatUint(person, 10) }

// PersonOf is the inverse of Pseudonym. It returns 0 for any other text.
func PersonOf(text string) uint64 {
	person, err := strconv.ParseUint(strings.TrimPrefix(text, pseudonymPrefix), 10, 64)
	if err != nil || Pseudonym(person) != text {
		return 0
	}
	return person
}

// HasPseudonym reports whether a text may contain a pseudonym.
func HasPseudonym(text string) bool { return strings.Contains(text, pseudonymPrefix) }

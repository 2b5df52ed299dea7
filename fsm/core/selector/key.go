package selector

import (
	"hash/crc32"
	"strings"

	"acquired/proto/fault"
)

// PrefixFormat is the first format in which a stored key can have a prefix, as in "example.org/ticket".
const PrefixFormat = 10

const (
	maxPrefixedKey = 128
	alphanumeric   = "abcdefghijklmnopqrstuvwxyz0123456789"
)

// CheckKey validates a key that is to be stored. Keys of the form DOMAIN/NAME follow one rule everywhere.
// checkPlain validates the others, and all keys below PrefixFormat.
func CheckKey(format uint32, key string, checkPlain func(key string) error) error {
	domain, name, hasPrefix := strings.Cut(key, "/")
	if !hasPrefix || format < PrefixFormat {
		return checkPlain(key)
	}
	if len(key) > maxPrefixedKey || !isKeyPart(domain, ".-") || !isKeyPart(name, "._-") {
		return fault.Invalid.New("invalid key %s: a key with a slash must look like example.org/ticket, with at most %d characters: "+
			"a domain of a-z, 0-9 and .- and a name of a-z, 0-9 and ._- that both begin with a letter or digit", fault.Quote(key), maxPrefixedKey)
	}
	return nil
}

// CheckKeys refuses a selector with a key that nothing can have. "Team!=ocean" would otherwise select everything.
func (s Selector) CheckKeys(checkPlain func(key string) error) error {
	for _, key := range s.Keys() {
		if err := CheckKey(PrefixFormat, key, checkPlain); err != nil {
			return err
		}
	}
	return nil
}

func isKeyPart(part, punctuation string) bool {
	return part != "" && strings.Contains(alphanumeric, part[:1]) && strings.Trim(part, alphanumeric+punctuation) == ""
}

// Term returns the label's term in a search index. Labels can share a term, because every candidate is matched
// afterwards. Only the start of a long value counts, which bounds the cost of a write.
func (l Label) Term() uint32 {
	return crc32.ChecksumIEEE([]byte(l.Key + "=" + l.Value[:min(len(l.Value), maxIndexedValue)]))
}

const maxIndexedValue = 512

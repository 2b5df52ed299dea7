package token

import "crypto/rand"

// userCodeAlphabet has no vowels, so that codes cannot spell words, and no characters that look alike.
const userCodeAlphabet = "BCDFGHJKLMNPQRSTVWXZ"

// NewUserCode returns a random code, such as BCDF-GHJK, that the user confirms during a device login.
func NewUserCode() string {
	// Bytes from this value up are drawn again, to avoid modulo bias.
	const unbiasedLimit = 256 / len(userCodeAlphabet) * len(userCodeAlphabet)
	var code [8]byte
	_, _ = rand.Read(code[:]) // never returns an error
	for i := range code {
		for int(code[i]) >= unbiasedLimit {
			_, _ = rand.Read(code[i : i+1])
		}
		code[i] = userCodeAlphabet[int(code[i])%len(userCodeAlphabet)]
	}
	return string(code[:4]) + "-" + string(code[4:])
}

package token

import "crypto/rand"

// loginLetters are those of codes that people compare: no vowels, so no words, and none that look
// alike.
const loginLetters = "BCDFGHJKLMNPQRSTVWXZ"

// NewUserCode returns the code of a device login, such as BCDF-GHJK.
func NewUserCode() string {
	var random [8]byte
	_, _ = rand.Read(random[:]) // ends the process rather than fail
	for i, b := range random {
		for int(b) >= 256/len(loginLetters)*len(loginLetters) { // all letters are as likely
			var again [1]byte
			_, _ = rand.Read(again[:])
			b = again[0]
		}
		random[i] = loginLetters[int(b)%len(loginLetters)]
	}
	return string(random[:4]) + "-" + string(random[4:])
}

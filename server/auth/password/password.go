// Package password implements the stateless parts of password logins: hashes, two-factor codes (TOTP, RFC 6238) and
// recovery codes.
package password

import (
	"crypto/hmac"
	"crypto/sha1" // RFC 6238 has it, and apps know no other
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base32"
	"encoding/binary"
	"fmt"
	"strings"
	"time"
)

// Salt derives a salt from a key and a name. The salt is deterministic, so a retried request produces the same
// hash.
func Salt(key []byte, name string) []byte { return mac(key, "salt "+name)[:saltBytes] }

func mac(key []byte, text string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(text))
	return h.Sum(nil)
}

// stepSeconds is the length of a TOTP time step, during which an authenticator app shows the same code.
const stepSeconds = 30

// Step verifies a TOTP code, and returns the time step that it belongs to. It accepts the codes of the current, the
// previous and the next step. The caller must check whether the step has already been used.
func Step(secret []byte, code string, now time.Time) (step uint64, ok bool) {
	at := uint64(now.Unix() / stepSeconds)
	for _, one := range []uint64{at - 1, at, at + 1} {
		if subtle.ConstantTimeCompare([]byte(Code(secret, one)), []byte(plain(code))) == 1 {
			step, ok = one, true
		}
	}
	return step, ok
}

// Code returns the six-digit TOTP code of a time step, using the dynamic truncation of RFC 4226.
func Code(secret []byte, step uint64) string {
	h := hmac.New(sha1.New, secret)
	h.Write(binary.BigEndian.AppendUint64(nil, step))
	sum := h.Sum(nil)
	from := sum[len(sum)-1] & 0xf
	return fmt.Sprintf("%06d", binary.BigEndian.Uint32(sum[from:])&0x7fffffff%1_000_000)
}

// plain removes the spaces and hyphens that people type in a code, and converts it to upper case.
func plain(code string) string {
	return strings.ToUpper(strings.NewReplacer(" ", "", "-", "").Replace(code))
}

// recoveryLetters is the length of a recovery code: 50 bits.
const recoveryLetters = 10

// RecoveryBytes returns how many random bytes RecoveryCodes needs for count codes, at 5 bits per letter.
func RecoveryBytes(count int) int { return (count*recoveryLetters*5 + 7) / 8 }

// RecoveryCodes encodes random bytes as count recovery codes, in the form that users see: ABCDE-FGHIJ.
func RecoveryCodes(random []byte, count int) (codes []string) {
	text := base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(random)
	for i := range count {
		code := text[i*recoveryLetters:][:recoveryLetters]
		codes = append(codes, code[:recoveryLetters/2]+"-"+code[recoveryLetters/2:])
	}
	return codes
}

// Recovery returns the position of code in codes, counted from 1, or 0 if it is not among them.
func Recovery(codes []string, code string) (number uint32) {
	for i, one := range codes {
		if subtle.ConstantTimeCompare([]byte(plain(one)), []byte(plain(code))) == 1 {
			number = uint32(i + 1)
		}
	}
	return number
}

//go:build !quick

package drive

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/text/unicode/norm"
	"golang.org/x/text/unicode/rangetable"
)

// TestNormalFormsNeverChange fails if a new release of Go or x/text would make nodes disagree about a name.
// Do not update the hash: keep the old behaviour for the formats that have been released.
func TestNormalFormsNeverChange(t *testing.T) {
	const want = "04ca01f97405d099d1cf93a1a636a57b834bfe186fda40e7a8f3438cb94764f1"
	sum := sha256.New()
	record := func(name string) {
		fmt.Fprintln(sum, normalize(norm.NFC, name), normalize(norm.NFD, name))
	}
	rangetable.Visit(stableRunes, func(r rune) {
		isHangul := r >= 0xAC00 && r < 0xAD00
		if p := norm.NFD.PropertiesString(string(r)); p.CCC() != 0 || p.Decomposition() != nil || isHangul {
			// The marks around the character show its combining class, and the decomposed form how it composes.
			record("a\u0345" + string(r) + "\u0334\u0301" + normalize(norm.NFD, string(r)))
		}
	})
	record("a" + strings.Repeat("\u0323\u0301", 40))
	if got := fmt.Sprintf("%x", sum.Sum(nil)); got != want {
		t.Errorf("the normal forms have the hash %s, and had %s", got, want)
	}
	// Unicode 16 composes these.
	if name := "e\u0301\U000105D2\u0307"; normalize(norm.NFC, name) != "\u00e9\U000105D2\u0307" {
		t.Errorf("got %+q, want only the first letter composed", normalize(norm.NFC, name))
	}
}

package password

import (
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"acquired/proto/fault"
)

// Limits of passwords.
const (
	// Min is in characters (Unicode code points).
	Min = 15
	// Max is in bytes.
	Max = 1024
	// minChoices is how many free choices a password must consist of: see choices.
	minChoices = 10
)

// CheckFor refuses a password that is too short, too long or predictable. The user's name counts as predictable.
func CheckFor(name, password string) error {
	if len(password) > Max {
		return fault.Invalid.New("the password has %d bytes, over the limit of %d", len(password), Max)
	}
	// Use the shorter of the lengths before and after normalization, because normalization joins accents to their
	// letters, but also expands ligatures.
	normal := norm.NFKC.String(password)
	if n := min(utf8.RuneCountInString(password), utf8.RuneCountInString(normal)); n < Min {
		return fault.Invalid.New("the password must have at least %d characters, but has %d: try four or five unrelated words", Min, n)
	}
	if choices(strings.ToLower(normal), strings.ToLower(name)) < minChoices {
		return fault.Invalid.New("the password is too predictable: avoid repetition, sequences, common passwords and the user name")
	}
	return nil
}

// commonWords are what the most common long passwords are built from.
var commonWords = strings.Fields(`acquired password passw0rd p@ssw0rd p@ssword passwort passphrase administrator admin
	changeme default letmein welcome iloveyou sunshine princess football baseball superman trustno1 monkey dragon
	master secret login thisis`)

// sequences are the alphabet, the digits, and the rows and columns of common keyboards, in both directions.
var sequences = func() string {
	forward := []rune("abcdefghijklmnopqrstuvwxyz\n01234567890123456789\n!@#$%^&*()_+\n" +
		"qwertyuiopasdfghjklzxcvbnm\nqwertzuiopasdfghjklyxcvbnm\nazertyuiopqsdfghjklmwxcvbn\n" +
		"1qaz2wsx3edc4rfv5tgb6yhn7ujm8ik\nqazwsxedcrfvtgbyhnujmikolp\n1q2w3e4r5t6y7u8i9o0p\n" +
		"a1b2c3d4e5f6g7h8i9\nйцукенгшщзхъфывапролджэячсмитьбю\n")
	backward := slices.Clone(forward)
	slices.Reverse(backward)
	return string(forward) + string(backward)
}()

// choices estimates how hard a password is to guess, by counting the independent pieces that it consists of, up to
// minChoices. A common word, the user's name, a sequence of at least 4 characters and any other character each
// count as one piece. Repeating at least 3 characters of earlier text adds nothing. For example, "password1234!"
// has three pieces.
func choices(password, name string) (count int) {
	words := append([]string{name}, commonWords...)
	for at := 0; at < len(password) && count < minChoices; {
		rest := password[at:]
		_, first := utf8.DecodeRuneInString(rest)
		repeated := longestPrefix(rest, 3, func(prefix string) bool { return strings.Index(password, prefix) < at })
		length := max(first, longestPrefix(rest, 4, func(prefix string) bool { return strings.Contains(sequences, prefix) }))
		for _, word := range words {
			if strings.HasPrefix(rest, word) {
				length = max(length, len(word))
			}
		}
		if repeated < length {
			count++
		}
		at += max(repeated, length)
	}
	return count
}

// longestPrefix returns the length in bytes of the longest prefix that matches, or 0 if it has
// fewer than least characters.
func longestPrefix(text string, least int, matches func(string) bool) (length int) {
	characters := 0
	for ; length < len(text); characters++ {
		_, size := utf8.DecodeRuneInString(text[length:])
		if !matches(text[:length+size]) {
			break
		}
		length += size
	}
	if characters < least {
		return 0
	}
	return length
}

package selector

import (
	"strconv"
	"strings"
	"unicode"

	"acquired/proto/fault"
)

// Limits of a selector.
const (
	// MaxLength is in bytes.
	MaxLength = 4096
	// MaxWords limits the keys and values together.
	MaxWords = 64
)

// Parse parses a selector. The error is a fault.Invalid.
func Parse(text string) (Selector, error) {
	if len(text) > MaxLength {
		return Selector{}, fault.Invalid.New("the selector has %d bytes, and the limit is %d", len(text), MaxLength)
	}
	p := &parser{text: text, rest: text}
	var s Selector
	words := 0
	for more := text != ""; more; more = p.skip(",") {
		r, err := p.requirement()
		if err != nil {
			return Selector{}, err
		}
		s.requirements = append(s.requirements, r)
		words += 1 + len(r.values)
	}
	if p.rest != "" {
		return Selector{}, p.expected("a comma or the end")
	}
	if words > MaxWords {
		return Selector{}, fault.Invalid.New("the selector has %d keys and values, and the limit is %d", words, MaxWords)
	}
	return s, nil
}

// parser holds a selector's text, and the part that is still to be read.
type parser struct{ text, rest string }

func (p *parser) requirement() (r requirement, err error) {
	r.negated = p.skip("!")
	r.key, err = p.requiredWord("a key")
	if err != nil || r.negated {
		return r, err
	}
	r.negated = p.skip("!=")
	if r.negated || p.skip("==") || p.skip("=") {
		value, _ := p.word() // as in Kubernetes, the value may be empty
		r.values = []string{value}
		return r, nil
	}
	r.negated = p.skip("notin")
	if r.negated || p.skip("in") {
		r.values, err = p.set()
	}
	return r, err
}

// set reads "(a,b)".
func (p *parser) set() (values []string, err error) {
	if !p.skip("(") {
		return nil, p.expected("a list in parentheses")
	}
	for more := true; more; more = p.skip(",") {
		value, err := p.requiredWord("a value")
		if err != nil {
			return nil, err
		}
		values = append(values, value)
	}
	if !p.skip(")") {
		return nil, p.expected("a comma or a closing parenthesis")
	}
	return values, nil
}

// skip skips spaces, and then the token if it comes next.
func (p *parser) skip(token string) (found bool) {
	p.rest, found = strings.CutPrefix(strings.TrimLeft(p.rest, " "), token)
	return found
}

// word reads a key or a value, bare or in double quotes.
func (p *parser) word() (word string, found bool) {
	p.rest = strings.TrimLeft(p.rest, " ")
	if quoted, err := strconv.QuotedPrefix(p.rest); err == nil && quoted[0] == '"' {
		p.rest = p.rest[len(quoted):]
		word, _ = strconv.Unquote(quoted)
		return word, true
	}
	after := strings.TrimLeftFunc(p.rest, isBare)
	word, p.rest = p.rest[:len(p.rest)-len(after)], after
	return word, word != ""
}

func (p *parser) requiredWord(what string) (string, error) {
	word, found := p.word()
	if !found {
		return "", p.expected(what)
	}
	return word, nil
}

// isBare reports whether a character needs no quotes. It excludes those that could be meant as an operator or
// a wildcard.
func isBare(c rune) bool {
	return unicode.In(c, unicode.Letter, unicode.Digit, unicode.Mark) || strings.ContainsRune("-_./@:+", c)
}

func (p *parser) expected(what string) error {
	where := "at the end"
	if p.rest != "" {
		where = "before " + fault.Quote(p.rest)
	}
	return fault.Invalid.New(`invalid selector %s: expected %s %s; use key=value, key!=value, key in (a,b), key notin (a,b), key or !key, `+
		`and double quotes around a value with spaces or punctuation`, fault.Quote(p.text), what, where).With("field", "selector")
}

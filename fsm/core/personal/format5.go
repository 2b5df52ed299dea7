package personal

import "slices"

// scrubReasonFormat5 also replaces each word that equals a login.
func (p *Person) scrubReasonFormat5(text string) string {
	unambiguous := Person{Alias: p.Alias, Logins: slices.DeleteFunc(slices.Clone(p.Logins), p.Shares)}
	return unambiguous.ScrubOwn(p.Scrub(text, UnknownTime))
}

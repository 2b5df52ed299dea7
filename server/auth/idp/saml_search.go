package idp

import (
	"slices"
	"strings"
	"unicode"

	"github.com/crewjam/saml"
	"golang.org/x/text/unicode/norm"
)

// Search returns the providers that have every word of the query in a name, a scope or their entity id,
// ignoring case and accents. An empty query matches all.
func (f *Federation) Search(query string) (found []*Provider) {
	words := strings.Fields(fold(query))
	for _, p := range f.Providers {
		if !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(p.searchText, word) }) {
			found = append(found, p)
		}
	}
	return found
}

// fold returns the text in lower case and without accents.
func fold(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Mn, r) {
			return -1
		}
		return unicode.ToLower(r)
	}, norm.NFD.String(text))
}

// searchTextOf returns what Search looks through. It has the provider's names in all languages.
func searchTextOf(p *Provider, extensions []*saml.Extensions) string {
	texts := []string{p.Name, p.EntityID}
	for _, scope := range p.scopes {
		texts = append(texts, scope.Value)
	}
	for _, e := range extensions {
		if e == nil {
			continue
		}
		for _, info := range e.Other {
			for _, child := range info.Children {
				if name := child.XMLName.Local; name == "DisplayName" || name == "Keywords" {
					texts = append(texts, child.CharData)
				}
			}
		}
	}
	return fold(strings.Join(texts, " "))
}

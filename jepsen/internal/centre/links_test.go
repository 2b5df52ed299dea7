package centre_test

import (
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/html"
)

// examples are what is typed into the fields of search forms, by the field's name.
var examples = map[string][]string{
	"q":         {"LOGIN", "busy", "wide", "JOB", "ARRAY_1", "nothing"},
	"principal": {"/user/uni/LOGIN"},
	"path":      {"BUSY", "WIDE"},
	"partition": {"bigmem"},
	"month":     {"MONTH"},
	"from":      {"MONTH-20"},
	"until":     {"MONTH-21"},
	"at":        {"MONTH-20"},
}

// linksOf returns the addresses within the console to which a page's links and search forms lead.
func (s *site) linksOf(t *testing.T, address *url.URL, body string) []*url.URL {
	document, err := html.Parse(strings.NewReader(body))
	check(t, err)
	var references []string
	for element := range document.Descendants() {
		switch {
		case element.Type != html.ElementNode:
		case element.Data == "a":
			references = append(references, attribute(element, "href"))
		case element.Data == "form" && attribute(element, "method") == "get":
			references = append(references, s.submissionsOf(element)...)
		}
	}
	var links []*url.URL
	for _, reference := range references {
		link, err := address.Parse(reference)
		check(t, err)
		if link.Host == address.Host {
			links = append(links, link)
		}
	}
	return links
}

// submissionsOf changes one field of a form at a time, to each of its options or examples.
func (s *site) submissionsOf(form *html.Node) []string {
	defaults, choices := make(url.Values), make(url.Values)
	for field := range form.Descendants() {
		name, value := attribute(field, "name"), attribute(field, "value")
		switch {
		case field.Data == "option":
			choices.Add(attribute(field.Parent, "name"), optionValue(field))
		case field.Data != "input":
		case attribute(field, "type") == "checkbox":
			choices.Add(name, "on")
		default:
			choices[name] = examples[name]
			if value != "" {
				defaults.Set(name, value)
			}
		}
	}
	var references []string
	for _, name := range slices.Sorted(maps.Keys(choices)) {
		for _, choice := range choices[name] {
			query := maps.Clone(defaults)
			query.Set(name, s.expand(choice))
			references = append(references, attribute(form, "action")+"?"+query.Encode())
		}
	}
	return references
}

func attribute(element *html.Node, name string) string {
	for _, a := range element.Attr {
		if a.Key == name {
			return a.Val
		}
	}
	return ""
}

func optionValue(option *html.Node) string {
	hasValue := slices.ContainsFunc(option.Attr, func(a html.Attribute) bool { return a.Key == "value" })
	if hasValue || option.FirstChild == nil {
		return attribute(option, "value")
	}
	return option.FirstChild.Data
}

var (
	number = regexp.MustCompile(`[0-9]+`)
	// The values of these parameters make no other kind of page.
	opaqueParameter = regexp.MustCompile(`cursor|skip|operation`)
)

// featuresOf returns an address's path, alone and with each parameter. Numbers are left out, so all users
// and all ordinary projects have the same features.
func featuresOf(address *url.URL) []string {
	path := number.ReplaceAllString(address.Path, "N")
	features := []string{path}
	if strings.HasPrefix(path, "/tree/") { // every node has the same form
		path = "/tree/"
	}
	for name, values := range address.Query() {
		switch {
		case values[0] == "":
		case opaqueParameter.MatchString(name):
			features = append(features, path+"?"+name)
		default:
			features = append(features, path+"?"+name+"="+number.ReplaceAllString(values[0], "N"))
		}
	}
	slices.Sort(features)
	return features
}

type featureSet map[string]bool

// add reports whether the address has a new feature.
func (set featureSet) add(address *url.URL) bool {
	before := len(set)
	for _, feature := range featuresOf(address) {
		set[feature] = true
	}
	return len(set) > before
}

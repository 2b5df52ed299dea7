package console

import (
	"cmp"
	"html"
	"html/template"
	"log/slog"
	"path"
	"strings"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/person"
)

// Templates write a marker for each user. Once the page is rendered, fillNames looks them all up in one
// call. Nobody can forge a marker, because templates escape "<" in text.

// personMarker matches a marker. The marker's text is the login, because only that text remains if a template puts the
// marker into an HTML attribute.
var personMarker = lazyRegexp(`<span data-(person|login)="([^"<>]*)">[^<>]*</span>`)

func marker(form, principal string) template.HTML {
	if !isUserPath(principal) { // a workload, or a name in another system
		return template.HTML(html.EscapeString(principal))
	}
	return template.HTML(`<span data-` + form + `="` + html.EscapeString(principal) + `">` + html.EscapeString(path.Base(principal)) + `</span>`)
}

func isUserPath(text string) bool { return strings.HasPrefix(text, "/user/") }

// isFormerName reports whether the API has added a remark to a path, such as " (removed)".
func isFormerName(text string) bool { return strings.HasSuffix(text, ")") }

// showPerson shows a user's full name, or else the login.
func showPerson(principal string) template.HTML { return marker("person", principal) }

// showPersonLogin shows a user's full name and login.
func showPersonLogin(principal string) template.HTML { return marker("login", principal) }

// userPath finds the path of a user in a text, without the full stop that may follow it.
var userPath = lazyRegexp(`(?:^|[^\w/.~@+-])(/user/[\w/.~@+-]*[\w~@+-](?: \(removed\)| \(cluster operator\))?)`)

// showNamed shows a text with names in place of the paths of users.
func showNamed(text string) template.HTML {
	var shown strings.Builder
	done := 0
	for _, at := range userPath().FindAllStringSubmatchIndex(text, -1) {
		shown.WriteString(html.EscapeString(text[done:at[2]]))
		shown.WriteString(string(showPerson(text[at[2]:at[3]])))
		done = at[3]
	}
	return template.HTML(shown.String() + html.EscapeString(text[done:]))
}

// fillNames replaces the markers in a rendered page.
func (v *visit) fillNames(page string) string {
	var paths []string
	for _, found := range personMarker().FindAllStringSubmatch(page, -1) {
		paths = append(paths, html.UnescapeString(found[2]))
	}
	v.lookUp(paths)
	return personMarker().ReplaceAllStringFunc(page, func(text string) string {
		found := personMarker().FindStringSubmatch(text)
		principal := html.UnescapeString(found[2])
		shown := `<bdi title="` + found[2] + `">` + html.EscapeString(v.nameOf(principal)) + `</bdi>`
		if known := v.known[principal]; found[1] == "login" && known.GetDisplayName() != "" {
			shown += " <small>" + html.EscapeString(known.Login) + "</small>"
		}
		if v.known[principal].GetDisabled() {
			shown += " <small>(disabled)</small>"
		}
		return shown
	})
}

// lookUp fetches the users with the given paths into the cache v.known. A page is still useful without full names, so a
// failure is only logged.
func (v *visit) lookUp(paths []string) {
	if v.known == nil {
		v.known = make(map[string]*pb.Person)
	}
	var missing []string
	for _, p := range paths {
		if _, ok := v.known[p]; !ok && isUserPath(p) && !isFormerName(p) && len(p) <= person.MaxName {
			v.known[p] = nil
			missing = append(missing, p)
		}
	}
	matches, err := person.Match(v.Context(), pb.NewPeopleClient(v.Caller), missing)
	if err != nil {
		v.site.Log.Debug("look up names", slog.Any("error", err))
	}
	for _, match := range matches {
		v.known[match.Name] = match.Person
	}
}

// hiddenUser is what the API calls a user whom the caller may not View.
const hiddenUser = "/user/~hidden"

// nameOf returns a user's full name, or else the login.
func (v *visit) nameOf(principal string) string {
	switch {
	case principal == hiddenUser:
		return "a hidden user"
	case !isUserPath(principal):
		return principal
	}
	v.lookUp([]string{principal})
	if known := v.known[principal]; known != nil {
		return cmp.Or(known.DisplayName, known.Login)
	}
	return strings.TrimPrefix(principal, "/user/") // removed, or a directory
}

// namesOf is nameOf for many users, with one call.
func (v *visit) namesOf(paths []string) map[string]string {
	v.lookUp(paths)
	names := make(map[string]string, len(paths))
	for _, p := range paths {
		names[p] = v.nameOf(p)
	}
	return names
}

// findPerson returns the path of the user that a filter names, or "" for an empty text. A path is taken as
// it is, because it may be that of a removed user.
func (v *visit) findPerson(text string) (string, error) {
	if text = strings.TrimSpace(text); text == "" {
		return "", nil
	}
	found, err := person.Find(v.Context(), pb.NewPeopleClient(v.Caller), text)
	if f, ok := err.(*fault.Fault); ok && f.Details["reason"] != "" {
		// Return Invalid, because callers would treat NotFound as an empty list.
		return "", fault.Invalid.New("%s For a removed user or a workload, type its path", sentence(f.Message))
	}
	return found, err
}

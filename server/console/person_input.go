package console

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/person"
)

// personKind is a user, typed as a login, an e-mail address or a full name. peopleKind is several.
var (
	personKind = newPersonKind("A login, a full name, or an e-mail address that you can see. Type a part of a name to get suggestions.", func(typed string) []string { return []string{typed} })
	peopleKind = newPersonKind("Logins, full names, or e-mail addresses that you can see, separated by commas.", splitNames)
)

func splitNames(typed string) (names []string) {
	for _, name := range strings.FieldsFunc(typed, func(r rune) bool { return r == ',' || r == ';' || r == '\n' }) {
		if name = strings.TrimSpace(name); name != "" {
			names = append(names, name)
		}
	}
	return names
}

func newPersonKind(help string, split func(string) []string) *kind {
	return &kind{
		read: func(v *visit, _ values, typed string) (string, error) { return v.readPeople(split(typed)) },
		adjust: func(v *visit, _ values, c *control) error {
			c.Help = strings.TrimSpace(c.Help + " " + help)
			return v.suggestPeople(c, split)
		},
		say: func(v *visit, _ values, text string) string {
			paths := splitNames(text)
			v.lookUp(paths)
			for i, p := range paths {
				paths[i] = v.nameOf(p)
			}
			return strings.Join(paths, ", ")
		},
	}
}

// readPeople returns the paths of the users with the names, separated by commas. It leaves a typed path for
// the API to judge, because a request may name a user whom only its approver can see.
func (v *visit) readPeople(names []string) (string, error) {
	matches, err := person.Match(v.Context(), pb.NewPeopleClient(v.Caller), names)
	if err != nil {
		return "", err
	}
	v.applyChoices(matches)
	var paths []string
	for _, match := range matches {
		switch {
		case match.Person != nil:
			paths = append(paths, match.Person.Path)
		case person.IsPath(match.Name):
			paths = append(paths, match.Name)
		case len(match.Candidates) > 0 && match.Reason == "unknown":
			return "", errors.New(fault.Quote(match.Name) + " is not a whole name or login: choose whom you mean")
		case len(match.Candidates) > 0:
			return "", errors.New(match.Problem + ": choose whom you mean")
		case match.Address != "":
			return "", errors.New(match.Problem + ". The address may be hidden from you, so try a name or a login. Somebody who has never logged in can be invited on the project's page")
		default:
			return "", errors.New(match.Problem)
		}
	}
	return strings.Join(paths, ", "), nil
}

// suggestPeople offers the candidates for what was typed. A browser also completes names from the directory,
// if that is small enough to send.
func (v *visit) suggestPeople(c *control, split func(string) []string) error {
	everybody, more, err := v.searchPeople(&pb.SearchPeopleRequest{})("", maxSuggestions)
	if err != nil {
		return err
	}
	for _, p := range everybody {
		if more == "" && !p.Disabled {
			c.Suggestions = append(c.Suggestions, cmp.Or(p.DisplayName, p.Login)+" ("+strings.TrimPrefix(p.Path, "/user/")+")")
		}
	}
	if v.Method != http.MethodPost || c.Value == "" || c.unchanged() {
		return nil
	}
	matches, err := person.Match(v.Context(), pb.NewPeopleClient(v.Caller), split(c.Value))
	c.Choices = v.applyChoices(matches)
	return err
}

// choicePrefix starts the name of the radio buttons for an ambiguous name. The typed name follows it, so a
// choice lapses when the name is edited.
const choicePrefix = "choice:"

// personChoice asks which user a typed name stands for.
type personChoice struct {
	// Field is the name of the radio buttons, and Chosen the path that the form has for it.
	Field, Typed, Chosen string
	Candidates           []*pb.Person
}

// applyChoices resolves each ambiguous match to the candidate that the user selected in the form, if any. It returns
// one personChoice for each ambiguous name, so that the form can show the radio buttons.
func (v *visit) applyChoices(matches []*pb.PersonMatch) (choices []personChoice) {
	for _, match := range matches {
		if len(match.Candidates) == 0 {
			continue
		}
		c := personChoice{Field: choicePrefix + match.Name, Typed: match.Name, Candidates: match.Candidates}
		sent := v.PostFormValue(c.Field)
		if i := slices.IndexFunc(match.Candidates, func(p *pb.Person) bool { return p.Path == sent }); i >= 0 {
			match.Person, c.Chosen = match.Candidates[i], sent
		}
		if !slices.ContainsFunc(choices, func(other personChoice) bool { return other.Field == c.Field }) {
			choices = append(choices, c)
		}
	}
	return choices
}

package console

import (
	"html/template"
	"net/url"
	"slices"
	"strings"

	"acquired/proto/fault"
	"acquired/server/rest"
)

// A filter is a GET form that chooses what its page shows. A page only writes the form and returns any error. If the
// error comes from one of the form's fields, this file shows the form again, with its values and the error.

// filteredRoutes are the pages whose filters can be refused. They must change nothing, and send a file only if their
// address has the parameter format.
var filteredRoutes = []string{
	"GET /accounts/{path...}", "GET /allocations/{$}", "GET /audit", "GET /jobs/{$}", "GET /projects/{path...}", "GET /review",
	"GET /search", "GET /spending/{path...}", "GET /statements/{path...}", "GET /tree/{path...}", "GET /usage", "GET /users/{path...}",
	"GET " + projectReviewsPath,
}

// maxFilterAttempts limits how often one request renders its page. It is more than any filter has fields.
const maxFilterAttempts = 10

// withFilter wraps a page, so that a refused filter comes back.
func withFilter(show func(*visit) error) func(*visit) error {
	return func(v *visit) error {
		if !slices.Contains(filteredRoutes, v.Pattern) {
			return show(v)
		}
		query := v.URL.Query()
		err := checkDayOrder(query.Get("from"), query.Get("until"))
		if err != nil {
			err = aboutInput(err, "until")
		} else {
			err = show(v)
		}
		if !isFilterMistake(err) {
			return err
		}
		mistake, found := v.findMistake(show, formRefusal(err))
		if !found {
			return err
		}
		return v.showWithStatus(rest.Status(mistake.refusal), "refused_filter", mistake.title, "", template.HTML(mistake.form))
	}
}

// isFilterMistake reports whether other values in a filter could avoid an error.
func isFilterMistake(err error) bool {
	return slices.Contains([]fault.Kind{fault.Invalid, fault.NotFound, fault.Denied, fault.Conflict, fault.Exhausted}, fault.KindOf(err))
}

// filterMistake is a refused filter. form is its HTML, with the error in it.
type filterMistake struct {
	refusal     *fault.Fault
	title, form string
}

// findMistake finds the field that has caused a refusal. Unless that is known, it leaves out the parameters one after
// another, from the last, until the page works. That page supplies the form. Its results are not shown, because they
// would be mistaken for those that the user asked for.
func (v *visit) findMistake(show func(*visit) error, refusal *fault.Fault) (_ filterMistake, found bool) {
	typed := v.URL.Query()
	remaining := v.URL.Query()
	suspects := filledParameters(v.URL.RawQuery)
	switch field := refusal.Details["field"]; {
	case typed.Has("format"): // a download must not be repeated with other values
		suspects, remaining = []string{"format"}, url.Values{}
	case typed.Has(field):
		suspects, remaining = []string{field}, url.Values{}
	}
	for _, name := range suspects[:min(len(suspects), maxFilterAttempts)] {
		remaining.Del(name)
		page, err := v.renderWith(show, remaining)
		if isFilterMistake(err) {
			refusal = formRefusal(err)
			continue
		}
		for _, form := range filterForm().FindAllString(page.html, -1) {
			if field := fieldFor(form, name, typed.Get(name)); field != "" {
				return filterMistake{refusal, page.title, markRefused(refill(form, typed), field, refusal)}, true
			}
		}
		break
	}
	return filterMistake{}, false
}

// filledParameters returns the names of the parameters that have a value, last first.
func filledParameters(rawQuery string) (names []string) {
	for _, pair := range slices.Backward(strings.Split(rawQuery, "&")) {
		if name, value, _ := strings.Cut(pair, "="); value != "" {
			names = append(names, name)
		}
	}
	return names
}

// renderedPage is the main part of a page that is not sent.
type renderedPage struct{ title, html string }

// renderWith renders the visit's page for another query.
func (v *visit) renderWith(show func(*visit) error, query url.Values) (renderedPage, error) {
	attempt := *v
	attempt.Request = v.Clone(v.Context())
	attempt.URL.RawQuery = query.Encode()
	attempt.unsent = new(renderedPage)
	err := show(&attempt)
	return *attempt.unsent, err
}

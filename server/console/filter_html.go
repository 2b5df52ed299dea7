package console

import (
	"html"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"acquired/proto/fault"
)

// This file edits the rendered HTML of filters, so that no template has to repeat the page's parameters or make room
// for an error.

// The patterns below match only markup that the templates wrote, because those escape "<" and quotes in text.
var (
	filterForm    = lazyRegexp(`(?s)<form[^>]* method="get".*?</form>`)
	namedControl  = lazyRegexp(`(?s)<input[^>]* name="([^"]*)"[^>]*>|<select name="([^"]*)".*?</select>`)
	optionElement = lazyRegexp(`<option(?: value="([^"]*)")?(?: selected)?>([^<]*)`)
	valueOfInput  = lazyRegexp(` value="[^"]*"| checked\b`)
)

// refill puts the values of a query into a form.
func refill(form string, query url.Values) string {
	form = namedControl().ReplaceAllStringFunc(form, func(control string) string {
		found := namedControl().FindStringSubmatch(control)
		name := found[1] + found[2]
		value := html.EscapeString(query.Get(name))
		switch {
		case !query.Has(name):
			return control
		case strings.HasPrefix(control, "<select"):
			return selectOption(control, query.Get(name))
		case strings.Contains(control, `type="checkbox"`):
			return strings.TrimSuffix(valueOfInput().ReplaceAllString(control, ""), ">") + " checked>"
		}
		return strings.TrimSuffix(valueOfInput().ReplaceAllString(control, ""), ">") + ` value="` + value + `">`
	})
	return keepPlace(form, query)
}

// selectOption makes a select element show a value, which it adds if it is not among the options.
func selectOption(control, value string) string {
	label := html.EscapeString(value)
	control = optionElement().ReplaceAllStringFunc(control, func(option string) string {
		found := optionElement().FindStringSubmatch(option)
		own := found[2]
		if strings.Contains(option, ` value="`) {
			own = found[1]
		}
		selected := ""
		if html.UnescapeString(own) == value {
			selected = " selected"
		}
		return `<option value="` + own + `"` + selected + ">" + found[2]
	})
	if strings.Contains(control, `" selected>`) {
		return control
	}
	return strings.TrimSuffix(control, "</select>") + `<option value="` + label + `" selected>` + label + "</option></select>"
}

// fieldFor returns the name of the field beside which a form shows an error about a parameter, or "" if the form has
// none. For a form that downloads a file, the parameter format stands for its last field.
func fieldFor(form, parameter, value string) (name string) {
	isDownload := parameter == "format" && strings.Contains(form, ` name="format" value="`+html.EscapeString(value)+`"`)
	for _, found := range namedControl().FindAllStringSubmatch(form, -1) {
		own := found[1] + found[2]
		if !strings.Contains(found[0], `type="hidden"`) && (own == parameter || isDownload) {
			name = own
		}
	}
	return name
}

// markRefused marks a field of a form as invalid, and adds the error after it.
func markRefused(form, name string, refusal *fault.Fault) string {
	attribute := ` name="` + name + `"`
	before, after, _ := strings.Cut(form, attribute)
	field, after, _ := strings.Cut(after, "</label>")
	message := `<p class="refusal" id="refusal" role="alert">` + html.EscapeString(sentence(fault.Message(refusal))) + "</p>"
	return before + attribute + ` aria-invalid="true" aria-describedby="refusal" autofocus` + field + "</label>" + message + after
}

// keepPlace adds a hidden input for each parameter of the page that a form has no input for, because a browser replaces
// the whole query. It leaves out cursors, so that the list starts again, and skips a form that leads to another page.
func keepPlace(form string, query url.Values) string {
	start, _, _ := strings.Cut(form, ">")
	if strings.Contains(start, " action=") {
		return form
	}
	form = strings.TrimSuffix(form, "</form>")
	for _, name := range slices.Sorted(maps.Keys(query)) {
		attribute := ` name="` + html.EscapeString(name) + `"`
		isPosition := strings.HasSuffix(name, "cursor") || name == "skip"
		if !isPosition && name != "format" && !strings.Contains(form, attribute) {
			form += `<input type="hidden"` + attribute + ` value="` + html.EscapeString(query.Get(name)) + `">`
		}
	}
	return form + "</form>"
}

// finishForms is finishPage for a page that may have filters.
func (v *visit) finishForms(page string) string {
	if v.Method == http.MethodGet && v.URL.RawQuery != "" {
		page = filterForm().ReplaceAllStringFunc(page, func(form string) string { return keepPlace(form, v.URL.Query()) })
	}
	return v.finishPage(page)
}

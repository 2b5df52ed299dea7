package console

import (
	"net/http"
	"slices"

	"acquired/proto/fault"
	"acquired/server/rest"
)

// fieldRefusal is the error of a form that is part of a page, and not an action. The zero value is no error.
type fieldRefusal struct {
	// input names the input that the error is about. It is empty if the error is about the whole form.
	input, message string
	status         int
}

// refusalOf returns an error as a form with the given inputs shows it. It reports false if the error needs an error
// page or a new login.
func refusalOf(err error, inputs ...string) (fieldRefusal, bool) {
	f := formRefusal(err)
	if f == nil {
		return fieldRefusal{}, false
	}
	refused := fieldRefusal{message: fault.Message(f), status: rest.Status(f)}
	if slices.Contains(inputs, f.Details["field"]) {
		refused.input = f.Details["field"]
	}
	return refused, true
}

// At returns the named input, with the error if it is about that input. The name "" stands for the whole form.
func (r fieldRefusal) At(input string) control {
	if input != r.input {
		return control{Name: input}
	}
	return control{Name: input, Refusal: r.message}
}

// pageStatus returns the HTTP status of the page that has the form.
func (r fieldRefusal) pageStatus() int { return max(r.status, http.StatusOK) }

package console

import (
	"crypto/rand"
	"net/http"
	"strconv"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const termsPath = "/terms"

// termsPage shows the terms of use.
type termsPage struct {
	*pb.TermsResponse
	// Next is the page that the user was going to.
	Next    string
	Refusal string
	// Edits reports that the user may change the terms.
	Edits bool
}

// Once identifies this copy of the form.
func (termsPage) Once() string { return rand.Text() }

// afterTerms calls show if the user has accepted the terms of use, and otherwise redirects to the terms. A submitted
// form always passes, because its text would be lost if the terms had changed while it was being filled in.
func (v *visit) afterTerms(show func(*visit) error) error {
	if v.Method == http.MethodPost || v.URL.Path == termsPath {
		return show(v)
	}
	res, err := pb.NewPeopleClient(v.Caller).Terms(v.Context(), &pb.TermsRequest{WithoutText: true})
	switch {
	// Ignore Unavailable, because some pages, such as the cluster page, must work during an outage.
	case err != nil && fault.KindOf(err) != fault.Unavailable:
		return err
	case res.GetPending():
		return v.goTo(address(termsPath, "next", v.URL.RequestURI()))
	}
	return show(v)
}

func terms(v *visit) error { return showTerms(v, http.StatusOK, "") }

func showTerms(v *visit, status int, refusal string) (err error) {
	page := termsPage{Next: localURL(v.FormValue("next")), Refusal: refusal}
	if page.TermsResponse, err = pb.NewPeopleClient(v.Caller).Terms(v.Context(), &pb.TermsRequest{}); err != nil {
		return err
	}
	if page.Edits, err = v.can("Admin", "/"); err != nil && !isHidden(err) {
		return err
	}
	return v.showWithStatus(status, "terms", "Terms of use", "acquired user terms show", page)
}

func acceptTerms(v *visit) error {
	version, _ := strconv.ParseUint(v.PostFormValue("version"), 10, 64) // the API refuses any but the current one
	_, err := pb.NewPeopleClient(v.Caller).AcceptTerms(v.once(), &pb.AcceptTermsRequest{Version: version})
	if fault.KindOf(err) == fault.Conflict {
		return showTerms(v, http.StatusConflict, fault.Message(err))
	}
	if err != nil {
		return err
	}
	return v.goTo(localURL(v.PostFormValue("next")))
}

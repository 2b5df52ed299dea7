package console

import (
	"net/url"
	"strings"

	pb "acquired/proto/acquired/v1"
)

// devicePage lets the user approve a device login: a login that was started on another device, which shows a code.
type devicePage struct {
	// Code is empty until the user has entered one.
	Code string
	*pb.AskedLoginResponse
	// Answered is "approved" or "denied" after the user has decided.
	Answered string
	// Access explains the scopes that an OpenID client asks for.
	Access  []string
	Refused fieldRefusal
}

func device(v *visit) error {
	page := devicePage{Code: loginCode(v.URL.Query().Get("code")), Answered: v.URL.Query().Get("answered")}
	if page.Code != "" {
		if !v.requireRecentLogin(v.URL.RequestURI()) {
			return nil
		}
		var err error
		if page.AskedLoginResponse, err = v.identity.AskedLogin(v.Context(), &pb.AskedLoginRequest{Code: page.Code}); err != nil {
			return refuseLoginCode(v, page.Code, err)
		}
		page.Access = explainScopes(page.Scopes)
	}
	return v.show("device", "Approve a login", "", page)
}

// refuseLoginCode asks for the code again, with the error beside it.
func refuseLoginCode(v *visit, code string, err error) error {
	refused, ok := refusalOf(err)
	if !ok {
		return err
	}
	refused.input = "code"
	return v.showWithStatus(refused.pageStatus(), "device", "Approve a login", "", devicePage{Code: code, Refused: refused})
}

// loginCode normalizes a typed code to the form ABCD-EFGH.
func loginCode(text string) string {
	text = strings.ToUpper(strings.NewReplacer(" ", "", "-", "").Replace(text))
	if len(text) == 8 {
		return text[:4] + "-" + text[4:]
	}
	return text
}

func answerDevice(v *visit) error {
	code, deny := loginCode(v.PostFormValue("code")), v.PostFormValue("answer") != "approve"
	if !v.requireRecentLogin("/device?code=" + url.QueryEscape(code)) {
		return nil
	}
	_, err := v.identity.AnswerLogin(v.Context(), &pb.AnswerLoginRequest{Code: code, Deny: deny})
	if err != nil {
		return refuseLoginCode(v, code, err)
	}
	if deny {
		return v.goTo("/device?answered=denied")
	}
	return v.goTo("/device?answered=approved")
}

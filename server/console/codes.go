package console

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"rsc.io/qr"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/rest"
)

// This file sets up two-factor login, on the profile page or during a login that requires it.

// codesPage shows the secret for the authenticator app, and afterwards the recovery codes.
type codesPage struct {
	*pb.NewCodesResponse
	// Drawing is the QR code for the app, as an SVG path.
	Drawing  string
	Size     int
	Recovery []string
	Refused  fieldRefusal
	// Replaces reports that two-factor login was already on.
	Replaces bool
}

func drawCodes(codes *pb.NewCodesResponse, refused fieldRefusal) (codesPage, error) {
	page := codesPage{NewCodesResponse: codes, Refused: refused}
	drawing, err := qr.Encode(codes.Address, qr.M)
	if err != nil {
		return page, err
	}
	page.Size = drawing.Size + 8 // with the margin that readers need
	var squares strings.Builder
	for y := range drawing.Size {
		for x := range drawing.Size {
			if drawing.Black(x, y) {
				squares.WriteString("M" + strconv.Itoa(x) + " " + strconv.Itoa(y) + "h1v1h-1z")
			}
		}
	}
	page.Drawing = squares.String()
	return page, nil
}

// postedCodes returns the secret that a submitted set-up form has shown, or nil. The form carries it in a hidden input,
// because no call may return the secret of an id: ids are stored.
func postedCodes(r *http.Request, id string) *pb.NewCodesResponse {
	address, err := url.Parse(r.PostFormValue("otpauth"))
	if err != nil || address.Scheme != "otpauth" {
		return nil
	}
	return &pb.NewCodesResponse{Id: id, Secret: address.Query().Get("secret"), Address: r.PostFormValue("otpauth")}
}

func newCodes(v *visit) error {
	if !v.requireRecentLogin("/me/codes") {
		return nil
	}
	codes, err := v.identity.NewCodes(v.Context(), &pb.NewCodesRequest{})
	if err != nil {
		return v.refuseOnProfile(err)
	}
	return askForCode(v, codes, fieldRefusal{})
}

func askForCode(v *visit, codes *pb.NewCodesResponse, refused fieldRefusal) error {
	page, err := drawCodes(codes, refused)
	if err != nil {
		return err
	}
	if page.Replaces, err = v.hasCodes(v.Context()); err != nil {
		return err
	}
	return v.showWithStatus(refused.pageStatus(), "codes", "Set up two-factor login", "", page)
}

// hasCodes reports whether the user has two-factor login.
func (v *visit) hasCodes(ctx context.Context) (bool, error) {
	login, err := v.identity.Password(ctx, &pb.PasswordRequest{Principal: v.Me.Principal})
	return login.GetCodes(), err
}

func setCodes(v *visit) error {
	if !v.loggedInRecently() {
		const notice = "The two-factor set-up was not saved. After you log in, scan the new QR code, and delete the one that you just scanned from your app."
		return v.confirm(notice, v.loginAgain("/me/codes"))
	}
	id := v.PostFormValue("id")
	key := repeatKeyOf(v.Request, v.site.cookie(v.Request, sessionCookie))
	page, _, err := v.site.codeSetups.answer(key, func() (page codesPage, keep time.Duration, err error) {
		// A second click cancels the first request, whose answer it needs.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(v.Context()), pageTimeout)
		defer cancel()
		if page.Replaces, err = v.hasCodes(ctx); err != nil {
			return page, 0, err
		}
		set, err := v.identity.SetCodes(ctx, &pb.SetCodesRequest{Id: id, Code: v.PostFormValue("code")})
		page.Recovery = set.GetRecoveryCodes()
		return page, recentLoginWindow, err
	})
	if err == nil {
		return v.show("codes", "Recovery codes", "", page)
	}
	refused, ok := refusalOf(err, "code")
	codes := postedCodes(v.Request, id)
	if !ok || codes == nil {
		return err
	}
	return askForCode(v, codes, refused)
}

// firstCodesPage sets up two-factor login for a user who cannot log in without it.
type firstCodesPage struct {
	codesPage
	loginForm
}

// askFirstCode shows the secret for the authenticator app, with a form that submits the login again with a code.
func (s *site) askFirstCode(w http.ResponseWriter, r *http.Request, form loginForm, codes *pb.NewCodesResponse, refused fieldRefusal) {
	page, err := drawCodes(codes, refused)
	if err != nil {
		s.refuse(w, r, err)
		return
	}
	s.write(w, refused.pageStatus(), "first_codes", content{Title: "Set up two-factor login", Data: firstCodesPage{page, form}})
}

// firstCodeRefusal words a refused login for the set-up form. The API does not say which of the two inputs was wrong.
func firstCodeRefusal(err error) fieldRefusal {
	refused := fieldRefusal{message: err.Error(), status: rest.Status(err)}
	if fault.KindOf(err) == fault.Unauthenticated {
		refused.input = "code"
		refused.message = "the password or the code is wrong: enter your password again, with the code that the app shows now"
	}
	return refused
}

func (s *site) showFirstRecoveryCodes(w http.ResponseWriter, form loginForm, recovery []string) {
	s.write(w, http.StatusOK, "first_codes", content{Title: "Recovery codes", Data: firstCodesPage{codesPage{Recovery: recovery}, form}})
}

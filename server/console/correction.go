package console

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"

	"google.golang.org/protobuf/proto"

	"acquired/server/shared/frontend/advice"
	"acquired/server/shared/frontend/correction"
)

// A correction is an API call that changes past charges, such as a refund or a credit. This file previews a correction
// in its form, and shows its effects on the page that follows.

// previewInput is the name of the Preview button.
const previewInput = "preview"

// CanPreview reports whether the form has a preview, and its user may make the change.
func (f *form) CanPreview() bool {
	return !f.Request && (correction.NewResponse(f.call) != nil || f.changesAccess() || f.previewsFacts && f.hasVisibleControls())
}

func (f *form) hasVisibleControls() bool {
	return slices.ContainsFunc(f.Controls, func(c control) bool { return c.Type != "hidden" })
}

// addFirstPreview adds the preview with which a form opens. The form also works without one.
func (f *form) addFirstPreview(v *visit) {
	if f.firstPreview == nil || f.Request {
		return
	}
	shown := values{}
	for _, c := range f.Controls {
		shown[c.Name] = c.Value
	}
	if res, err := f.firstPreview(v, shown); err == nil {
		f.Preview = &correctionTable{Summary: correction.Summarize(res)}
	}
}

// showPreview shows the form again, with what submitting it would do.
func (f *form) showPreview(v *visit, req proto.Message) (err error) {
	if f.previewsFacts {
		f.Hint = "This is a preview. Nothing has been changed yet."
		return f.show(v, http.StatusOK)
	}
	if f.changesAccess() {
		if f.AccessPreview, err = v.previewAccess(req, false); err != nil {
			return err
		}
		return f.show(v, http.StatusOK)
	}
	res, err := correction.Preview(v.Context(), v, f.call, req)
	if err != nil {
		return err
	}
	f.Preview = &correctionTable{Summary: correction.Summarize(res)}
	return f.show(v, http.StatusOK)
}

// A correctionTable is what the template "correction" shows.
type correctionTable struct {
	correction.Summary
	Advice []string
}

// correctionCookie carries the table of a correction to the next page, as noticeCookie does a confirmation.
const correctionCookie, maxCorrectionBytes = "acquired-correction", 2800

// rememberCorrection stores the effects of a correction in a cookie, for the next page to show. It drops rows until the
// table fits. It does nothing for a response that is not a correction.
func (v *visit) rememberCorrection(response proto.Message) {
	res, isCorrection := response.(correction.Response)
	if !isCorrection {
		return
	}
	whole := correctionTable{correction.Summarize(res), advice.FreedAllocations(v.Context(), v, res)}
	encoded, _ := json.Marshal(whole) // it has only strings
	for rows := 16; len(encoded) > maxCorrectionBytes; rows-- {
		encoded, _ = json.Marshal(whole.shortened(rows))
	}
	v.site.setCookie(v.w, correctionCookie, base64.RawURLEncoding.EncodeToString(encoded), 60)
}

func (t correctionTable) shortened(rows int) (short correctionTable) {
	short.Effects = t.Effects[:min(rows, len(t.Effects))]
	short.Advice = t.Advice[:min(rows, len(t.Advice))]
	omitted := len(t.Effects) + len(t.Advice) - len(short.Effects) - len(short.Advice)
	short.Incomplete = fmt.Sprintf("Lines that do not fit here: %d. The monthly file has all payments and refunds. %s", omitted, t.Incomplete)
	return short
}

// takeCorrection returns the table that rememberCorrection stored, or nil, and deletes the cookie.
func (v *visit) takeCorrection() *correctionTable {
	encoded, _ := base64.RawURLEncoding.DecodeString(v.site.cookie(v.Request, correctionCookie))
	table := new(correctionTable)
	if json.Unmarshal(encoded, table) != nil {
		return nil
	}
	v.site.setCookie(v.w, correctionCookie, "", -1)
	return table
}

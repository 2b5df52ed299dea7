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
		f.Preview = tableOf(res)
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
	f.Preview = tableOf(res)
	return f.show(v, http.StatusOK)
}

// A correctionTable is what the template "correction" shows.
type correctionTable struct {
	correction.Summary
	// Totals add up the effects of each kind, if there are several of any. They have no account or project.
	Totals []correction.Effect
	Advice []freedAdvice
}

// freedAdvice says what a refunded allocation can pay now. Address is that of the form that does it, or empty.
type freedAdvice struct{ Text, Link, Address string }

func tableOf(res correction.Response) *correctionTable {
	t := &correctionTable{Summary: correction.Summarize(res)}
	for _, effect := range t.Effects {
		i := slices.IndexFunc(t.Totals, func(sum correction.Effect) bool { return sum.Kind == effect.Kind && sum.Asset == effect.Asset })
		if i < 0 {
			i = len(t.Totals)
			t.Totals = append(t.Totals, correction.Effect{Kind: effect.Kind, Asset: effect.Asset})
		}
		t.Totals[i].Amount = new(total).add(t.Totals[i].Amount, effect.Amount).String()
	}
	if len(t.Totals) == len(t.Effects) {
		t.Totals = nil
	}
	return t
}

func (t *correctionTable) addAdvice(bills []advice.FreedBill) {
	for _, bill := range bills {
		shown := freedAdvice{Text: bill.Finding}
		if bill.Project != "" {
			shown.Link = "Move paid charges of " + bill.Project + " for " + billRef{bill.Project, bill.Resource, bill.Month}.String()
			shown.Address = formAddress("move-charges", "project", bill.Project, "resource", resourceName(bill.Resource), "charged-month", bill.Month.Format(monthLayout))
		}
		t.Advice = append(t.Advice, shown)
	}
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
	whole := tableOf(res)
	whole.addAdvice(advice.FreedBills(v.Context(), v, res))
	encoded, _ := json.Marshal(whole) // it has only strings
	for rows := 16; len(encoded) > maxCorrectionBytes; rows-- {
		encoded, _ = json.Marshal(whole.shortened(rows))
	}
	v.site.setCookie(v.w, correctionCookie, base64.RawURLEncoding.EncodeToString(encoded), 60)
}

// keptTotals is how many totals always fit into the cookie.
const keptTotals = 4

func (t correctionTable) shortened(rows int) (short correctionTable) {
	short.Effects = t.Effects[:min(rows, len(t.Effects))]
	short.Advice = t.Advice[:min(rows, len(t.Advice))]
	// A few totals stay even without any row.
	short.Totals = t.Totals[:min(rows+keptTotals, len(t.Totals))]
	const note = "This table shows only %d of the %d changes. The monthly file for the finance office has all payments and refunds. %s"
	short.Incomplete = fmt.Sprintf(note, len(short.Effects), len(t.Effects), t.Incomplete)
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

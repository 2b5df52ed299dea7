package console

import (
	"bytes"
	"compress/flate"
	"encoding/base64"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
)

// A draft is a form that was submitted after its user's login had ended. The browser keeps it, in a
// cookie, so it survives every kind of login and any node can resume it.

const (
	draftCookie  = "acquired-draft"
	draftSeconds = 60 * 60
	// maxDraftBytes is below the 4 KiB at which browsers drop a cookie.
	maxDraftBytes = 3800

	// The hidden input that names a form's user, and the one that asks to show a draft again.
	userInput, resumeInput = "filled-by", "resume"

	draftNotice = "your login had expired, so this was not submitted: check it, and submit it again"
)

// draftOf returns the submitted form without its secrets, or nil if it is not one that can be resumed.
func draftOf(r *http.Request) url.Values {
	a, isAction := actions[r.PathValue("action")]
	if r.URL.Path == classPath {
		isAction = true
		_ = r.ParseMultipartForm(maxClassBytes) // a form that is malformed has no draft
	}
	if r.Method != http.MethodPost || !r.PostForm.Has(userInput) || !isAction && !strings.HasPrefix(r.URL.Path, "/requests/") {
		return nil
	}
	draft := maps.Clone(r.PostForm)
	draft.Del(resumeInput)
	for _, in := range a.inputs {
		if in.control(a.newRequest(), "").Type == "password" || isPrivateKey(draft.Get(in.name())) {
			draft.Del(in.name())
		}
	}
	return draft
}

// askForLogin redirects to the login page, which later returns the user to the current page. A submitted form is saved
// as a draft if possible.
func (s *site) askForLogin(w http.ResponseWriter, r *http.Request) {
	query := url.Values{"next": {"/"}}
	if r.Method == http.MethodGet {
		query.Set("next", r.URL.RequestURI())
	} else if r.Referer() != "" {
		query.Set("next", referringPage(r))
		query.Set("expired", "lost")
	}
	if draft := draftOf(r); draft != nil {
		packed := pack(r.URL.Path + "?" + draft.Encode())
		// The draft is too large for a cookie. Return a page that holds it, while the user logs in in another tab.
		if len(packed) > maxDraftBytes {
			s.write(w, http.StatusForbidden, "draft", content{Title: "Log in again", Data: draft})
			return
		}
		s.setCookie(w, draftCookie, packed, draftSeconds)
		query = url.Values{"next": {r.URL.Path + "?" + resumeInput}, "expired": {"kept"}}
	}
	http.Redirect(w, r, "/login?"+query.Encode(), http.StatusSeeOther)
}

// referringPage returns the page of this site from which a form was posted, or "/". A page at the form's own path is
// left out, because it may be the response to an earlier POST, which cannot be opened again.
func referringPage(r *http.Request) string {
	page, err := url.Parse(r.Referer())
	if err != nil || page.Host != r.Host || page.Path == r.URL.Path {
		return "/"
	}
	return localURL(page.RequestURI())
}

// takeDraft returns the draft that this page was opened to resume, or nil, and deletes its cookie. It never returns a
// draft that another user filled in.
func (v *visit) takeDraft() url.Values {
	if !v.URL.Query().Has(resumeInput) {
		return nil
	}
	page, query, _ := strings.Cut(unpack(v.site.cookie(v.Request, draftCookie)), "?")
	draft, err := url.ParseQuery(query)
	if err != nil || page != v.URL.Path {
		return nil
	}
	v.site.setCookie(v.w, draftCookie, "", -1)
	if draft.Get(userInput) != v.Me.Principal {
		return nil
	}
	return draft
}

func pack(text string) string {
	var packed bytes.Buffer
	w, _ := flate.NewWriter(&packed, flate.DefaultCompression) // only a bad level fails
	_, _ = io.WriteString(w, text)                             // a buffer takes everything
	_ = w.Close()
	return base64.RawURLEncoding.EncodeToString(packed.Bytes())
}

// unpack returns "" for anything that pack did not make from a form.
func unpack(packed string) string {
	const limit = 4 * maxFormBytes
	r := flate.NewReader(base64.NewDecoder(base64.RawURLEncoding, strings.NewReader(packed)))
	text, err := io.ReadAll(io.LimitReader(r, limit))
	if err != nil || len(text) == limit {
		return ""
	}
	return string(text)
}

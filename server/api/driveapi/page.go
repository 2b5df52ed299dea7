package driveapi

import (
	_ "embed"
	"errors"
	"html/template"
	"net/http"
	"strings"
	"unicode/utf8"

	"acquired/fsm/drive"
	"acquired/proto/fault"
	"acquired/server/rest"
	"acquired/server/shared/textfile"
)

// page is what a browser sees of a folder or a link. A link that only accepts files has no Listing.
type page struct {
	Title           string
	Notice, Refusal string
	Listing         *listing
	// Parent is the address of the folder above, if the link includes it.
	Parent string
	// Form and Zip offer an upload, and the whole folder as one download. Back leads from an upload to its folder.
	Form, Zip, Back bool
}

// uploadTitle heads a page that has only the form. It does not name the folder, which its visitor may be unable to read.
const uploadTitle = "Upload a file"

// The page has its own styles, because the host of files does not serve the console's.
//
//go:embed page.html
var pageSource string

var pageTemplate = template.Must(template.New("").Funcs(template.FuncMap{"size": textfile.FormatSize}).Parse(pageSource))

func isBrowser(r *http.Request) bool { return strings.Contains(r.Header.Get("Accept"), "text/html") }

func isWget(r *http.Request) bool { return strings.HasPrefix(strings.ToLower(r.UserAgent()), "wget") }

// wantsHTML reports whether to send an HTML page instead of JSON. wget accepts any type, but gets HTML because it can
// only follow the links of a page.
func wantsHTML(r *http.Request) bool {
	return isBrowser(r) || isWget(r) && !strings.Contains(r.Header.Get("Accept"), "application/json")
}

func setPageHeaders(h http.Header) {
	h.Set("Content-Security-Policy", "sandbox allow-downloads allow-forms; default-src 'none'; style-src 'unsafe-inline'")
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Vary", "Accept, User-Agent")
}

func writePage(w http.ResponseWriter, status int, p page) error {
	setPageHeaders(w.Header())
	w.WriteHeader(status)
	_ = pageTemplate.Execute(w, p) // fails only if the client has gone
	return nil
}

// writeRefusalPage explains an error of a link to a person, with the status that a program would get.
func writeRefusalPage(w http.ResponseWriter, err error) error {
	p := page{Title: "The request failed", Refusal: "Internal error."}
	if errors.Is(err, fault.NotFound) {
		p.Title = "This link does not work"
		p.Refusal = "It may have expired or been revoked, or the file may have been removed. Check that the address is complete, or ask its sender for a new link."
	} else if f, ok := errors.AsType[*fault.Fault](err); ok {
		message := fault.Message(f)
		_, first := utf8.DecodeRuneInString(message)
		p.Refusal = strings.ToUpper(message[:first]) + message[first:] + "."
	}
	status := rest.Status(err)
	if status == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", "1")
	}
	forgetFile(w)
	return writePage(w, status, p)
}

// whyNotUploaded words the refusal of an upload for the visitor of a link, who knows its files only by their names.
func whyNotUploaded(err error, l drive.Link) string {
	if f, ok := errors.AsType[*fault.Fault](err); ok && f.Details["limit"] == "link" {
		return "the file is larger than what this link still accepts. Ask its sender for a new link"
	}
	return strings.ReplaceAll(fault.Message(err), strings.TrimSuffix(l.Root(), "/")+"/", "")
}

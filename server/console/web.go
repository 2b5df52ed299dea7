package console

import (
	"context"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"

	"google.golang.org/grpc/metadata"

	"acquired/fsm/core/unit"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/api/oauthapi"
	"acquired/server/api/sourceapi"
	"acquired/server/rest"
	"acquired/server/shared/textfile"
	"acquired/server/transport/call"
	"acquired/server/transport/lane"
	"acquired/server/transport/limit"
)

// Config configures the console.
type Config struct {
	// URL is where browsers reach the node.
	URL *url.URL
	// API serves the calls that pages make.
	API *rest.Handler
	// Lanes returns where a user's pages take turns with other expensive reads. Nil renders them at once.
	Lanes func(ctx context.Context, principal string, isOperator bool, method string) *lane.Call
	Log   *slog.Logger
	// Provider logs people in to other applications. Nil disables its pages.
	Provider *oauthapi.Provider
	// Upload stores the body of a request as a file. Nil disables uploads.
	Upload func(http.ResponseWriter, *http.Request, pb.DriveClient, *pb.NewUpload) error
	// Zip sends a folder, or only some paths below it, as one file. Nil disables that.
	Zip func(w http.ResponseWriter, r *http.Request, api pb.DriveClient, folder string, only ...string) error
	// ReadStart returns the first bytes of a file, as a download would. Nil disables previews of text.
	ReadStart func(ctx context.Context, w http.ResponseWriter, api pb.DriveClient, file *pb.StatFileRequest, limit int64) ([]byte, error)
	// Sources runs logins through identity providers. Nil disables them.
	Sources *sourceapi.API
	// Start, for development mode, returns the credential with which /start/KEY logs the browser in.
	// Nil disables that page.
	Start func(ctx context.Context, key string) (credential string, err error)
	// Centre returns the centre's name and help address, without a login or a leader. It may be nil.
	Centre func() *pb.CentreResponse
	// Sample makes every page say that it shows sample data.
	Sample bool
}

//go:embed templates/*.html style.css
var files embed.FS

// site serves the pages.
type site struct {
	Config
	style []byte
	// styleName is the URL path of the style sheet. It includes a hash of the content, so browsers can cache it
	// forever.
	styleName string
	// uploadBuffers counts the uploads that hold a file in memory, by user.
	uploadBuffers *limit.Budget
	// scriptAddresses has the URL path of each script, by its name in pageScripts.
	scriptAddresses map[string]string
	// logins and codeSetups answer a repeated form that has a two-factor code.
	logins      rememberedAnswers[*pb.Credential]
	codeSetups  rememberedAnswers[codesPage]
	submissions *submissions
}

// New returns the console's handler.
func New(config Config) (http.Handler, error) {
	style, err := files.ReadFile("style.css")
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(style)
	s := &site{Config: config, style: style, styleName: "/style-" + hex.EncodeToString(sum[:6]) + ".css"}
	s.uploadBuffers = limit.NewBudget(maxUploadBuffers, maxUploadBuffersPerUser)
	s.submissions = newSubmissions()
	routes, err := s.routes()
	if err != nil {
		return nil, err
	}
	return s.guard(routes), nil
}

// policy is the content security policy. A page may load only the console's own styles and images, may not run scripts
// unless allowScripts adds them, and may not be shown in a frame.
const policy = "default-src 'none'; style-src 'self'; img-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

// guard sets security headers and validates the request, for every page.
func (s *site) guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Referrer-Policy", "same-origin")
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Cache-Control", "no-store")
		if s.URL.Scheme == "https" {
			h.Set("Strict-Transport-Security", "max-age=31536000")
		}
		if !s.isOwnHost(r.Host) { // cookies and forms belong to one host
			http.Error(w, "The console is at "+s.URL.String(), http.StatusMisdirectedRequest)
			return
		}
		limit := int64(maxFormBytes)
		if r.URL.Path == samlPath {
			limit = maxSAMLBytes
		}
		if r.URL.Path == classPath || r.URL.Path == "/do/set-terms" || r.URL.Path == projectReviewForm {
			limit = maxClassBytes
		}
		if !isUpload(r) {
			r.Body = http.MaxBytesReader(w, r.Body, limit)
		}
		if err := parseInput(r, limit); err != nil {
			s.refuse(w, r, err)
			return
		}
		relaxForClients(h, r)
		next.ServeHTTP(w, r)
	})
}

// isOwnHost reports whether a Host header names the console, with or without the default port.
func (s *site) isOwnHost(host string) bool {
	defaultPort := ":443"
	if s.URL.Scheme == "http" {
		defaultPort = ":80"
	}
	return strings.EqualFold(strings.TrimSuffix(host, defaultPort), strings.TrimSuffix(s.URL.Host, defaultPort))
}

const maxFormBytes = 64 << 10

// parseInput parses the query and the form up front, because net/http's accessors silently drop
// malformed and repeated parameters.
func parseInput(r *http.Request, limit int64) error {
	if err := r.ParseForm(); err != nil {
		return fault.Invalid.New("the URL or the form is malformed, or larger than %s: %v", textfile.FormatSize(uint64(limit)), err)
	}
	for name, values := range r.URL.Query() {
		// The OAuth authorization endpoint is exempt, because it reports a repeated parameter to its client itself.
		if len(values) > 1 && r.URL.Path != oauthapi.AuthorizePath {
			return fault.Invalid.New("the parameter %.60q is given %d times", name, len(values))
		}
	}
	return nil
}

func (s *site) serveStyle(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/css; charset=utf-8")
	w.Header().Set("Cache-Control", "public, max-age=31536000, immutable")
	_, _ = w.Write(s.style)
}

// visit is one request by a logged-in user.
type visit struct {
	*http.Request
	site *site
	w    http.ResponseWriter
	*rest.Caller
	Me *pb.WhoamiResponse
	// connection is cancelled when the client disconnects. Unlike the request's context, it has no pageTimeout.
	connection context.Context
	// known caches the users that were looked up, by path. A nil value means that the user was not found.
	known map[string]*pb.Person
	// titles, units and knownAudience cache project titles, resource units and the result of audience.
	titles        map[string]string
	units         map[string]unit.Unit
	knownAudience *audience
	// unsent, if set, receives the page in place of the browser.
	unsent *renderedPage
	// unchanged is the precondition of a submitted form.
	unchanged call.Precondition

	identity   pb.IdentityClient
	acl        pb.AclClient
	ledger     pb.LedgerClient
	project    pb.ProjectClient
	claim      pb.ClaimClient
	request    pb.RequestClient
	cluster    pb.ClusterClient
	job        pb.JobClient
	usage      pb.UsageClient
	allocation pb.AllocationClient
	drive      pb.DriveClient
	history    pb.HistoryClient
	permission pb.PermissionClient
}

// newVisit connects a request to the API. A visit is for one goroutine.
func (s *site) newVisit(w http.ResponseWriter, r *http.Request) *visit {
	c := s.as(r)
	return &visit{
		Request: r, site: s, w: w, Caller: c, titles: make(map[string]string), units: make(map[string]unit.Unit),
		identity: pb.NewIdentityClient(c), acl: pb.NewAclClient(c), ledger: pb.NewLedgerClient(c), project: pb.NewProjectClient(c),
		claim: pb.NewClaimClient(c), request: pb.NewRequestClient(c), cluster: pb.NewClusterClient(c), job: pb.NewJobClient(c), usage: pb.NewUsageClient(c),
		allocation: pb.NewAllocationClient(c), drive: pb.NewDriveClient(c), history: pb.NewHistoryClient(c), permission: pb.NewPermissionClient(c),
	}
}

// pageTimeout limits the API calls of one page together.
const pageTimeout = 15 * time.Second

// page serves a page to a logged-in user, and redirects anyone else to the login page.
func (s *site) page(show func(*visit) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), pageTimeout)
		defer cancel()
		v := s.newVisit(w, r.WithContext(ctx))
		v.connection = r.Context()
		err := v.identify()
		if err == nil {
			err = v.afterTerms(withFilter(show))
		}
		if errors.Is(err, fault.Unauthenticated) {
			if isUpload(r) { // as in formfile.Discard, but within the port's deadline, because nobody is logged in
				_, _ = io.Copy(io.Discard, r.Body)
			}
			s.askForLogin(w, r)
			return
		}
		if err != nil {
			v.refuse(err)
		}
	}
}

// identify sets Me with a linearizable read, which confirms the node's state for the rest of the page.
func (v *visit) identify() (err error) {
	ctx := v.Context()
	// Operators need this page during an outage, so it does not wait for a leader, and then accepts old permissions.
	isClusterPage := v.Method == http.MethodGet && v.URL.Path == "/cluster"
	if isClusterPage {
		ctx = call.WithoutHold(ctx)
	}
	v.Me, err = v.identity.Whoami(ctx, &pb.WhoamiRequest{})
	v.Confirmed = err == nil
	if isClusterPage && errors.Is(err, fault.Unavailable) {
		v.Request = v.WithContext(metadata.AppendToOutgoingContext(ctx, "acquired-read", "any"))
		v.Me, err = v.identity.Whoami(v.Context(), &pb.WhoamiRequest{})
	}
	return err
}

// content is what a template is given.
type content struct {
	Style, Title string
	Scripts      []string
	Centre       branding
	// At is the current entry of Menu.
	At   string
	Menu []part
	// Me is nil if the user is not logged in.
	Me *pb.WhoamiResponse
	// Command is the equivalent command line.
	Command string
	// Notice confirms the action that led here.
	Notice string
	// Undo takes that action back, or is nil.
	Undo *undo
	// Warnings came with that action.
	Warnings []string
	// Correction is what that action has done with money, or nil.
	Correction *correctionTable
	// Sample is Config.Sample.
	Sample bool
	Data   any
	// finish completes the rendered page. It is nil if the user is not logged in.
	finish func(page string) string
	// inLane runs the rendering. It is nil for error pages and if the user is not logged in.
	inLane func(render func()) error
}

// show answers with a page.
func (v *visit) show(name, title, command string, data any) error {
	return v.showWithStatus(http.StatusOK, name, title, command, data)
}

func (v *visit) showWithStatus(status int, name, title, command string, data any) error {
	if v.unsent != nil {
		var b strings.Builder
		err := renderPage(&b, name, "main", content{Title: title, Me: v.Me, Data: data})
		*v.unsent = renderedPage{title, b.String()}
		return err
	}
	notice, _ := url.QueryUnescape(v.site.cookie(v.Request, noticeCookie))
	if notice != "" {
		v.site.setCookie(v.w, noticeCookie, "", -1)
	}
	v.site.write(v.w, status, name, content{
		Title: title, At: partOf(v.URL.Path), Menu: v.menu(), Me: v.Me, Command: command, Data: data, finish: v.finishForms,
		Notice: notice, Undo: v.takeUndo(), Warnings: v.takeWarnings(), Correction: v.takeCorrection(), inLane: v.inLane,
	})
	return nil
}

// inLane renders a page in one of the node's lanes. The result of a form does not wait, because it may show a secret that
// has just been created.
func (v *visit) inLane(render func()) error {
	if v.site.Lanes == nil || v.Me == nil || v.Method == http.MethodPost {
		render()
		return nil
	}
	return v.InLane(v.site.Lanes(v.Context(), v.Me.Principal, v.Me.Operator, "console"), render)
}

// noticeCookie carries a confirmation to the next page. Browsers drop cookies over 4 KiB.
const noticeCookie, maxNoticeBytes = "acquired-notice", 1000

// confirm is goTo with a notice for the next page.
func (v *visit) confirm(notice, address string) error {
	if len(notice) > maxNoticeBytes {
		notice = "Done."
	}
	v.site.setCookie(v.w, noticeCookie, url.QueryEscape(notice), 60)
	return v.goTo(address)
}

// goTo redirects the browser after a successful form submission.
func (v *visit) goTo(address string) error {
	http.Redirect(v.w, v.Request, address, http.StatusSeeOther)
	return nil
}

func (s *site) write(w http.ResponseWriter, status int, name string, c content) {
	c.Style, c.Sample = s.styleName, s.Sample
	c.Scripts = s.allowScripts(w.Header(), name)
	c.Centre = brandingOf(s.centre())
	var page string
	var err error
	render := func() { page, err = wholePage(name, c) }
	if c.inLane == nil {
		render()
	} else if c.inLane(render) != nil {
		w.Header().Set("Retry-After", "1")
		http.Error(w, "This page has waited too long behind other expensive reads. Try again later.", http.StatusServiceUnavailable)
		return
	}
	if err != nil {
		s.Log.Error("page", slog.String("name", name), slog.Any("error", err))
		http.Error(w, "This page could not be rendered. See the node's log for details.", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write([]byte(page))
}

func wholePage(name string, c content) (string, error) {
	var b strings.Builder
	if err := renderPage(&b, name, "layout.html", c); err != nil {
		return "", err
	}
	if c.finish == nil {
		return b.String(), nil
	}
	return c.finish(b.String()), nil
}

// refusal is the content of an error page.
type refusal struct {
	Heading, Message string
	// Operation and Path name the missing permission, if any.
	Operation, Path string
	// MayBeShared is set for any path in a drive that is not found.
	MayBeShared bool
	// IsInShare is set for a path through a share that is not found.
	IsInShare bool
}

func (v *visit) refuse(err error) {
	v.site.refuseTo(v.w, v.Request, content{Me: v.Me, Menu: v.menu(), finish: v.finishPage}, err)
}

func (s *site) refuse(w http.ResponseWriter, r *http.Request, err error) {
	s.refuseTo(w, r, content{}, err)
}

func (s *site) refuseTo(w http.ResponseWriter, request *http.Request, c content, err error) {
	f, ok := errors.AsType[*fault.Fault](err)
	if !ok {
		s.Log.Error("page", slog.Any("error", err))
		f = fault.Internal.New("internal error: see the node's log for details")
	}
	r := refusal{Message: fault.Message(f), Operation: f.Details["operation"], Path: f.Details["path"]}
	status := rest.Status(f)
	switch f.Kind {
	case fault.NotFound:
		r.Heading = "There is nothing here"
		r.MayBeShared = strings.HasPrefix(r.Path, "/drive/")
		r.IsInShare = shareID(r.Path) != ""
	case fault.Denied:
		r.Heading = "Permission denied"
	case fault.Unavailable:
		r.Heading = "The cluster is unavailable"
	default:
		r.Heading = "The request failed"
	}
	call.SetRetryAfter(w.Header(), status, f)
	c.Title, c.At, c.Data = r.Heading, partOf(request.URL.Path), r
	s.write(w, status, "refused", c)
}

func missing(v *visit) error { return fault.NotFound.New("the page %.200s does not exist", v.URL.Path) }

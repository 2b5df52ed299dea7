package console

import (
	"net/http"

	"acquired/proto/fault"
)

// routes returns the handler of all addresses, which refuses forms from other sites.
func (s *site) routes() (http.Handler, error) {
	mux := http.NewServeMux()
	if err := s.handleScripts(mux); err != nil {
		return nil, err
	}
	s.handleWithoutLogin(mux)
	for pattern, page := range pagesAfterLogin() {
		mux.HandleFunc(pattern, s.answerOnce(s.page(page)))
	}
	protection := http.NewCrossOriginProtection()
	if s.Provider != nil {
		s.handleProvider(mux, protection)
	}
	protection.AddInsecureBypassPattern("POST " + samlPath)
	protection.SetDenyHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.refuse(w, r, fault.Denied.New("the form was submitted from another site"))
	}))
	return protection.Handler(mux), nil
}

// handleWithoutLogin adds the addresses that need no session.
func (s *site) handleWithoutLogin(mux *http.ServeMux) {
	noContent := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) }
	mux.HandleFunc("GET "+s.styleName, s.serveStyle)
	mux.HandleFunc("GET "+uploadedPath, noContent)
	mux.HandleFunc("GET /favicon.ico", noContent)
	mux.HandleFunc("GET /login", s.showLogin)
	mux.HandleFunc("POST /login", s.login)
	mux.HandleFunc("POST /logout", s.logout)
	if s.Sources != nil {
		s.handleSources(mux)
	}
	if s.Start != nil {
		mux.HandleFunc("GET /start/{key}", s.start)
	}
}

// pagesAfterLogin returns the pages that need a session, by their patterns.
func pagesAfterLogin() map[string]func(*visit) error {
	return map[string]func(*visit) error{
		"GET /{$}":                  home,
		"GET /accounts/{path...}":   accounts,
		"GET /tree/{path...}":       tree,
		"GET /projects/{path...}":   projects,
		"GET /statements/{path...}": projectStatement,
		"GET /spending/{path...}":   projectSpending,
		"GET " + projectReviewsPath: projectReviews,
		"GET /claims/{path...}":     claims,
		"GET /requests/{$}":         requests,
		"GET /requests/closed":      decisions,
		"GET /requests/{id}":        request,
		"POST /requests/{id}":       answerRequest,
		"GET /jobs/{$}":             jobs,
		"GET /jobs/{id}":            job,
		"GET /jobs/{id}/output":     jobOutput,
		"GET /allocations/{$}":      allocations,
		"GET /usage":                centreUsage,
		"GET /files/{$}":            browseFiles,
		"GET /files/access":         showFileAccess,
		"GET " + zipPath:            downloadZip,
		"GET /files/download":       download,
		"GET /files/trash":          showTrash,
		"POST /files/trash":         withSelection(trashSelection),
		"POST " + zipPath:           withSelection(zipSelection),
		"POST /files/undo":          undoRemoval,
		"POST " + uploadPath:        upload,
		"GET /users/{path...}":      users,
		"GET /review":               review,
		"GET /review.csv":           downloadReview,
		"GET /audit":                audit,
		"GET /search":               search,
		"GET /do/{action}":          afterRecentLogin(showForm),
		"POST /do/{action}":         submitForm,
		"GET /me/keys":              keys,
		"GET /cluster":              cluster,
		"GET /me":                   me,
		"GET /me/password":          me, // where a refused change leaves the browser
		"POST /me/password":         setPassword,
		"GET /me/codes":             newCodes,
		"POST /me/codes":            setCodes,
		"POST /me/devices":          forgetDevice,
		"POST /me/revoke":           revokeMe,
		"GET " + termsPath:          terms,
		"POST " + termsPath:         acceptTerms,
		"GET " + classPath:          showClass,
		"POST " + classPath:         submitClass,
		"GET /invitation":           showInvitation,
		"POST /invitation":          acceptInvitation,
		"GET /device":               device,
		"POST /device":              answerDevice,
		"GET /":                     missing,
	}
}

package identity

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestFetchContextExplainsFailures(t *testing.T) {
	for want, handler := range map[string]http.HandlerFunc{
		"(HTTP status 404)":           http.NotFound,
		"cannot reach the console":    func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) },
		"unexpected EOF":              func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Content-Length", "10") },
		`redirects to "/login"`:       func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/login", http.StatusFound) },
		"invalid character '<'":       func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "<html>") },
		"did not send its cluster's ": func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "{}") },
	} {
		server := httptest.NewServer(handler)
		if _, err := fetchContext(t.Context(), server.URL); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
		server.Close()
	}
}

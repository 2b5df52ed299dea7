package packaging_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"testing"

	"acquired/jepsen/programtest"
)

// TestSite builds the manual's site, and uses its search and copy buttons in Chromium.
func TestSite(t *testing.T) {
	chromium := programtest.Need(t, "chromium")
	programtest.Need(t, "node")
	if _, err := os.Stat("/usr/share/mkdocs/themes/material"); err != nil {
		programtest.Missing(t, "mkdocs-material")
	}
	if _, err := os.Stat("../testdata/browser/node_modules"); err != nil {
		programtest.Missing(t, "playwright-core (make playwright)")
	}
	site := t.TempDir()
	output(t, exec.Command("sh", "site/build.sh", site))
	server := httptest.NewServer(http.FileServer(http.Dir(site)))
	defer server.Close()

	browse := exec.Command("node", "../testdata/browser/site.js", server.URL)
	browse.Env = append(os.Environ(), "CHROMIUM="+chromium, "HOME="+t.TempDir())
	output(t, browse)
}

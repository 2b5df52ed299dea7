package console

import (
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"net/http"
	"path"
	"slices"
	"strings"
)

// Scripts only add convenience: every task works without them. A page may run only the scripts that it needs, and most
// pages may run none.

//go:embed scripts
var scriptFiles embed.FS

// pageScripts lists the scripts of each page, in the order in which they run.
var pageScripts = map[string][]string{
	"folder":      {"copy.js", "select.js", "third_party/dropzone/dropzone-min.js", "upload.js"},
	"file_access": {"copy.js"},
	"secrets":     {"copy.js"},
}

// handleScripts serves every script at an address with a hash of its content, so browsers can cache it forever.
func (s *site) handleScripts(mux *http.ServeMux) error {
	s.scriptAddresses = make(map[string]string)
	for _, names := range pageScripts {
		for _, name := range names {
			if s.scriptAddresses[name] != "" {
				continue
			}
			script, err := readScript(name)
			if err != nil {
				return err
			}
			sum := sha256.Sum256(script)
			s.scriptAddresses[name] = "/script-" + hex.EncodeToString(sum[:6]) + ".js"
			mux.HandleFunc("GET "+s.scriptAddresses[name], func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", "text/javascript; charset=utf-8")
				w.Header().Set("Cache-Control", "public, max-age=31536000, immutable")
				_, _ = w.Write(script)
			})
		}
	}
	return nil
}

// readScript returns a script. That of a library starts with its licence.
func readScript(name string) ([]byte, error) {
	script, err := scriptFiles.ReadFile(path.Join("scripts", name))
	if err != nil || !strings.HasPrefix(name, "third_party/") {
		return script, err
	}
	licence, err := scriptFiles.ReadFile(path.Join("scripts", path.Dir(name), "LICENSE"))
	return slices.Concat([]byte("/*!\n"), licence, []byte("*/\n"), script), err
}

// allowScripts returns the addresses of a page's scripts, and adds them to its content security policy. The policy
// names each one, because this host can also serve users' files.
func (s *site) allowScripts(header http.Header, page string) (addresses []string) {
	var sources []string
	for _, name := range pageScripts[page] {
		addresses = append(addresses, s.scriptAddresses[name])
		sources = append(sources, s.URL.Scheme+"://"+s.URL.Host+s.scriptAddresses[name])
	}
	if len(sources) > 0 {
		const name = "Content-Security-Policy"
		header.Set(name, header.Get(name)+"; connect-src 'self'; script-src "+strings.Join(sources, " "))
	}
	return addresses
}

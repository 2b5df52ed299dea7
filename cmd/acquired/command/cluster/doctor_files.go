package cluster

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"strings"
)

// diagnoseFileURLs warns of nodes that other machines can reach, but whose download links and signed URLs point to
// localhost, and so work only on the node's own machine.
func diagnoseFileURLs(nodes []examinedNode) []finding {
	var local []string
	for _, n := range nodes {
		host, _, _ := net.SplitHostPort(n.Address)
		if n.Suffrage != "none" && !namesLoopback(host) && n.profile.servesFilesOnlyLocally() {
			local = append(local, n.ID)
		}
	}
	if len(local) == 0 {
		return nil
	}
	return []finding{{
		Check:   "settings",
		Problem: fmt.Sprintf("links and the files of folder stores are served at localhost by %s, so clients on other machines cannot reach them", strings.Join(local, ", ")),
		Advice:  "set https.listen and https.url in agent.yaml, or leave https.listen empty if you need no HTTPS; see docs/reference/http.md",
	}}
}

// servesFilesOnlyLocally reports whether the node's file URLs point to a loopback address. It returns false if the node
// did not report its settings.
func (p profile) servesFilesOnlyLocally() bool {
	// The values are encoded as JSON. The value of https.listen is not an address but its exposure, such as "loopback".
	text := func(key string) string { return strings.Trim(p.values[key], `"`) }
	exposure := text("https.listen")
	if exposure == exposureOff {
		return false
	}
	_, console, _ := strings.Cut(text("https.url"), "://")
	files := url.URL{Host: cmp.Or(text("https.files"), console)}
	if files.Host != "" {
		return namesLoopback(files.Hostname())
	}
	hasProxy := p.values["https.trusted_proxies"] != "[]"
	return exposure == exposureLoopback && !hasProxy
}

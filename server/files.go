package server

import (
	"cmp"
	"net"
	"net/url"
	"path/filepath"
)

func (c *Config) filesFolder() string {
	return cmp.Or(c.FilesFolder, filepath.Join(c.DataDir, "files"))
}

// setHTTPSURL records where clients reach the HTTPS port: at the console's address or, without one, at the
// node's advertised host.
func (n *Node) setHTTPSURL(site *url.URL) {
	address := &url.URL{Scheme: "https"}
	if site != nil {
		address.Scheme, address.Host = site.Scheme, site.Host
	} else {
		host, _, _ := net.SplitHostPort(n.address)
		_, port, _ := net.SplitHostPort(n.httpsAddress)
		address.Host = net.JoinHostPort(host, port)
	}
	n.httpsURL.Store(new(address.String()))
}

// filesURL returns the base of signed URLs that point at this node, or "" if it has no HTTPS port.
func (n *Node) filesURL() string {
	if address := n.httpsURL.Load(); address != nil {
		return *address
	}
	return ""
}

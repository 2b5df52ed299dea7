package cluster

import (
	"net/netip"
	"slices"
	"strings"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/server/transport/pki"
)

var hostName = argtype.LazyRegexp(`^[A-Za-z0-9_]([A-Za-z0-9._-]{0,251}[A-Za-z0-9_])?\.?$`)

// parseHosts parses the comma-separated value of --host, which is one host for all nodes or one for each node.
func parseHosts(list string) ([]string, error) {
	hosts := strings.Split(list, ",")
	for i, text := range hosts {
		host, err := parseHost(text)
		if err != nil {
			return nil, err
		}
		if slices.Contains(hosts[:i], host) {
			return nil, cli.Usage("--host names %s twice: give each node a host of its own, or one host for all", host)
		}
		hosts[i] = host
	}
	return hosts, checkReach(hosts)
}

// checkReach refuses a mix of loopback and other hosts, because remote nodes could not reach the loopback ones.
func checkReach(hosts []string) error {
	local := slices.IndexFunc(hosts, pki.IsLoopback)
	remote := slices.IndexFunc(hosts, func(host string) bool { return !pki.IsLoopback(host) })
	if local >= 0 && remote >= 0 {
		return cli.Usage("--host: the node at %s cannot reach the one at %s, which is on loopback", hosts[remote], hosts[local])
	}
	return nil
}

// parseHost validates a host name or IP address, and removes the brackets of an IPv6 address. It refuses addresses that
// other nodes cannot connect to, such as 0.0.0.0.
func parseHost(text string) (string, error) {
	host := strings.TrimSpace(text)
	if inner, ok := strings.CutPrefix(host, "["); ok && strings.HasSuffix(inner, "]") && strings.Contains(inner, ":") {
		host = strings.TrimSuffix(inner, "]")
	}
	address, err := netip.ParseAddr(host)
	switch {
	case err == nil && address.IsUnspecified():
		return "", cli.Usage("--host %s is not an address that others can reach", text)
	case err == nil && (address.IsMulticast() || address.Zone() != ""):
		return "", cli.Usage("--host %s is not the address of one host that all nodes can reach", text)
	case err == nil, hostName().MatchString(host):
		return host, nil
	case strings.Contains(host, ":"):
		return "", cli.Usage("--host %q is not a host name or an IP address: set the port with --base-port", text)
	}
	return "", cli.Usage("--host %q is not a host name or an IP address", text)
}

package pki

import "acquired/proto/fault"

// maxName is the maximum length of a DNS label.
const maxName = 63

// ServerName returns the DNS name that all of a cluster's node certificates share. Clients verify this
// name, whichever node they connect to.
func ServerName(cluster string) string {
	return "node." + cluster + ".acquired.internal"
}

// nodeServerName returns the DNS name that is unique to one node's certificate.
func nodeServerName(cluster, node string) string {
	return node + "." + ServerName(cluster)
}

// ValidateName checks that a cluster id, node id or operator name is a DNS label: 1 to 63 characters of
// a-z, 0-9 and "-", with no "-" at either end. If not, it returns fault.Invalid. The argument what
// describes the name in the message, for example "node id".
func ValidateName(what, name string) error {
	if name == "" {
		return fault.Invalid.New("%s is missing", what)
	}
	if len(name) > maxName {
		return fault.Invalid.New("%s is %d bytes long, over the limit of %d", what, len(name), maxName)
	}
	for _, c := range []byte(name) {
		if !isAlphanumeric(c) && c != '-' {
			return fault.Invalid.New(`%s %q may contain only a-z, 0-9 and "-"`, what, name)
		}
	}
	if !isAlphanumeric(name[0]) || !isAlphanumeric(name[len(name)-1]) {
		return fault.Invalid.New("%s %q must start and end with a-z or 0-9", what, name)
	}
	return nil
}

func isAlphanumeric(c byte) bool {
	return 'a' <= c && c <= 'z' || '0' <= c && c <= '9'
}

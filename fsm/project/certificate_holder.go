package project

import (
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// HasCertificate reports whether any project has a certificate for the principal on record.
func HasCertificate(r kv.Reader, principal path.Path) bool {
	for c := range certificatesOf.Scan(r, principal, nil, false) {
		if c.hasHolder(r) {
			return true
		}
	}
	return false
}

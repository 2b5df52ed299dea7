package audit

import (
	"strings"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
)

// credentialOf names a caller's credential, without a secret. It is empty for the cluster itself.
func credentialOf(c *command.Caller) string {
	name := c.Method
	switch {
	case c.Method == command.ByAccessKey:
		name += " " + c.Key
	case c.Method == command.ByIssuer:
		name += " " + c.Issuer
	case c.Session != "":
		name += " session " + c.Session
	case c.Issued != 0:
		name += " issued " + calendar.Format(c.Issued)
	}
	// The digest of an SSH key identifies a person, and erasure does not cover this text.
	origin, _, _ := strings.Cut(c.Origin, command.SSHKeyMark)
	if origin != "" {
		name += " from " + origin
	}
	return name
}

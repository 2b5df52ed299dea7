package identityapi

import (
	"bytes"

	"golang.org/x/crypto/ssh"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/server/auth/sshlogin"
)

// sshLoginOrigin returns the origin of a login with a key that knownKey has accepted in v. It uses the stored text,
// with which the state machine compares the origin, because a key can have several encodings.
func sshLoginOrigin(v *command.ReadView, p path.Path, key ssh.PublicKey, expires int64) string {
	var line string
	for _, annotation := range identity.SSHKeyAnnotations(v, p, v.Time) {
		stored, err := sshlogin.ParseAuthorizedKey(annotation.Text)
		if err == nil && bytes.Equal(stored.Marshal(), key.Marshal()) {
			line = annotation.Text
		}
	}
	return identity.SSHLoginOrigin(line, expires)
}

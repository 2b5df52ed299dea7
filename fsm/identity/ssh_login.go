package identity

import (
	"crypto/sha256"
	"encoding/base64"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// This file ties a login to its SSH key, so that the login ends however the key is removed: by its user, an admin,
// a directory's sync or an access file.

// SSHLoginOrigin returns the origin of a login with a stored SSH key. line is the text of its annotation, and expires
// is as for SSHKeyOrigin.
func SSHLoginOrigin(line string, expires int64) string {
	return SSHKeyOrigin(expires) + command.SSHKeyMark + sshKeyDigest(line)
}

// sshKeyDigest identifies the key in a line "TYPE BASE64 COMMENT", whatever its comment.
func sshKeyDigest(line string) string {
	fields := strings.Fields(line)
	if len(fields) < 2 {
		return ""
	}
	digest := sha256.Sum256([]byte(fields[1]))
	return base64.RawURLEncoding.EncodeToString(digest[:16])
}

// checkSSHKey rejects an origin that names an SSH key with which its owner can no longer log in.
func checkSSHKey(r kv.Reader, origin string, owner path.Path, now int64) error {
	_, digest, namesKey := strings.Cut(origin, command.SSHKeyMark)
	if !namesKey {
		return nil
	}
	for _, key := range SSHKeyAnnotations(r, owner, now) {
		if sshKeyDigest(key.Text) == digest {
			return nil
		}
	}
	return unauthenticated("the ssh key that obtained the credential was removed or has expired: log in again")
}

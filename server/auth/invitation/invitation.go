// Package invitation derives and verifies the codes with which people accept invitations to projects. A code derives
// from the cluster's seed (its master secret), so it never has to be stored in the log.
package invitation

import (
	"crypto/subtle"
	"encoding/hex"
	"net/url"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	"acquired/server/auth/secrets"
)

// Page is the console's path for accepting an invitation. It expects the query parameter "code".
const Page = "/invitation"

const secretBytes = 20

var seedUse = secrets.DefineSeedUse("invitations", "managers invite them again: acquired project member add --invite", project.CountInvitations)

// Code returns the code of the invitation with an id. The cluster must have a seed.
func Code(v *command.ReadView, keyring *secrets.Keyring, id string) (string, error) {
	secret, err := keyring.Derive(v, seedUse, "acquired invitation v1 "+id, secretBytes)
	return id + "-" + hex.EncodeToString(secret), err
}

// Link returns the URL that accepts a code, or "" if there is no console.
func Link(console, code string) string {
	if console == "" {
		return ""
	}
	return strings.TrimSuffix(console, "/") + Page + "?code=" + code
}

// CodeIn returns the code in an address of Page, or "".
func CodeIn(address string) string {
	u, err := url.Parse(address)
	if err != nil || u.Path != Page {
		return ""
	}
	return u.Query().Get("code")
}

// Verify checks a code, and returns the id of its invitation. It does not check that the invitation is still open.
func Verify(v *command.ReadView, keyring *secrets.Keyring, code string) (id string, err error) {
	id, _, _ = strings.Cut(code, "-")
	_, isID := command.ParseID(id)
	if _, hasSeed := identity.CurrentSeed(v); !isID || !hasSeed {
		return "", project.ErrNoInvitation
	}
	want, err := Code(v, keyring, id)
	if err != nil {
		return "", err
	}
	if subtle.ConstantTimeCompare([]byte(code), []byte(want)) != 1 {
		return "", project.ErrNoInvitation
	}
	return id, nil
}

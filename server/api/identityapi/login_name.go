package identityapi

import (
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/source"
	"acquired/fsm/tree"
)

// expandLogin turns a name such as rosa or uni/rosa into a path below /user. It returns a path unchanged.
func expandLogin(typed string) string {
	if strings.HasPrefix(typed, "/") || strings.HasPrefix(typed, "am://") {
		return typed
	}
	return string(tree.Users) + "/" + typed
}

// principalOfLogin returns the principal that a typed name or path stands for. The principal need not exist.
func principalOfLogin(v *command.ReadView, typed string) (path.Path, error) {
	p, err := identity.ParsePrincipal(expandLogin(typed))
	if err != nil {
		return "", err
	}
	return source.ForLogin(v, p), nil
}

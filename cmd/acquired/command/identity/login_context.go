package identity

import (
	"fmt"
	"io"
	"os"
	"path"
	"slices"

	"github.com/golang-jwt/jwt/v5"

	"acquired/client/contextfile"
	"acquired/cmd/acquired/cli"
	"acquired/proto/fault"
)

// A contextSwitcher saves a login so that later commands use it.
type contextSwitcher struct {
	inUse string // the value of --context
	notes io.Writer
}

// save stores a login as a named context, makes it current, and returns the name. If name is empty, it chooses
// one.
func (s *contextSwitcher) save(name string, login cli.ContextFile) (string, error) {
	contexts, err := cli.OpenContexts()
	if err != nil {
		return "", err
	}
	previous, err := contexts.Current()
	if err != nil {
		return "", err
	}
	if name == "" {
		if name, err = s.chooseName(contexts, login); err != nil {
			return "", err
		}
	}
	if err := contexts.Save(name, login); err != nil {
		return "", err
	}
	if err := contexts.SetCurrent(name); err != nil {
		return "", err
	}
	if os.Getenv(contextfile.TokenVariable) != "" {
		fmt.Fprintf(s.notes, "warning: %[1]s overrides this login. To use it: unset %[1]s\n", contextfile.TokenVariable)
	}
	if override := os.Getenv("ACQUIRED_CONTEXT"); override != "" && override != name {
		fmt.Fprintf(s.notes, "warning: ACQUIRED_CONTEXT selects another context. To use this login: export ACQUIRED_CONTEXT=%s\n", name)
	} else if previous != "" && previous != name {
		fmt.Fprintf(s.notes, "The current context is now %s. To switch back: acquired context use %s\n", name, previous)
	}
	return name, nil
}

// chooseName returns a context name for a login. It prefers the context in use, then names derived from the user
// and the cluster. It never picks a context that holds a certificate or another user's credential.
func (s *contextSwitcher) chooseName(contexts cli.ContextStore, login cli.ContextFile) (string, error) {
	inUse, _, _ := contexts.Locate(s.inUse) // empty for a file, and before the first login
	subject := tokenSubject(login.Token)
	user := path.Base(subject)
	ownNames := []string{user, user + "-" + login.Cluster, login.Cluster}
	isSelected := s.inUse != "" || os.Getenv("ACQUIRED_CONTEXT") != ""
	for _, name := range append([]string{inUse}, ownNames...) {
		if cli.CheckContextName(name) != nil {
			continue
		}
		if !contexts.Exists(name) {
			return name, nil
		}
		old, err := cli.ReadContextFile(contexts.Path(name))
		if err != nil || old.Cluster != login.Cluster || old.Certificate != "" {
			continue
		}
		if subject != "" && tokenSubject(old.Token) == subject {
			return name, nil
		}
		// After a logout, the current context may still have the name of another user.
		if old.Token == "" && (isSelected || slices.Contains(ownNames, name)) {
			return name, nil
		}
	}
	return "", cli.WithHint(fault.Exists.New("context %q already holds a different credential", user), "choose a name with --save NAME")
}

// tokenSubject returns the principal of a login, even an expired one, or "" for an access key. It verifies nothing.
func tokenSubject(token string) string {
	var claims jwt.RegisteredClaims
	if _, _, err := jwt.NewParser().ParseUnverified(token, &claims); err != nil {
		return ""
	}
	return claims.Subject
}

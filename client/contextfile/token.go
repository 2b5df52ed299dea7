package contextfile

import (
	"errors"
	"os"
	"strings"
)

// TokenVariable is the environment variable whose token replaces the credential of a context. It is
// not ACQUIRED_TOKEN, which holds the fencing token inside a job.
const TokenVariable = "ACQUIRED_AUTH_TOKEN"

// TokenFromEnvironment returns the value of TokenVariable, or "" if it is not set. An empty value is
// an error: it usually comes from a failed login, and the context may belong to an administrator.
func TokenFromEnvironment() (string, error) {
	value, isSet := os.LookupEnv(TokenVariable)
	token := strings.TrimSpace(value)
	if isSet && token == "" {
		return "", errors.New(TokenVariable + " is empty: set it to a token, or unset it")
	}
	if strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", errors.New(TokenVariable + " is not a token: it must be one word of printable ASCII")
	}
	return token, nil
}

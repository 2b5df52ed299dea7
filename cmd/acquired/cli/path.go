package cli

import (
	"acquired/fsm/core/path"
	"acquired/proto/fault"
	"errors"
)

// ParsePath parses a path from the command line, and returns its canonical form: "am://a/b" becomes "/a/b".
func ParsePath(s string) (string, error) {
	p, err := path.Parse(s)
	if err != nil {
		return "", &UsageError{err}
	}
	return string(p), nil
}

// HintVisible adds a hint to the "not found" error for a path, which may exist but be hidden from the caller.
func HintVisible(err error) error {
	f, ok := errors.AsType[*fault.Fault](err)
	if !ok || f.Kind != fault.NotFound || f.Details["path"] == "" {
		return err
	}
	if f.Details["annotation"] != "" {
		return WithHint(err, "acquired acl describe %s", f.Details["path"])
	}
	return WithHint(err, "it does not exist, or you may not View it; to see your roles: acquired whoami")
}

// HintRevoke is like HintVisible, for disabling a principal. The principal may be an operator who has a
// certificate but no user.
func HintRevoke(err error) error {
	f, ok := errors.AsType[*fault.Fault](err)
	if !ok || f.Kind != fault.NotFound || f.Details["path"] == "" {
		return err
	}
	return WithHint(err, "it does not exist, or you may not View it. An operator's certificate works without a user; "+
		"another operator can revoke it: acquired identity revoke %s", f.Details["path"])
}

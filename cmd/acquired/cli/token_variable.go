package cli

import (
	"fmt"
	"os"
	"strings"

	"acquired/client/contextfile"
)

// usesTokenVariable reports whether the environment replaces the credential of the context.
func (g *Globals) usesTokenVariable() bool {
	_, isSet := os.LookupEnv(contextfile.TokenVariable)
	return isSet && !g.isPartner && g.As == ""
}

// withTokenVariable returns the context with the environment's token, if there is one.
func (g *Globals) withTokenVariable(c ContextFile) (ContextFile, error) {
	if !g.usesTokenVariable() {
		g.warnOfIgnoredToken()
		return c, nil
	}
	token, err := contextfile.TokenFromEnvironment()
	if err != nil {
		return ContextFile{}, &UsageError{err}
	}
	c = c.Stranger()
	c.Token = token
	return c, nil
}

// warnOfIgnoredToken tells a person, once, that a credential is in the variable that only Python reads.
func (g *Globals) warnOfIgnoredToken() {
	isCredential := strings.Trim(os.Getenv("ACQUIRED_TOKEN"), "0123456789") != "" // a job's is a number
	if isCredential && g.Output == FormatTable && !g.warnedOfToken {
		g.warnedOfToken = true
		fmt.Fprintln(g.errOut, "warning: the command line ignores ACQUIRED_TOKEN: to use a token, set", contextfile.TokenVariable)
	}
}

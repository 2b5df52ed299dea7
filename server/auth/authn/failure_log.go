package authn

import (
	"context"
	"log/slog"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// These limit how much unauthenticated callers can make a node log.
const failureLinesPerSecond, failureLineBurst = 10, 100

// LogLoginFailure writes a rate-limited log line for the site's security tools. Each line says how many lines were
// suppressed before it. An unknown principal is left out, because it is often a password typed into the wrong field.
func (a *Authenticator) LogLoginFailure(ctx context.Context, method string, principal path.Path, source, reason string) {
	if !a.failureLog.Allow() {
		a.suppressed.Add(1)
		return
	}
	if !a.Exists(string(principal)) {
		principal = ""
	}
	attrs := []slog.Attr{
		slog.String("method", method), slog.String("principal", string(principal)), slog.String("source", source), slog.String("reason", reason),
	}
	if suppressed := a.suppressed.Swap(0); suppressed > 0 {
		attrs = append(attrs, slog.Int64("suppressed", suppressed))
	}
	a.log.LogAttrs(ctx, slog.LevelWarn, "login failed", attrs...)
}

// Exists reports whether a name is a path in the access tree, and so is safe to log.
func (a *Authenticator) Exists(name string) bool {
	p, err := path.Parse(name)
	if err != nil {
		return false
	}
	v := a.store.View(command.Caller{})
	defer v.Close()
	return tree.Find(v, p) != nil
}

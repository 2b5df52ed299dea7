package authn

import (
	"context"
	"log/slog"

	"acquired/fsm/path"
)

// These limit how much unauthenticated callers can make a node log.
const failureLinesPerSecond, failureLineBurst = 10, 100

// LogLoginFailure writes a line for the site's security tools. A line says how many were
// suppressed before it.
func (a *Authenticator) LogLoginFailure(ctx context.Context, method string, principal path.Path, source, reason string) {
	if !a.failureLog.Allow() {
		a.suppressed.Add(1)
		return
	}
	attrs := []slog.Attr{
		slog.String("method", method), slog.String("principal", string(principal)), slog.String("source", source), slog.String("reason", reason),
	}
	if suppressed := a.suppressed.Swap(0); suppressed > 0 {
		attrs = append(attrs, slog.Int64("suppressed", suppressed))
	}
	a.log.LogAttrs(ctx, slog.LevelWarn, "login failed", attrs...)
}

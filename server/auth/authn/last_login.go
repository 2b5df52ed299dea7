package authn

import (
	"context"
	"time"

	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/server/auth/token"
)

const (
	// loginPrecision is the least time between two recorded logins of a principal, so that a script that logs in
	// constantly does not write to the log each time.
	loginPrecision = time.Hour
	// noteLoginTimeout is how long a login waits for that write.
	noteLoginTimeout = time.Second
)

// noteLogin records the time of a login for access reviews. The login succeeds even if this fails, so
// that admins can get into a cluster that cannot write.
func (a *Authenticator) noteLogin(ctx context.Context, v *command.ReadView, claims *token.Claims) {
	isLogin := !claims.Delegated && claims.Method != command.ByVouching && claims.Method != command.ByOAuth
	if !isLogin {
		return
	}
	if claims.IssuedAt.Sub(time.Unix(0, identity.LastLogin(v, claims.NodeID))) < loginPrecision {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, noteLoginTimeout)
	defer cancel()
	req := &statev1.NoteLoginRequest{Principal: claims.Subject, Born: claims.NodeID}
	if err := a.store.ForwardSystem(ctx, identity.NoteLogin.Name, req); err != nil {
		a.log.Debug("the time of a login was not recorded", "principal", claims.Subject, "error", err)
	}
}

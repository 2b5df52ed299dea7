package command

import (
	"acquired/fsm/core/path"
	statev1 "acquired/proto/acquired/state/v1"
)

// This file decodes the callers that log entries and some commands contain.

// LoggedCaller reads a caller from the log. Its paths were checked before they were
// written.
func LoggedCaller(c *statev1.Caller) Caller {
	caller := Caller{
		Principal: path.Path(c.GetPrincipal()), Operator: c.GetOperator(), Method: c.GetMethod(),
		Issued: c.GetIssuedUnixNanos(), Expires: c.GetExpiresUnixNanos(),
		NodeID: c.GetBorn(), Epoch: c.GetEpoch(), Session: c.GetSession(), Key: c.GetKey(), Origin: c.GetOrigin(),
		Issuer: c.GetIssuer(), IssuerIndex: c.GetIssuerIndex(), Scopes: c.GetScopes(),
	}
	for _, a := range c.GetActors() {
		caller.Actors = append(caller.Actors, Actor{
			Principal: path.Path(a.Principal), NodeID: a.Born, Epoch: a.Epoch, Session: a.Session, Key: a.Key,
		})
	}
	return caller
}

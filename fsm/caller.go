package fsm

import (
	"acquired/fsm/core/command"
	statev1 "acquired/proto/acquired/state/v1"
)

// CallerOf decodes the caller of a command in the log.
func CallerOf(c *statev1.Caller) command.Caller { return command.LoggedCaller(c) }

// EncodeCaller is the inverse of CallerOf.
func EncodeCaller(caller *command.Caller) *statev1.Caller {
	c := &statev1.Caller{
		Principal: string(caller.Principal), Operator: caller.Operator, Method: caller.Method,
		IssuedUnixNanos: caller.Issued, ExpiresUnixNanos: caller.Expires,
		Born: caller.NodeID, Epoch: caller.Epoch, Session: caller.Session, Key: caller.Key, Origin: caller.Origin,
		Issuer: caller.Issuer, IssuerIndex: caller.IssuerIndex, Scopes: caller.Scopes,
	}
	for _, a := range caller.Actors {
		c.Actors = append(c.Actors, &statev1.Actor{
			Principal: string(a.Principal), Born: a.NodeID, Epoch: a.Epoch, Session: a.Session, Key: a.Key,
		})
	}
	return c
}

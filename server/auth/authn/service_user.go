package authn

import (
	"context"
	"errors"
	"strings"
	"time"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// ServiceUser authenticates the Authorization header that a user sent to a service. The service is the caller of v. A
// bad header gives fault.Denied, because fault.Unauthenticated would mean that the service itself must log in again.
func (a *Authenticator) ServiceUser(ctx context.Context, v *command.ReadView, resource, authorization string) (command.Caller, error) {
	metered, err := meteredResource(v, resource) // first, so that only a service learns anything about a credential
	if err != nil {
		return command.Caller{}, err
	}
	user, err := a.verifyUser(ctx, v, metered, authorization)
	if errors.Is(err, fault.Unauthenticated) {
		return command.Caller{}, fault.Denied.New("the user's credential is not valid: %v", err).With("reason", "credential")
	}
	return user, err
}

// checkService is an internal query that does nothing but require the Meter permission on the resource.
var checkService = command.DefineQuery(&command.Set{}, "identity.authenticate", needMeter,
	func(*command.ReadView, *pb.AuthenticateRequest) (*pb.AuthenticateResponse, error) {
		return &pb.AuthenticateResponse{}, nil
	})

func needMeter(_ kv.Reader, req *pb.AuthenticateRequest) ([]command.Need, error) {
	p, err := path.ParseBelow(tree.Resources, "resource", req.Resource)
	return []command.Need{{Operation: command.Meter, Path: p}}, err
}

// meteredResource returns a resource on which the caller has Meter.
func meteredResource(v *command.ReadView, name string) (*tree.Node, error) {
	if _, err := fsm.Ask(v, checkService, &pb.AuthenticateRequest{Resource: name}); err != nil {
		return nil, err
	}
	p, _ := path.Parse(name) // needMeter has checked it
	resource := tree.Find(v, p)
	if resource == nil {
		return nil, command.NotFound(p)
	}
	return resource, nil
}

// verifyUser checks a user's credential. It does not log failures, because the log line would have the service's
// address, which the site's security tools would then block.
func (a *Authenticator) verifyUser(ctx context.Context, v *command.ReadView, resource *tree.Node, authorization string) (command.Caller, error) {
	if authorization == "" {
		return command.Caller{}, fault.Unauthenticated.New("the request has no Authorization header")
	}
	p, err := parseAuthorization(authorization)
	if err != nil {
		return command.Caller{}, err
	}
	if p.keyID == "" && !p.isName() && !strings.Contains(p.token, ".") {
		return command.Caller{}, fault.Unauthenticated.New("invalid credential: it must be a token, or an access key in the form ID:SECRET")
	}
	user, _, err := a.verify(ctx, v, p, resource, time.Now())
	if err != nil {
		return command.Caller{}, err
	}
	return user, identity.CheckCredentialFor(v, &user, resource, v.Time)
}

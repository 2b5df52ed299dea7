package authn

import (
	"time"

	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/auth/token"
)

// inspectKey describes an access key. A service treats a valid key as its owner's login. So a key that is limited to
// one service, or to paths other than its project, is reported as not valid, and without a subject.
func (a *Authenticator) inspectKey(v *command.ReadView, p proof) (res *pb.InspectResponse, newer bool, err error) {
	key, newer, err := a.checkKeySecret(v, p, time.Now())
	if err != nil {
		return nil, newer, err
	}
	service, isForService := key.Service()
	resource := service.Find(v)
	if isForService && resource == nil {
		return nil, false, fault.Unauthenticated.New("the service that this access key was created for has been removed")
	}
	caller := callerOfKey(&key)
	if err := identity.CheckCredentialFor(v, &caller, resource, v.Time); err != nil {
		return nil, false, err
	}
	switch {
	case isForService:
		res = &pb.InspectResponse{Reason: "the access key is valid, but only for one service"}
	case !key.IsAcceptedByServices(v):
		res = &pb.InspectResponse{Reason: "the access key is valid, but is limited to paths, so a service must not accept it as its owner's login"}
	default:
		res = describe(&caller, token.Audience(a.config.Cluster))
	}
	res.AccessKey = &pb.AccessKey{
		Id: key.ID, Principal: string(key.Principal), ExpiresUnixNanos: key.Expires, ReadOnly: caller.ReadOnly,
		Under: key.Limits().Paths(v), Resource: string(service.Path),
	}
	return res, false, nil
}

package sourceapi

import (
	"context"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/source"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// completeIdleLimit sets the idle limit in a valid request that leaves it out.
func (a *API) completeIdleLimit(ctx context.Context, req *pb.PutSourceRequest) error {
	v, err := a.server.LatestView(ctx, command.Caller{})
	if err != nil {
		return err
	}
	defer v.Close()
	req.Source.DisableAfterSeconds, err = idleLimitOf(v, req)
	return err
}

// idleLimitOf returns the idle limit in seconds that a source has after a put, or 0 for none. Only a new source gets
// the default, so that repeating a put never starts to disable people.
func idleLimitOf(r kv.Reader, req *pb.PutSourceRequest) (uint32, error) {
	given := req.Source.DisableAfterSeconds
	if req.KeepIdleUsers && given != 0 {
		return 0, fault.Invalid.New("keep_idle_users cannot be combined with disable_after_seconds")
	}
	if req.KeepIdleUsers || given != 0 || req.Source.Kind == source.LDAP {
		return given, nil
	}
	if stored, err := source.Find(r, req.Source.Name); err == nil {
		return stored.Config(r).DisableAfterSeconds, nil
	}
	return source.DefaultDisableAfterSeconds, nil
}

package sourceapi

import (
	"context"
	"fmt"
	"slices"
	"time"

	"acquired/fsm/core/command"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// idleInterval returns how often to look for a provider's idle users: a tenth of the idle limit, but at least a
// second and at most defaultInterval.
func idleInterval(c *pb.SourceConfig) time.Duration {
	limit := time.Duration(c.DisableAfterSeconds) * time.Second
	return min(max(limit/10, time.Second), defaultInterval)
}

// disableIdle disables the users of a provider who have not logged in for too long. A failure is stored in the
// source's status, as the failure of a sync is.
func (a *API) disableIdle(ctx context.Context, name string) error {
	v, err := a.server.LatestView(ctx, command.Caller{})
	if err != nil {
		return err
	}
	found, err := source.Find(v, name)
	if err != nil {
		v.Close()
		return err
	}
	s := loaded{Source: found, config: found.Config(v)}
	res := &pb.SyncSourceResponse{}
	idle, err := planIdle(v, s, a.server.Clock().Now(), res)
	v.Close()
	if err != nil {
		return a.recordSync(s, res, err)
	}
	for batch := range slices.Chunk(idle, batchUsers) {
		if err := a.update(ctx, s, &statev1.UpdateSourceUsersRequest{Idle: batch}); err != nil {
			return err
		}
	}
	return a.recordSync(s, res, nil)
}

// planIdle returns the principals for which DisableIfIdle changes something.
func planIdle(v *command.ReadView, s loaded, now time.Time, res *pb.SyncSourceResponse) (idle []string, err error) {
	if s.config.DisableAfterSeconds == 0 {
		return nil, nil
	}
	plan, err := newPlanner(v, s)
	if err != nil {
		return nil, err
	}
	plan.tx.Time = max(plan.tx.Time, now.UnixNano()) // the log time stands still while nothing is written
	for _, principal := range s.Linked(v) {
		o := s.DisableIfIdle(plan.tx, principal)
		if o.Changed {
			idle = append(idle, string(principal))
		}
		if o.KeptAccess != "" && res.Failure == "" {
			res.Failure = fmt.Sprintf("%s keeps access: %s", principal, clipText(o.KeptAccess))
		}
	}
	return idle, nil
}

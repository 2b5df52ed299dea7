package sourceapi

import (
	"cmp"
	"context"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/auth/idp"
	"acquired/server/transport/call"
)

const (
	defaultInterval = 5 * time.Minute
	syncTimeout     = 15 * time.Minute
	// A batch, which is one command, updates at most batchUsers users. For new users that is about 1,000 changes. A
	// batch also ends once its size reaches batchBytes.
	batchUsers, batchBytes = 250, 256 << 10
)

// Sync reads an LDAP source and updates the users to match it. It runs on the leader.
func (a *API) Sync(ctx context.Context, req *pb.SyncSourceRequest) (*pb.SyncSourceResponse, error) {
	if err := a.authorize(ctx); err != nil {
		return nil, err
	}
	return a.sync(ctx, req)
}

// lead returns the leader's task of syncing each directory at its interval, and of disabling the idle
// users of each provider.
func (a *API) lead() func(context.Context) {
	type schedule struct {
		version uint64
		due     time.Time
	}
	var schedules map[string]*schedule
	return func(ctx context.Context) {
		v := a.server.View(command.Caller{})
		defer v.Close()
		now, before := a.server.Clock().Now(), schedules
		schedules = make(map[string]*schedule)
		for _, s := range source.All(v) {
			c := s.Config(v)
			interval := cmp.Or(time.Duration(c.IntervalSeconds)*time.Second, defaultInterval)
			if s.Kind != source.LDAP {
				// A provider needs the task only if it disables idle users, or has an old error to clear.
				if c.DisableAfterSeconds == 0 && s.Status(v).Error == "" {
					continue
				}
				interval = idleInterval(c)
			}
			next := before[s.Name]
			if next == nil || next.version != s.Version {
				// After a change of settings, the first sync waits for one interval, which leaves time for a dry run.
				// A new leader (before == nil) syncs at once if the source has linked accounts, because the previous
				// leader may have died during a sync.
				next = &schedule{s.Version, time.Unix(0, s.Changed).Add(interval)}
				for range s.Linked(v) {
					if before == nil {
						next.due = now
					}
					break
				}
			}
			schedules[s.Name] = next
			due := func() bool { return !now.Before(next.due) }
			a.syncs.Start(ctx, s.Name, due, func(ctx context.Context) (more bool, err error) {
				next.due = now.Add(interval)
				if s.Kind != source.LDAP {
					return false, a.disableIdle(ctx, s.Name)
				}
				_, err = a.sync(ctx, &pb.SyncSourceRequest{Name: s.Name})
				return false, err
			})
		}
	}
}

func (a *API) sync(caller context.Context, req *pb.SyncSourceRequest) (*pb.SyncSourceResponse, error) {
	ctx, cancel := context.WithTimeout(caller, syncTimeout)
	defer cancel()
	unlock, ok := a.syncing.Lock(ctx, req.Name)
	if !ok {
		return nil, fault.Unserved(fault.Definite, "another sync of source %s is still running", req.Name)
	}
	defer unlock()
	v, err := a.server.LatestView(ctx, command.Caller{})
	if err != nil {
		return nil, err
	}
	s, err := a.load(v, req.Name)
	// List the linked accounts before the search. A login may link another account during the search, and that
	// account must not count as missing.
	var content directoryContent
	if s.Source != nil {
		for id := range s.Linked(v) {
			content.linked = append(content.linked, id)
		}
	}
	adopt, errAdopt := parseAdopt(v, req.Adopt)
	v.Close()
	switch {
	case s.Source == nil:
		return nil, err
	case s.Kind != source.LDAP:
		return nil, fault.Conflict.New("source %s is not an LDAP directory: its users are updated when they log in", s.Name)
	case errAdopt != nil:
		return nil, errAdopt
	}
	content.adopt = adopt
	if call.PrincipalOf(ctx) != "" {
		content.reader = &call.Of(ctx).Caller
	}
	var res *pb.SyncSourceResponse
	if err == nil {
		res, err = a.readAndApply(ctx, s, content, req)
	}
	if req.DryRun || caller.Err() != nil {
		return res, err
	}
	recorded := a.recordSync(s, res, err)
	return res, cmp.Or(err, recorded)
}

func (a *API) readAndApply(ctx context.Context, s loaded, content directoryContent, req *pb.SyncSourceRequest) (*pb.SyncSourceResponse, error) {
	read, err := idp.ReadDirectory(ctx, s.config, s.secret)
	if err != nil {
		return nil, err
	}
	content.users, content.groups = read.Users, read.Groups
	if read.Server != s.config.Url {
		content.fallback = read.Server
	}
	var p *syncPlan
	a.server.PinState(ctx, func(ctx context.Context) { p, err = a.plan(ctx, s, content, req) })
	if err != nil {
		return nil, err
	}
	if req.DryRun {
		return p.res, nil
	}
	p.planner = nil // free the trial's copy of every change, which the garbage collector would keep scanning
	for batch := range slices.Chunk(p.groups, batchUsers) {
		if err := a.update(ctx, s, &statev1.UpdateSourceUsersRequest{Groups: batch}); err != nil {
			return nil, err
		}
	}
	for _, update := range p.updates {
		if len(update.Adopted) > 0 {
			update.HandedOverBy = string(call.Of(ctx).Caller.Principal)
		}
	}
	for changes := p.updates; len(changes) > 0; {
		n := 0
		for size := 0; n < min(len(changes), batchUsers) && size < batchBytes; n++ {
			size += proto.Size(changes[n])
		}
		if err := a.update(ctx, s, &statev1.UpdateSourceUsersRequest{Users: changes[:n]}); err != nil {
			return nil, err
		}
		changes = changes[n:]
	}
	return p.res, nil
}

// update proposes one batch of a source's changes.
func (a *API) update(ctx context.Context, s loaded, batch *statev1.UpdateSourceUsersRequest) error {
	if err := ctx.Err(); err != nil {
		return errInterrupted(err)
	}
	batch.Source, batch.Version = s.Name, s.Version
	return a.server.ProposeSystem(source.UpdateUsers.Name, batch)
}

func errInterrupted(err error) error {
	return fault.Unserved(fault.Definite, "the sync was interrupted, and the next one will complete it: %v", err)
}

// recordSync stores the outcome of a sync, unless it equals the stored outcome of the previous sync.
func (a *API) recordSync(s loaded, res *pb.SyncSourceResponse, failure error) error {
	v := a.server.View(command.Caller{})
	before := s.Status(v)
	v.Close()
	req := &statev1.RecordSyncRequest{Source: s.Name, Version: s.Version, Problems: res.GetProblems(), ProblemCount: res.GetProblemCount()}
	if req.Error = res.GetFailure(); failure != nil {
		req.Error = failure.Error()
	}
	req.Error = audit.Clip(req.Error, audit.MaxDetails)
	sameProblems := before.ProblemCount == req.ProblemCount &&
		slices.EqualFunc(before.Problems, req.Problems, func(a, b *pb.SourceProblem) bool { return proto.Equal(a, b) })
	if before.Error == req.Error && (failure != nil || sameProblems) {
		return nil
	}
	return a.server.ProposeSystem(source.RecordSync.Name, req)
}

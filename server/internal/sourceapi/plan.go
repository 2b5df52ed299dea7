package sourceapi

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/server/internal/idp"
)

const (
	// A sync requires force if more than fewLosses users, and more than a tenth of all, would lose access.
	fewLosses = 5
	// maxListedChanges is how many changes a response describes.
	maxListedChanges = 1000
)

// plan returns the accounts whose principals would change, and describes the changes in res.
func (a *API) plan(ctx context.Context, s loaded, users []idp.User, linked []string, res *pb.SyncSourceResponse) ([]*statev1.SourceUser, error) {
	v, err := a.server.LatestView(ctx, command.Caller{})
	if err != nil {
		return nil, err
	}
	defer v.Close()
	planner, err := newPlanner(v, s)
	if err != nil {
		return nil, err
	}
	p := &syncPlan{planner: planner, res: res}
	active := 0
	for _, principal := range s.Linked(v) {
		if !identity.Disabled(v, principal) {
			active++
		}
	}

	slices.SortFunc(users, func(a, b idp.User) int { return strings.Compare(a.DN, b.DN) })
	seen := make(map[string]bool, len(users))
	renamed := make(map[string]*statev1.SourceUser)
	var newcomers []idp.User
	for _, user := range users {
		switch principal := s.Principal(v, user.ID); {
		case ctx.Err() != nil:
			return nil, errInterrupted(ctx.Err())
		case user.ID == "":
			p.skip(user.DN, "the entry has no entryUUID, nsUniqueId or objectGUID that the bind DN may read")
			continue
		case seen[user.ID]:
			p.skip(user.DN, "another entry has the same identifier")
		case principal == "":
			newcomers = append(newcomers, user)
		case principal.Base() != user.Name:
			renamed[principal.Base()] = p.convert(user)
		default:
			p.add(user.DN, p.convert(user))
		}
		seen[user.ID] = true
	}
	// Renames go before newcomers, who may want the names that they free.
	p.addRenames(renamed)
	for _, user := range newcomers {
		if err := ctx.Err(); err != nil {
			return nil, errInterrupted(err)
		}
		p.add(user.DN, p.convert(user))
	}
	for _, id := range linked {
		if !seen[id] {
			p.add(id, &statev1.SourceUser{Id: id, Gone: true})
		}
	}

	if losing := len(p.losses); losing > fewLosses && losing*10 > active || losing > 0 && len(seen) == 0 {
		res.NeedsForce = fmt.Sprintf("%d of %d users would lose access", losing, active)
	}
	changes := slices.Concat(p.losses, p.others)
	res.Changes, res.ChangeCount = changes[:min(len(changes), maxListedChanges)], uint32(len(changes))
	res.Problems, res.ProblemCount = p.problems[:min(len(p.problems), source.MaxProblems)], uint32(len(p.problems))
	return p.updates, nil
}

// syncPlan collects the changes of a sync.
type syncPlan struct {
	*planner
	res     *pb.SyncSourceResponse
	updates []*statev1.SourceUser
	// losses describes the existing users who lose access, and others the rest that change.
	losses, others []*pb.SourceChange
}

// add tries an account, and records what changes. The label names the account if it has no principal.
func (p *syncPlan) add(label string, want *statev1.SourceUser) {
	o := p.try(label, want)
	if o.Changed {
		p.updates = append(p.updates, want)
	}
	if o.KeptAccess != "" && p.res.Failure == "" && !identity.Disabled(p.tx, o.Principal) {
		p.res.Failure = fmt.Sprintf("%s keeps access that the directory has withdrawn: %s", o.Principal, clipText(o.KeptAccess))
	}
	if len(o.Actions) > 0 && !o.Created {
		change := &pb.SourceChange{Principal: string(o.Principal), Actions: clipText(strings.Join(o.Actions, "; "))}
		if o.Disabled || o.LostKey || len(o.Revoked) > 0 {
			p.losses = append(p.losses, change)
		} else {
			p.others = append(p.others, change)
		}
	}
	count := func(counter *uint32, happened bool) {
		if happened {
			*counter++
		}
	}
	count(&p.res.Created, o.Created)
	count(&p.res.Renamed, o.Renamed)
	count(&p.res.Disabled, o.Disabled)
	count(&p.res.Enabled, o.Enabled)
	count(&p.res.Updated, o.Updated && !o.Created)
	p.res.Granted += uint32(len(o.Granted))
	p.res.Revoked += uint32(len(o.Revoked))
}

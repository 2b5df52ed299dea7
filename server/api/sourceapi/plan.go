package sourceapi

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/server/auth/idp"
)

// This file plans an LDAP sync by trying every change in a transaction that is never committed. An account is a
// directory entry, and its principal is the matching user in the cluster. A grant, or target, is a project membership
// or a role. A pin binds a group name to one DN. Held changes wait for --force (see guard.go).

// maxListedChanges is how many changes a response describes.
const maxListedChanges = 1000

// directoryContent is what a sync has read.
type directoryContent struct {
	users  []idp.User
	groups []*idp.Group
	// linked has the ids of the accounts that had a principal before the search.
	linked []string
	// fallback is the URL of the fallback server that was read, or "" if the source's first server answered.
	fallback string
	// adopt has the paths whose memberships and roles an administrator hands to the directory.
	adopt map[path.Path]bool
	// reader is the caller who receives the report. It is nil for a scheduled sync.
	reader *command.Caller
}

// plan returns the changes of a sync.
func (a *API) plan(ctx context.Context, s loaded, content directoryContent, req *pb.SyncSourceRequest) (*syncPlan, error) {
	v, err := a.server.LatestView(ctx, command.Caller{})
	if err != nil {
		return nil, err
	}
	defer v.Close()
	return planGuarded(ctx, v, s, content, req)
}

// planGuarded plans a sync. If some losses of access are suspicious, it plans again with those losses held back.
func planGuarded(ctx context.Context, v *command.ReadView, s loaded, content directoryContent, req *pb.SyncSourceRequest) (*syncPlan, error) {
	p, err := planSync(ctx, v, s, content, held{})
	if err != nil || req.Force || p.lost.isEmpty() {
		return p, err
	}
	adopting := make(map[string]bool)
	for _, update := range p.updates {
		adopting[update.Id] = len(update.Adopted) > 0
	}
	before := v.Trial(p.tx.Format)
	for id, principal := range s.Linked(v) {
		if !identity.Disabled(v, principal) {
			p.lost.active++
			if grants, _ := s.Grants(before, principal); len(grants) > 0 || adopting[id] {
				p.lost.holders++
			}
		}
	}
	hold := p.lost.suspicious(content, p.mapped)
	if hold.reason != "" && !req.DryRun {
		if p, err = planSync(ctx, v, s, content, hold); err != nil {
			return nil, err
		}
		p.res.Failure = hold.reason + ", so those changes wait: check with sync --dry-run, and confirm with sync --force"
		if len(content.adopt) > 0 {
			p.res.Failure += ", each with the same --adopt"
		}
	}
	p.res.NeedsForce = hold.reason
	return p, nil
}

// planSync plans all changes except those in hold.
func planSync(ctx context.Context, v *command.ReadView, s loaded, content directoryContent, hold held) (*syncPlan, error) {
	planner, err := newPlanner(v, s)
	if err != nil {
		return nil, err
	}
	users := content.users
	res := &pb.SyncSourceResponse{Users: uint32(len(users)), Groups: uint32(len(content.groups))}
	p := &syncPlan{planner: planner, res: res, hold: hold, adopt: content.adopt, reader: content.reader, mapped: make(map[string]bool), unadmitted: make(map[string]bool)}
	if content.fallback != "" {
		p.skip("server "+content.fallback, "it was read because %s failed, and may be behind, so nobody is enabled", s.config.Url)
	}
	p.readGroups(content.groups)
	p.lost.emptied = p.findEmptiedGroups(content)

	slices.SortFunc(users, func(a, b idp.User) int { return strings.Compare(a.DN, b.DN) })
	seen := make(map[string]bool, len(users))
	renamed := make(map[string]*statev1.SourceUser)
	var newcomers []idp.User
	for _, user := range users {
		principal, admitted := s.Principal(v, user.ID), p.admits(user)
		if !admitted {
			p.unadmitted[user.ID] = true
			if principal != "" && !user.Locked && !identity.Disabled(v, principal) {
				p.lost.unadmitted++
			}
		}
		switch {
		case ctx.Err() != nil:
			return nil, errInterrupted(ctx.Err())
		case user.ID == "":
			p.skip(user.DN, "the entry has no entryUUID, nsUniqueId or objectGUID that the bind DN may read")
			continue
		case !admitted && (principal == "" || !hold.unadmitted): // like an entry that is gone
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
	for _, id := range content.linked {
		if !seen[id] && !hold.missing {
			p.add(id, &statev1.SourceUser{Id: id, Gone: true})
		}
	}
	p.retryUnixNames()

	changes := slices.Concat(p.losses, p.others)
	res.Changes, res.ChangeCount = changes[:min(len(changes), maxListedChanges)], uint32(len(changes))
	res.Problems, res.ProblemCount = p.problems[:min(len(p.problems), source.MaxProblems)], uint32(len(p.problems))
	return p, nil
}

// syncPlan collects the changes of a sync.
type syncPlan struct {
	*planner
	res     *pb.SyncSourceResponse
	updates []*statev1.SourceUser
	// groups are the pins that change.
	groups []*statev1.SourceGroup
	// mapped has the projects and roles that a group of the directory maps to.
	mapped map[string]bool
	// pinnedTargets has the projects and roles that a pinned name maps to, even if the group was deleted.
	pinnedTargets map[string]bool
	// adopt and reader are as in directoryContent.
	adopt  map[path.Path]bool
	reader *command.Caller
	// unadmitted has the ids of the entries that are in no required group. While their removal is held back, these
	// users keep their grants, but changes to their own entries, such as a lock, still apply.
	unadmitted map[string]bool
	hold       held
	lost       losses
	// withoutUnixName has the accounts whose Unix name was refused.
	withoutUnixName []*statev1.SourceUser
	// losses describes the changes to existing users who lose access. others describes the other changed users.
	losses, others []*pb.SourceChange
}

// add tries an account, and records what changes. The label names the account if it has no principal.
func (p *syncPlan) add(label string, want *statev1.SourceUser) {
	wasHolder := false
	if p.unadmitted[want.Id] && !want.Gone {
		want.Grants, _ = p.source.Grants(p.tx, p.source.Principal(p.tx, want.Id))
		p.keepDisabled(want)
	} else {
		wasHolder = p.compareGrants(want)
	}
	want.Adopted = p.grantsToAdopt(want)
	o := p.try(label, want)
	p.noteKept(o.Principal, want)
	// Do not count the members of an emptied required group as missing. They would inflate the count, and so hold
	// back the users whose entries are really gone.
	if !p.unadmitted[want.Id] || len(p.lost.emptiedRequired()) == 0 {
		p.lost.noteLoss(want, o, wasHolder)
	}
	if o.UnixNameRefusal != nil {
		p.withoutUnixName = append(p.withoutUnixName, want)
	}
	if o.Changed {
		p.updates = append(p.updates, want)
	}
	if o.KeptAccess != "" && p.res.Failure == "" && !identity.Disabled(p.tx, o.Principal) {
		p.res.Failure = fmt.Sprintf("%s keeps access that the directory has withdrawn: %s", o.Principal, clipText(o.KeptAccess))
	}
	if len(o.Actions) > 0 && !o.Created {
		change := &pb.SourceChange{Principal: string(o.Principal), Actions: p.describeOutcome(o)}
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

// compareGrants edits want so that the account keeps the grants whose removal is held back. If the source is
// exclusive, it also withdraws mapped grants that someone else gave and that the account's groups do not justify. For
// an account that is gone, it only reports whether the account has a grant from this source.
func (p *syncPlan) compareGrants(want *statev1.SourceUser) (wasHolder bool) {
	exclusive := p.source.config.Exclusive
	if !want.Gone && !exclusive && len(p.hold.grants) == 0 {
		return false
	}
	own, others := p.source.Grants(p.tx, p.source.Principal(p.tx, want.Id))
	if want.Gone {
		return len(own) > 0
	}
	want.Grants = union(want.Grants, slices.DeleteFunc(own, func(target string) bool { return !p.hold.grants[target] }))
	if exclusive {
		want.Withdrawn = slices.DeleteFunc(others, func(target string) bool {
			return !p.mapped[target] || p.hold.grants[target] || slices.Contains(want.Grants, target)
		})
	}
	return false
}

func union(a, b []string) []string {
	all := slices.Concat(a, b)
	slices.Sort(all)
	return slices.Compact(all)
}

// retryUnixNames gives accounts the Unix names that others have given up during the sync, and reports
// those that are still refused.
func (p *syncPlan) retryUnixNames() {
	for _, want := range p.withoutUnixName {
		if strings.HasSuffix(want.Name, asideSuffix) {
			continue
		}
		o := p.source.Reconcile(p.tx, want)
		if o.Changed {
			p.updates = append(p.updates, want)
		}
		if o.UnixNameRefusal != nil {
			p.skip(string(o.Principal), "cannot set the Unix name: %v", o.UnixNameRefusal)
		}
	}
}

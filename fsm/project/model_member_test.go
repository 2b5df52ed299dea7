package project_test

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"

	"pgregory.net/rapid"

	"acquired/fsm/acl"
	"acquired/fsm/core/calendar"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// plainInvitation is open until it is used, revoked or expires. An inviter who was removed is "".
type plainInvitation struct {
	project, address, inviter string
	expires, end              int64
	open, dated               bool
}

func newPlainProject(manager string) *plainProject {
	return &plainProject{
		manager: manager, members: map[string]bool{manager: true},
		sysadmins: map[string]bool{}, deputies: map[string]bool{}, ends: map[string]int64{}, selfGranted: map[string]bool{},
	}
}

func (p *plainProject) dismiss(who string) {
	delete(p.members, who)
	delete(p.sysadmins, who)
	delete(p.deputies, who)
	delete(p.ends, who)
	delete(p.selfGranted, who)
}

func (p *plainProject) leads(who string) bool {
	return p != nil && (p.manager == who || p.deputies[who])
}

// later compares ends, of which 0 is never.
func later(a, b int64) bool { return cmp.Or(a, math.MaxInt64) > cmp.Or(b, math.MaxInt64) }

// limitOf returns until when somebody administers a project.
func (w *plain) limitOf(who, p string) int64 {
	if w.superuser(who) {
		return 0
	}
	limit := int64(1)
	for name, of := range w.projects {
		if strings.HasPrefix(p, name) && of.leads(who) && later(of.ends[who], limit) {
			limit = of.ends[who]
		}
	}
	return limit
}

func (w *plain) grantsSelf(who, other, p string) bool {
	return who == other && p == names[1] && w.projects[names[0]].leads(who)
}

// setEnd also moves the end of what the member has taken in the subproject.
func (w *plain) setEnd(p, who string, end int64) {
	before := w.projects[p].ends[who]
	w.projects[p].ends[who] = end
	below := w.projects[names[1]]
	if p != names[0] || end == before || below == nil || !below.selfGranted[who] {
		return
	}
	if below.ends[who] == before || later(below.ends[who], end) {
		below.ends[who] = end
	}
}

func (w *plain) appoint(p, who string, self bool) {
	of := w.projects[p]
	of.manager, of.members[who], of.deputies[who], of.selfGranted[who] = who, true, false, self
	w.setEnd(p, who, 0)
}

// handOver gives the subproject to the manager above, whose own membership may have ended first.
func (w *plain) handOver(p string) {
	of, next := w.projects[p], w.projects[names[0]].manager
	if later(of.ends[of.manager], of.ends[next]) {
		of.dismiss(next)
	}
	w.appoint(p, next, false)
}

// endSelfGranted ends what somebody who no longer leads a project has taken in its subproject.
func (w *plain) endSelfGranted(p, who string) {
	below := w.projects[names[1]]
	if p != names[0] || below == nil || !below.selfGranted[who] {
		return
	}
	if below.manager == who {
		w.appoint(names[1], w.projects[p].manager, false)
	}
	below.dismiss(who)
}

// admit adds a member, or moves an end to a later one.
func (p *plainProject) admit(who string, end int64, self bool) {
	if !p.members[who] || !p.leads(who) && later(end, p.ends[who]) {
		p.members[who], p.ends[who], p.selfGranted[who] = true, end, self
	}
}

// invitationTo returns the id of the open invitation, or "".
func (w *plain) invitationTo(p, address string) string {
	for id, one := range w.invitations {
		if one.open && one.project == p && one.address == address {
			return id
		}
	}
	return ""
}

var memberSteps = []string{"deputy", "deputy", "demote", "end", "class", "invite", "invite", "revoke", "accept", "accept", "wait", "rename"}

// memberStep is a step with end dates, deputies and invitations.
func (r *run) memberStep(t *rapid.T) {
	who := rapid.SampledFrom(append([]string{operator, operator}, people...)).Draw(t, "who")
	p := rapid.SampledFrom([]string{names[0], names[0], names[1]}).Draw(t, "project")
	other := rapid.SampledFrom(people).Draw(t, "other")
	address := rapid.SampledFrom([]string{"g@example.org", "h@example.org"}).Draw(t, "address")
	what := rapid.SampledFrom(memberSteps).Draw(t, "what")
	// Ends are at noon and waits are whole days, so the time that commands take decides nothing.
	end := rapid.SampledFrom([]int64{0, 1, 5, 40}).Draw(t, "days") * calendar.Day
	if end != 0 {
		end += r.machine.Position().Time - calendar.Day/2
	}
	w, c, of := r.plain, r.as(who), r.plain.projects[p]
	want, err := w.mayAdminister(who, p), error(nil)
	refuse := func(when bool, kind fault.Kind) {
		if want == "" && when {
			want = kind
		}
	}
	limit, self := w.limitOf(who, p), w.grantsSelf(who, other, p)
	switch what {
	case "deputy":
		refuse(of != nil && of.members[other] && !of.deputies[other] && later(of.ends[other], limit), fault.Conflict)
		refuse(of != nil && of.manager == other, fault.Conflict)
		if _, err = fsmtest.Do(c, project.ChangeMember, &pb.ChangeMemberRequest{Project: p, Principal: other, Deputy: new(true)}); want == "" && !of.deputies[other] {
			if !of.members[other] {
				of.admit(other, limit, self)
			}
			of.deputies[other], of.selfGranted[other] = true, self
		}
	case "demote":
		refuse(of != nil && of.manager == other, fault.Conflict)
		refuse(of != nil && !of.members[other], fault.NotFound)
		if _, err = fsmtest.Do(c, project.ChangeMember, &pb.ChangeMemberRequest{Project: p, Principal: other, Deputy: new(false)}); want == "" && of.deputies[other] {
			delete(of.deputies, other)
			w.endSelfGranted(p, other)
		}
	case "end":
		refuse(of != nil && of.manager == other && of.ends[other] == 0, fault.Conflict)
		refuse(of != nil && !of.members[other], fault.NotFound)
		refuse(of != nil && later(end, of.ends[other]) && later(end, limit), fault.Conflict)
		if _, err = fsmtest.Do(c, project.ChangeMember, &pb.ChangeMemberRequest{Project: p, Principal: other, EndUnixNanos: &end}); want == "" {
			if later(end, of.ends[other]) {
				of.selfGranted[other] = self
			}
			w.setEnd(p, other, end)
		}
	case "class":
		refuse(end != 0 && later(end, limit), fault.Conflict)
		req := &pb.AddMembersRequest{Project: p}
		for _, one := range people {
			req.Members = append(req.Members, &pb.NewMember{Principal: one, EndUnixNanos: end})
		}
		if _, err = fsmtest.Do(c, project.AddMembers, req); want == "" {
			for _, one := range people {
				if end != 0 || !of.members[one] {
					of.admit(one, cmp.Or(end, limit), w.grantsSelf(who, one, p))
				}
			}
		}
	case "invite":
		refuse(end != 0 && later(end, limit), fault.Conflict)
		_, err = fsmtest.Do(c, project.AddMembers, &pb.AddMembersRequest{Project: p, Members: []*pb.NewMember{{Address: address, EndUnixNanos: end}}})
		if want == "" && err == nil {
			next := &plainInvitation{project: p, address: address, inviter: who, end: cmp.Or(end, limit), open: true, dated: end != 0}
			if earlier := w.invitations[w.invitationTo(p, address)]; earlier != nil && !next.dated {
				next.dated = earlier.dated
				if later(next.end, earlier.end) {
					next.end = earlier.end
				}
			}
			r.noteInvitation(t, next)
		}
	case "revoke":
		id := w.invitationTo(p, address)
		refuse(id == "", fault.NotFound)
		if _, err = fsmtest.Do(c, project.RevokeInvitation, &pb.RevokeInvitationRequest{Project: p, Address: address}); want == "" {
			w.invitations[id].open = false
		}
	case "accept":
		if len(w.invitations) == 0 {
			return
		}
		id := rapid.SampledFrom(slices.Sorted(maps.Keys(w.invitations))).Draw(t, "invitation")
		one := w.invitations[id]
		want = ""
		refuse(!one.open || one.inviter == "" || !w.administers(one.inviter, one.project), fault.NotFound)
		refuse(one.inviter == other, fault.Conflict)
		if _, err = fsmtest.Do(r.as(other), project.RecordAcceptance, &statev1.InvitationId{Id: id}); want == "" {
			one.open = false
			of = w.projects[one.project]
			if limit := w.limitOf(one.inviter, one.project); later(one.end, limit) {
				one.end = limit
			}
			if one.dated || !of.members[other] {
				of.admit(other, one.end, w.grantsSelf(one.inviter, other, one.project))
			}
		}
	case "wait":
		want = ""
		r.wait(rapid.SampledFrom([]int64{1, 4, 31}).Draw(t, "wait") * calendar.Day)
	case "rename":
		want = ""
		r.rename(other, "away")
		r.wait(calendar.Day) // memberships also end under another name
		r.rename("/user/away", other[len("/user/"):])
	}
	if (err == nil) != (want == "") || err != nil && fault.KindOf(err) != want {
		t.Fatalf("%s %s %s %s: %v, want %q", who, what, p, other, err, want)
	}
	if err != nil {
		what += " refused"
	}
	r.done[what]++
}

func (r *run) rename(from, name string) {
	fsmtest.Must(r.machine.Operator, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: from, Name: name}}}}})
}

func (r *run) noteInvitation(t *rapid.T, one *plainInvitation) {
	res, err := fsmtest.Ask(r.as(one.inviter), project.OwnInvitation, &pb.InvitationLinkRequest{Project: one.project, Address: one.address})
	if err != nil {
		t.Fatal(err)
	}
	if earlier := r.plain.invitationTo(one.project, one.address); earlier != "" {
		r.plain.invitations[earlier].open = false
		if kept := earlier == res.Id; kept != (r.plain.invitations[earlier].inviter == one.inviter) {
			t.Fatalf("the invitation of %s by %s has the earlier one's code: %t", one.address, one.inviter, kept)
		}
	}
	if one.expires = r.machine.Position().Time + 30*calendar.Day; one.end != 0 {
		one.expires = min(one.expires, one.end)
	}
	r.plain.invitations[res.Id] = one
}

func (r *run) wait(nanos int64) {
	r.machine.Wait(nanos)
	r.machine.Apply()
	now := r.machine.Position().Time
	for p, of := range r.plain.projects {
		if end := of.ends[of.manager]; end != 0 && end <= now {
			r.plain.handOver(p)
		}
		for who, end := range of.ends {
			if end != 0 && end <= now {
				of.dismiss(who)
				r.done["ended"]++
			}
		}
	}
	for _, one := range r.plain.invitations {
		one.open = one.open && one.expires > now
	}
}

// compareMembers compares the deputies, end dates and invitations of a project.
func (r *run) compareMembers(t *rapid.T, p string, members []*pb.ProjectMember) {
	of := r.plain.projects[p]
	for _, m := range members {
		who := m.Principal
		if m.EndUnixNanos != of.ends[who] || slices.Contains(m.Roles, "deputy") != of.deputies[who] || slices.Contains(m.Roles, "manager") != (of.manager == who) {
			t.Fatalf("%s has the member %v, want %+v", p, m, of)
		}
	}
	res, err := fsmtest.Ask(r.machine.Operator, project.Invitations, &pb.InvitationsRequest{Project: p})
	if err != nil {
		t.Fatal(err)
	}
	var got, want []string
	for _, one := range res.Invitations {
		got = append(got, one.Address)
	}
	for _, one := range r.plain.invitations {
		if one.open && one.project == p {
			want = append(want, one.address)
		}
	}
	if slices.Sort(want); !slices.Equal(got, want) {
		t.Fatalf("%s has invited %q, want %q", p, got, want)
	}
}

package sample

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/server"
)

// This file generates the past of the sample computing centre. Each plan method schedules events at past times, and
// WriteHistory then runs all events in chronological order.

// history is the plan of the centre's past, and the log that it is written to.
type history struct {
	*log
	now    time.Time
	random *rand.Rand
	events []event

	groups []*group
	people []person
	// memberships are by project, and allocations has the id of each project's newest one.
	memberships map[string][]membership
	allocations map[string]string
}

type event struct {
	at     time.Time
	happen func()
}

// A membership is a person's time in a project. joined is zero for a founding member, and left is zero for a current
// one.
type membership struct {
	person
	joined, left time.Time
}

// WriteHistory writes everything that has happened in the centre until now.
func WriteHistory(backdate server.Backdate, now time.Time) error {
	h := &history{
		log: &log{backdate: backdate}, now: now.UTC().Truncate(time.Second), random: rand.New(rand.NewPCG(1, 2)),
		groups: groups(), memberships: make(map[string][]membership), allocations: make(map[string]string),
	}
	h.choosePeople()
	h.plan(h.month(-12).Add(-10*day+9*time.Hour), h.setUp)
	for _, g := range h.groups {
		h.planProject(g)
	}
	h.planUsage()
	h.planRequests()
	h.planGrants()
	h.planQueue()

	slices.SortStableFunc(h.events, func(a, b event) int { return a.at.Compare(b.at) })
	for _, e := range h.events {
		h.at = e.at
		e.happen()
	}
	return h.err
}

func (h *history) plan(at time.Time, happen func()) { h.events = append(h.events, event{at, happen}) }

// month returns the start of a month, counted from the present one.
func (h *history) month(n int) time.Time {
	return time.Date(h.now.Year(), h.now.Month()+time.Month(n), 1, 0, 0, 0, 0, time.UTC)
}

// daysAgo returns a time in the office hours of an earlier day.
func (h *history) daysAgo(n int) time.Time {
	return h.now.Truncate(day).AddDate(0, 0, -n).Add(9*time.Hour + time.Duration(h.random.IntN(7*60))*time.Minute)
}

// choosePeople generates the members of all projects. If a project has at least four generated members and began at
// least seven months ago, one of them joins late and another leaves.
func (h *history) choosePeople() {
	names := nameSource{random: h.random, taken: make(map[string]bool)}
	add := func(p person) {
		if !slices.Contains(h.people, p) {
			names.taken[p.login()] = true
			h.people = append(h.people, p)
		}
	}
	add(admin)
	add(director)
	for _, g := range h.groups {
		for _, p := range slices.Concat([]person{g.manager, g.deputy}, g.named) {
			if p != "" {
				add(p)
				h.memberships[g.name] = append(h.memberships[g.name], membership{person: p})
			}
		}
	}
	for _, g := range h.groups {
		changes := g.size >= 4 && g.periods[0].from <= -7
		for i := range g.size {
			m := membership{person: names.next()}
			switch {
			case changes && i == 0:
				m.joined = h.daysAgo(100 + h.random.IntN(60))
			case changes && i == 1:
				m.left = h.daysAgo(30 + h.random.IntN(60))
			}
			add(m.person)
			h.memberships[g.name] = append(h.memberships[g.name], m)
		}
	}
}

// membersAt returns the members of a project for a whole period.
func (h *history) membersAt(g *group, from, until time.Time) (members []person) {
	for _, m := range h.memberships[g.name] {
		if m.joined.Before(from) && (m.left.IsZero() || m.left.After(until)) {
			members = append(members, m.person)
		}
	}
	return members
}

func (h *history) planProject(g *group) {
	h.plan(h.month(g.periods[0].from).Add(-6*day+10*time.Hour), func() { h.createProject(g) })
	for _, p := range g.periods {
		h.plan(h.month(p.from).Add(-5*day+11*time.Hour), func() {
			res := do(h.log, admin.path(), billing.GrantAllocation, h.grant(g, p))
			h.allocations[g.name] = res.GetAllocation().GetId()
		})
	}
	for _, m := range h.memberships[g.name] {
		if !m.joined.IsZero() {
			h.plan(m.joined, func() {
				do(h.log, g.manager.path(), project.AddMember, &pb.AddMemberRequest{Project: g.path(), Principal: m.path()})
			})
		}
		if !m.left.IsZero() {
			h.plan(m.left, func() {
				do(h.log, g.manager.path(), project.RemoveMember, &pb.RemoveMemberRequest{Project: g.path(), Principal: m.path()})
			})
		}
	}
}

func (h *history) grant(g *group, p period) *pb.GrantAllocationRequest {
	return &pb.GrantAllocationRequest{
		Project: g.path(), Source: pool, Amount: strconv.Itoa(p.amount),
		StartUnixNanos: h.month(p.from).UnixNano(), EndUnixNanos: h.month(p.until).UnixNano(),
	}
}

func (h *history) createProject(g *group) {
	by := admin.path()
	create := &pb.CreateProjectRequest{Path: g.path(), Title: g.title, Description: g.title, Manager: g.manager.path(), Quiet: true}
	create.Fields = []*pb.ProjectField{{Name: "department", Value: g.department}}
	if g.award != "" {
		create.Fields = append(create.Fields, &pb.ProjectField{Name: "award", Value: g.award})
	}
	for _, p := range h.membersAt(g, h.at, h.at) {
		if p != g.manager {
			create.Members = append(create.Members, p.path())
		}
	}
	do(h.log, by, project.Create, create)
	if g.deputy != "" {
		do(h.log, g.manager.path(), project.ChangeMember, &pb.ChangeMemberRequest{Project: g.path(), Principal: g.deputy.path(), Deputy: new(true)})
	}
	quotas := []*pb.SetLimitRequest{{Project: g.path(), Resource: storage, Total: strconv.FormatUint(g.tebibytes<<40, 10)}}
	if g.cores > 0 {
		quotas = append(quotas, &pb.SetLimitRequest{Project: g.path(), Resource: cloud, Total: strconv.FormatUint(g.cores, 10)})
	}
	do(h.log, by, claim.SetLimit, quotas...)
	if g.cores > 0 {
		do(h.log, meter, claim.Place, &pb.PlaceClaimsRequest{
			Project: g.path(), Ids: []string{g.name + "-machines"}, Items: []*pb.ClaimItem{{Resource: cloud, Amount: g.cores * 3 / 8}},
		})
	}
	if g.memberCap != "" {
		do(h.log, g.manager.path(), billing.SetMemberCap, &pb.SetMemberCapRequest{Project: g.path(), Amount: g.memberCap, Asset: asset})
	}
}

package history_test

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/history"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

var (
	modelChanges = flag.Int("changes", 800, "how many changes TestThePastIsWhatThePresentWas makes")
	modelSeed    = flag.Uint64("seed", 1, "the seed of TestThePastIsWhatThePresentWas")
)

// The names are few, so that they are often renamed, removed and created again.
var (
	userNames   = []string{"a", "b", "c", "a-b"}
	userFolders = []string{"/user", "/user/x", "/user/y"}
	dataPaths   = []string{"/data", "/data/p", "/data/q", "/data/p/s", "/data/q/s"}
	roleNames   = []string{"/role/r", "/role/s", "/role/t", "/role/u"}
	operations  = []string{"View", "Read", "Write"}
)

// observation is what the live queries answered at a log time.
type observation struct {
	time int64
	// question was asked of Check. verdicts has its answer or the kind of its refusal, also for all other users.
	question *pb.CheckRequest
	verdicts map[string]string
	users    roster
	// readers has the answer of WhoCan Read for each of dataPaths; nil if there was nothing at the path.
	readers map[string][]string
	// restricted has the paths with a clause or denial of their own for View or Read.
	restricted map[string]bool
}

type model struct {
	*fsmtest.Machine
	t    *testing.T
	rand *rand.Rand
	seen []observation
	// today is set after the last change.
	today          roster
	authorsChecked int
	// hasEndDates is set once the format lets memberships end.
	hasEndDates bool
	// hasGrants is set in the second half, so that the first has periods with clauses alone.
	hasGrants bool
}

func (m *model) pick(from []string) string { return from[m.rand.IntN(len(from))] }

func (m *model) user() string { return m.pick(userFolders) + "/" + m.pick(userNames) }

func (m *model) holder() string {
	if m.rand.IntN(5) == 0 {
		return m.pick(userFolders)
	}
	return m.user()
}

// timed sometimes gives an annotation a start and an end, in whole seconds like all times of the test.
func (m *model) timed(a *pb.Annotation) *pb.Annotation {
	now := m.Position().Time
	if m.rand.IntN(4) == 0 {
		a.StartUnixNanos = now + m.rand.Int64N(10)*calendar.Second
	}
	if m.rand.IntN(3) == 0 {
		a.EndUnixNanos = now + (10+m.rand.Int64N(30))*calendar.Second
	}
	return a
}

// randomPermission grants, revokes, denies or moves.
func (m *model) randomPermission() *pb.Change {
	p, ops := m.pick(dataPaths), []string{m.pick(operations)}
	to := []string{m.pick([]string{m.user(), m.user(), m.user(), m.pick(roleNames), m.pick(roleNames), "/project/p", "everyone"})}
	switch m.rand.IntN(10) {
	case 0, 1, 2, 3:
		end := m.timed(new(pb.Annotation)).EndUnixNanos
		return &pb.Change{Change: &pb.Change_Grant{Grant: &pb.GrantPermissionRequest{Path: p, Operations: ops, To: to, EndUnixNanos: end}}}
	case 4, 5:
		return &pb.Change{Change: &pb.Change_Revoke{Revoke: &pb.RevokePermissionRequest{Path: p, Operations: operations, To: to}}}
	case 6, 7:
		return &pb.Change{Change: &pb.Change_Deny{Deny: &pb.DenyPermissionRequest{Path: p, Operations: ops, To: []string{m.user()}, Remove: m.rand.IntN(2) == 0}}}
	}
	return &pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: m.pick(dataPaths[3:]), Parent: m.pick(dataPaths[1:3]), Name: "s"}}}
}

func (m *model) randomChange() *pb.Change {
	if m.hasGrants && m.rand.IntN(3) == 0 {
		return m.randomPermission()
	}
	switch m.rand.IntN(20) {
	case 0, 1, 2:
		return create(m.user(), false)
	case 3, 4:
		return create(m.pick(dataPaths), true)
	case 5:
		return remove(m.pick([]string{m.user(), m.user(), m.pick(dataPaths[1:])}))
	case 6:
		return move(m.user(), m.pick(userNames))
	case 7:
		return []*pb.Change{move("/data/p", "q"), move("/data/q", "p"), move("/user/x", "y"), move("/user/y", "x")}[m.rand.IntN(4)]
	case 8, 9, 10, 11, 12:
		return annotate(m.holder(), m.timed(fsmtest.AppliedRole(path.Path(m.pick(roleNames)))))
	case 13, 14, 15:
		return unannotate(m.holder(), "applied-role", 1+m.rand.Uint64N(3))
	case 16, 17:
		a := clause(m.pick(operations), m.pick(roleNames), m.pick(roleNames))
		a.Unique, a.GetClause().Local = 1+m.rand.Uint64N(2), m.rand.IntN(4) == 0
		if m.hasGrants {
			a.GetClause().IsDefault = new(m.rand.IntN(3) > 0)
		}
		a = m.timed(a)
		a.GetClause().EndWidens = a.EndUnixNanos != 0
		return annotate(m.pick(dataPaths), a)
	}
	return unannotate(m.pick(dataPaths), "clause", 1+m.rand.Uint64N(2))
}

func (m *model) randomCommand() *statev1.Command {
	switch m.rand.IntN(20) {
	case 0:
		return fsmtest.Command(m.Operator, identity.Disable, &pb.DisableRequest{Principal: m.user()})
	case 1:
		return fsmtest.Command(m.Operator, identity.Enable, &pb.EnableRequest{Principal: m.user()})
	case 2: // an expiry ends this, and not a command
		if m.hasEndDates {
			end := m.Position().Time + (5+m.rand.Int64N(30))*calendar.Second
			return fsmtest.Command(m.Operator, project.AddMember, &pb.AddMemberRequest{Project: "/project/p", Principal: m.user(), EndUnixNanos: end})
		}
	}
	req := &pb.ChangeRequest{Force: true, Changes: []*pb.Change{m.randomChange()}}
	if m.rand.IntN(5) == 0 {
		req.Changes = append(req.Changes, m.randomChange())
	}
	return fsmtest.Command(m.author(), acl.Change, req)
}

func verdictOf(allowed, visible bool, err error) string {
	if err != nil {
		return string(fault.KindOf(err))
	}
	return fmt.Sprint("allowed ", allowed, ", visible ", visible)
}

// observe records the live answers.
func (m *model) observe() {
	o := observation{
		time: m.Position().Time, readers: make(map[string][]string), restricted: make(map[string]bool),
		question: &pb.CheckRequest{Principal: m.holder(), Operation: m.pick(operations), Path: m.pick(dataPaths)},
	}
	o.users, o.verdicts = m.roster(), make(map[string]string)
	for _, principal := range append(slices.Sorted(maps.Keys(o.users)), o.question.Principal) {
		checked, err := fsmtest.Ask(m.Operator, acl.Check, &pb.CheckRequest{Principal: principal, Operation: o.question.Operation, Path: o.question.Path})
		o.verdicts[principal] = verdictOf(checked.GetAllowed(), checked.GetVisible(), err)
	}
	for _, p := range dataPaths {
		res, err := fsmtest.Ask(m.Operator, acl.WhoCan, &pb.WhoCanRequest{Operation: "Read", Path: p})
		if err != nil {
			continue
		}
		o.readers[p], o.restricted[p] = []string{}, m.isRestricted(p)
		for _, principal := range slices.Sorted(slices.Values(slices.Concat(res.Principals, res.Disabled))) {
			o.readers[p] = append(o.readers[p], readerName(principal, slices.Contains(res.Disabled, principal)))
		}
	}
	m.seen = append(m.seen, o)
}

func (m *model) isRestricted(p string) bool {
	decides := func(operation string) bool { return operation == "View" || operation == "Read" }
	for _, a := range mustAsk(m.t, m.Operator, acl.Describe, &pb.DescribeRequest{Path: p}).Annotations {
		if decides(a.GetClause().GetOperation()) && a.StartUnixNanos <= m.Position().Time {
			return true
		}
	}
	permissions := mustAsk(m.t, m.Operator, acl.Permissions, &pb.ListPermissionsRequest{Path: p}).Permissions
	return slices.ContainsFunc(permissions, func(e *pb.PermissionEntry) bool { return e.Path == p && e.Denied && decides(e.Operation) })
}

func readerName(principal string, disabled bool) string {
	if disabled {
		return principal + " (disabled)"
	}
	return principal
}

// pastReaders asks History.WhoCan in small pages. It returns nil if nothing was at the path.
func (m *model) pastReaders(p string, period *pb.HistoryPeriod, limit uint32) []*pb.PastAccess {
	all := []*pb.PastAccess{}
	req := &pb.PastWhoCanRequest{Operation: "Read", Path: p, Period: period, Limit: limit}
	for {
		res, err := fsmtest.Ask(m.Operator, history.WhoCan, req)
		if errors.Is(err, fault.NotFound) {
			return nil
		}
		if err != nil {
			m.t.Fatalf("%v: %v", req, err)
		}
		if all = append(all, res.Principals...); res.Cursor == "" {
			return all
		}
		req.Cursor = res.Cursor
	}
}

func readersAt(spans []*pb.PastAccess, time int64) []string {
	names := []string{}
	for _, a := range spans {
		if a.Span.FromUnixNanos <= time && (a.Span.UntilUnixNanos == 0 || time < a.Span.UntilUnixNanos) {
			names = append(names, readerName(a.Principal, a.Span.Disabled))
		}
	}
	return names
}

func (m *model) checkInstant(o observation) {
	q := o.question
	m.checkPerson(o)
	var got []string
	if spans := m.pastReaders(q.Path, at(o.time), 8); spans != nil {
		got = readersAt(spans, o.time)
	}
	if want := o.readers[q.Path]; !slices.Equal(got, want) || (got == nil) != (want == nil) {
		m.t.Fatalf("who could Read %s at %d: got %#v, want %#v", q.Path, o.time, got, want)
	}
}

// checkPeriod compares the spans of one question with all that was observed in its period.
func (m *model) checkPeriod(seen []observation) {
	period := &pb.HistoryPeriod{FromUnixNanos: seen[0].time, UntilUnixNanos: seen[len(seen)-1].time + 1}
	for _, p := range dataPaths {
		spans := m.pastReaders(p, period, uint32(len(seen)/4))
		for _, o := range seen {
			if got := readersAt(spans, o.time); !slices.Equal(got, o.readers[p]) {
				m.t.Fatalf("who could Read %s in %v, at %d: got %v, want %v", p, period, o.time, got, o.readers[p])
			}
		}
	}
}

// checkReview compares the changes of Read between two observations with who could Read at each.
// A path whose only rules are grants lists their subjects, and leaves the others to the rows of its parent.
func (m *model) checkReview(seen []observation) {
	first, last := seen[0], seen[len(seen)-1]
	// gains has, by path and principal, how many more roles were gained than lost.
	gains := map[string]map[string]int{"/data": {}}
	req := &pb.AccessReviewRequest{Path: "/data", Period: &pb.HistoryPeriod{FromUnixNanos: first.time + 1, UntilUnixNanos: last.time + 1}, Limit: 100}
	for more := true; more; more = req.Cursor != "" {
		res := mustAsk(m.t, m.Operator, history.Review, req)
		for _, row := range res.Rows {
			if !slices.Contains(row.Operations, "Read") || !slices.Contains(dataPaths, row.Path) {
				continue
			}
			if gains[row.Path] == nil {
				gains[row.Path] = make(map[string]int)
			}
			gains[row.Path][row.Principal] += map[string]int{"gained": 1, "lost": -1}[row.Change]
		}
		req.Cursor = res.Cursor
	}
	for p, byPrincipal := range gains {
		for _, folder := range userFolders {
			for _, name := range userNames {
				user := folder + "/" + name
				could := func(o observation, p string) bool {
					return slices.Contains(o.readers[p], user) || slices.Contains(o.readers[p], readerName(user, true))
				}
				before, after := could(first, p), could(last, p)
				net, hasRows := byPrincipal[user]
				isLikeParent := func(o observation) bool {
					return o.readers[p] == nil || could(o, p) == could(o, string(path.Path(p).Parent()))
				}
				hasOnlyGrants := p != "/data" && !slices.ContainsFunc(seen, func(o observation) bool { return o.restricted[p] })
				if hasOnlyGrants && !hasRows && isLikeParent(first) && isLikeParent(last) {
					continue
				}
				if !before && after != (net > 0) || !after && before != (net < 0) {
					m.t.Fatalf("%v: %s gained %d roles for Read on %s; it could before: %t, and after: %t", req, user, net, p, before, after)
				}
			}
		}
	}
}

func TestThePastIsWhatThePresentWas(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	m := &model{Machine: fsmtest.New(t), t: t, rand: rand.New(rand.NewPCG(*modelSeed, 45))}
	m.EntryNanos = calendar.Second
	// What exists before the upgrade has no history of its own.
	fsmtest.Must(m.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: 3})
	for _, role := range roleNames {
		m.Leaf(path.Path(role))
	}
	m.Directory(tree.Data)
	m.Principal("/workload/manager")
	fsmtest.Must(m.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/p", Manager: "/workload/manager"})
	m.Clause(path.Root, command.View)
	m.Clause(path.Root, command.Read, "/role/r", "/role/s", "/role/t", "/role/in/p/+member")
	for range 100 {
		m.Apply(m.randomCommand())
	}
	m.Upgrade()
	m.hasEndDates = true

	backups := []fsmtest.Backup{m.Save()}
	changes, restarts, restores := 0, 0, 0
	for changes < *modelChanges {
		if !m.hasGrants && changes >= *modelChanges/2 {
			m.hasGrants = true
			read := clause("Read", "/role/r", "/role/s", "/role/t", "/role/in/p/+member")
			read.Unique, read.GetClause().IsDefault = 2, new(true)
			m.Change(annotate("/", read))
		}
		before := m.Hash()
		switch n := m.rand.IntN(400); {
		case n < 2:
			backups = append(backups, m.Save())
		case n < 4:
			m.Restore(backups[m.rand.IntN(len(backups))])
			restores++
		case n < 6:
			m.Restart()
			restarts++
		default:
			commands := []*statev1.Command{m.randomCommand()}
			for m.rand.IntN(4) == 0 {
				commands = append(commands, m.randomCommand())
			}
			m.Apply(commands...)
		}
		if m.Hash() != before {
			changes++
		}
		m.observe()
	}

	m.Restart()
	m.today = m.roster()
	readers := 0
	for _, o := range m.seen {
		m.checkInstant(o)
		readers += len(o.readers["/data/p"])
	}
	m.checkPeriod(m.seen)
	for part := range slices.Chunk(m.seen, 150) {
		m.checkPeriod(part)
		if len(part) > 1 && part[0].time < part[len(part)-1].time {
			m.checkReview(part)
		}
	}
	t.Logf("%d changes, %d observations, %d restarts, %d restores, %d readers of /data/p", changes, len(m.seen), restarts, restores, readers)
	if m.authorsChecked == 0 || *modelChanges >= 1000 && (readers < len(m.seen)/2 || restarts == 0 || restores == 0) {
		t.Error("the history is too dull to show anything")
	}
}

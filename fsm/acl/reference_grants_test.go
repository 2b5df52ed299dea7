package acl_test

import (
	"cmp"
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
)

// The reference for grants and denials, and how random worlds get them.

// permit is a grant or a denial.
type permit struct {
	denied    bool
	operation string
	// to is a path, or "everyone".
	to  string
	end int64
}

func (g permit) ended(now int64) bool { return g.end != 0 && g.end <= now }

func (w world) permitsAt(p string) []permit {
	if at, ok := w[p]; ok {
		return at.permits
	}
	return nil
}

// ruling is all that decides one operation on one path.
type ruling struct {
	clauses []note
	permits []permit
}

func (w world) ruling(operation, p string, now int64) ruling {
	r := ruling{clauses: w.governing(operation, p, now)}
	for _, step := range way(p) {
		for _, g := range w.permitsAt(step) {
			if g.operation == operation && !g.ended(now) {
				r.permits = append(r.permits, g)
			}
		}
	}
	return r
}

func (g permit) names(who string, roles map[string]bool) bool {
	return g.to == "everyone" || g.to == who || roles[g.to]
}

func (r ruling) has(denied bool, who string, roles map[string]bool) bool {
	return slices.ContainsFunc(r.permits, func(g permit) bool { return g.denied == denied && g.names(who, roles) })
}

// allows is the rule, line by line.
func (r ruling) allows(who string, roles map[string]bool) bool {
	if r.has(true, who, roles) {
		return false
	}
	for _, c := range r.clauses {
		if !c.isDefault && !met([]note{c}, roles) {
			return false
		}
	}
	return r.has(false, who, roles) || met(r.clauses, roles)
}

// showPermit gives a grant or denial as somebody is to be shown it.
func (w world) showPermit(who somebody, at string, g permit, now int64) *pb.PermissionEntry {
	to := g.to
	switch {
	case to == "everyone", to == who.path, w.could(who, "View", to, now):
	case within("/role", to):
		to = "/role/~hidden"
	default:
		to = "/user/~hidden"
	}
	return &pb.PermissionEntry{Path: at, Operation: g.operation, To: to, Denied: g.denied, EndUnixNanos: g.end}
}

// listsPermit says whether somebody who sees a path is shown a grant or denial there.
func (w world) listsPermit(who somebody, g permit, p string, now int64) bool {
	return !w.principal(g.to) || g.to == who.path || w.may(who, "Admin", p, now) || w.may(who, "Read", g.to, now)
}

// explainPermits gives those of an operation and of View that apply to somebody.
func (w world) explainPermits(asker, about somebody, operation, p string, now int64) (all []*pb.PermissionEntry) {
	for _, step := range way(p) {
		for _, g := range w.permitsAt(step) {
			if (g.operation == operation || g.operation == "View") && !g.ended(now) && g.names(about.path, w.rolesOf(about, now)) {
				all = append(all, w.showPermit(asker, step, g, now))
			}
		}
	}
	return sortedEntries(all)
}

// rolesOf is held, for somebody who need not be in the tree.
func (w world) rolesOf(who somebody, now int64) map[string]bool {
	if w[who.path] == nil {
		return nil
	}
	return w.held(who.path, now)
}

func sortedEntries(all []*pb.PermissionEntry) []*pb.PermissionEntry {
	rank := map[bool]int{true: 0, false: 1}
	slices.SortFunc(all, func(a, b *pb.PermissionEntry) int {
		return cmp.Or(strings.Compare(a.Path, b.Path), rank[a.Denied]-rank[b.Denied], strings.Compare(a.Operation, b.Operation),
			strings.Compare(a.To, b.To), cmp.Compare(a.EndUnixNanos, b.EndUnixNanos))
	})
	return all
}

// renameSubjects lets grants and denials follow what was at and below a path.
func (w world) renameSubjects(from, to string) {
	for _, at := range w {
		for i, g := range at.permits {
			if g.to != "everyone" && within(from, g.to) {
				at.permits[i].to = to + g.to[len(from):]
			}
		}
	}
}

// forgetSubjects ends the grants and denials of what is gone.
func (w world) forgetSubjects() {
	for _, at := range w {
		at.permits = slices.DeleteFunc(at.permits, func(g permit) bool { return g.to != "everyone" && w[g.to] == nil })
	}
}

func granting(p, to string, end int64, operations ...string) *pb.Change {
	return &pb.Change{Change: &pb.Change_Grant{Grant: &pb.GrantPermissionRequest{Path: p, Operations: operations, To: []string{to}, EndUnixNanos: end}}}
}

func revoking(p, to string, operations ...string) *pb.Change {
	return &pb.Change{Change: &pb.Change_Revoke{Revoke: &pb.RevokePermissionRequest{Path: p, Operations: operations, To: []string{to}}}}
}

func denying(p, to string, remove bool, operations ...string) *pb.Change {
	return &pb.Change{Change: &pb.Change_Deny{Deny: &pb.DenyPermissionRequest{Path: p, Operations: operations, To: []string{to}, Remove: remove}}}
}

func moving(from, to string) *pb.Change {
	move := &pb.MoveNode{Path: from, Name: to[strings.LastIndexByte(to, '/')+1:]}
	if above(to) != above(from) {
		move.Parent = above(to)
	}
	return &pb.Change{Change: &pb.Change_Move{Move: move}}
}

func (g permit) adding(p string) *pb.Change {
	if g.denied {
		return denying(p, g.to, false, g.operation)
	}
	return granting(p, g.to, g.end, g.operation)
}

func (g permit) removing(p string) *pb.Change {
	if g.denied {
		return denying(p, g.to, true, g.operation)
	}
	return revoking(p, g.to, g.operation)
}

// someOperation prefers a few, so that clauses, grants and denials often meet.
func (s *workshop) someOperation() string {
	if s.oneIn(4) {
		return pick(s, operations)
	}
	return pick(s, []string{"View", "Read", "Admin"})
}

// anyPermit gives a grant or denial for a subject of a world.
func (s *workshop) anyPermit(w world) permit {
	g := permit{operation: s.someOperation(), to: "everyone"}
	roles := slices.DeleteFunc(w.paths(), func(p string) bool { return !within("/role", p) || !w[p].leaf })
	switch principals := w.principals(); {
	case len(principals) > 0 && !s.oneIn(3):
		g.to, g.denied = pick(s, principals), s.oneIn(3)
	case len(roles) > 0 && !s.oneIn(5):
		g.to = pick(s, roles)
	}
	if !g.denied && s.oneIn(4) {
		g.end = s.now + int64(3+s.rand.IntN(20))*second
	}
	return g
}

// permit adds a grant or denial, in place of one like it.
func (s *workshop) permit(p string, g permit) {
	at := s.w[p]
	at.permits = slices.DeleteFunc(at.permits, func(other permit) bool {
		return other.denied == g.denied && other.operation == g.operation && other.to == g.to
	})
	at.permits = append(at.permits, g)
	s.add(g.adding(p), &pb.Changed{})
}

// mutatePermits adds or removes a grant or denial, or moves data to another directory.
func (s *workshop) mutatePermits() {
	paths := s.w.paths()
	permitted := slices.DeleteFunc(slices.Clone(paths), func(p string) bool { return len(s.w[p].permits) == 0 })
	switch n := s.rand.IntN(4); {
	case n == 0:
		if from, to, ok := s.anyMove(s.w); ok {
			s.move(from, to)
		}
	case n == 1 && len(permitted) > 0:
		p := pick(s, permitted)
		i := s.rand.IntN(len(s.w[p].permits))
		s.add(s.w[p].permits[i].removing(p), &pb.Changed{})
		s.w[p].permits = slices.Delete(s.w[p].permits, i, i+1)
	default:
		s.permit(pick(s, paths), s.anyPermit(s.w))
	}
}

// anyMove gives a move below /data that an operator can make.
func (s *workshop) anyMove(w world) (from, to string, ok bool) {
	data := slices.DeleteFunc(w.paths(), func(p string) bool { return !within("/data", p) })
	if len(data) < 2 {
		return "", "", false
	}
	from = pick(s, data[1:])
	directory := pick(s, slices.DeleteFunc(data, func(p string) bool { return w[p].leaf || within(from, p) }))
	to = directory + "/" + pick(s, names)
	return from, to, w[to] == nil && len(way(to)) < 8
}

package acl_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/testing/protocmp"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
)

// comparePermissions reads all pages of a list of grants and denials.
func (at *moment) comparePermissions(s *workshop, who somebody, of string) {
	s.t.Helper()
	w, now := at.w, at.v.Time
	req := &pb.ListPermissionsRequest{Path: of, Inherited: s.oneIn(3)}
	if to := s.anyPermit(w).to; s.oneIn(2) && (to == "everyone" || w.sees(who, to, now)) {
		req.To = to
	}
	var got, want []*pb.PermissionEntry
	for more := true; more; more = req.Cursor != "" {
		req.Limit = uint32(s.rand.IntN(4))
		res, err := ask(at.v, who, acl.Permissions, req)
		if problem := refusal(err, at.viewing(who, of)); problem != nil {
			s.t.Errorf("%+v lists %v: %v", who, req, problem)
		}
		if err != nil {
			return
		}
		got, req.Cursor = append(got, res.Permissions...), res.Cursor
	}
	for _, p := range w.paths() {
		isListed, judged := within(of, p), p
		if req.Inherited {
			isListed, judged = within(p, of), of
		}
		for _, g := range w[p].permits {
			if !isListed || g.ended(now) || req.To != "" && g.to != req.To || !w.sees(who, judged, now) {
				continue
			}
			if w.listsPermit(who, g, judged, now) {
				want = append(want, w.showPermit(who, p, g, now))
			}
		}
	}
	isSorted := slices.IsSortedFunc(got, func(a, b *pb.PermissionEntry) int { return strings.Compare(a.Path, b.Path) })
	if !isSorted || !slices.EqualFunc(sortedEntries(got), sortedEntries(want), func(a, b *pb.PermissionEntry) bool { return proto.Equal(a, b) }) {
		s.t.Errorf("%+v lists %v, sorted %t:\n%v\nwant\n%v", who, req, isSorted, got, want)
	}
}

// compareHolders checks who is named and who is counted. A world has no projects.
func (at *moment) compareHolders(s *workshop, who somebody, p string) {
	s.t.Helper()
	w, now, o := at.w, at.v.Time, s.someOperation()
	res, err := ask(at.v, who, acl.Holders, &pb.PermissionHoldersRequest{Path: p, Operations: []string{o}})
	if problem := refusal(err, at.viewing(who, p)); problem != nil {
		s.t.Errorf("%+v asks for the holders of %s: %v", who, p, problem)
	}
	if err != nil {
		return
	}
	got := res.Operations[0]
	var named, wantNamed []string
	for _, holder := range got.Holders {
		named = append(named, holder.Principal)
		if byClause := met(w.governing(o, p, now), w.held(holder.Principal, now)); holder.ByClause != byClause {
			s.t.Errorf("%s has %s on %s for the reasons %v; the clauses allow it: %t", holder.Principal, o, p, holder, byClause)
		}
	}
	others := uint32(0)
	for _, principal := range w.principals() {
		may := w.may(somebody{path: principal}, o, p, now)
		isCounted := w.may(who, "Admin", p, now) && w.sees(who, principal, now)
		switch {
		case got.Everyone && !may:
			s.t.Errorf("everyone is said to have %s on %s, and %s has not", o, p, principal)
		case got.Everyone || !may:
		case principal == who.path || w.may(who, "Read", principal, now) || isCounted && w.namesItself(principal, p, now):
			wantNamed = append(wantNamed, principal)
		case isCounted:
			others++
		}
	}
	if !slices.Equal(named, wantNamed) || got.Others != others {
		s.t.Errorf("%+v is told that %q and %d others have %s on %s, want %q and %d", who, named, got.Others, o, p, wantNamed, others)
	}
}

func (w world) namesItself(principal, p string, now int64) bool {
	return slices.ContainsFunc(way(p), func(step string) bool {
		return slices.ContainsFunc(w.permitsAt(step), func(g permit) bool { return g.to == principal && !g.ended(now) })
	})
}

// comparePreview compares an operator's preview of the next command with the reference.
func (s *workshop) comparePreview(who somebody) {
	s.t.Helper()
	if !who.operator {
		return
	}
	move := s.changes[0].GetMove()
	followsNodes := len(s.changes) == 1 && move != nil && within("/data", move.Path)
	var want []*pb.AccessEffect
	for _, principal := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(s.before.principals(), s.w.principals())))) {
		effect := &pb.AccessEffect{Principal: principal}
		for _, o := range operations {
			gained, lost := s.changeFor(principal, o, followsNodes)
			if gained {
				effect.Gained = append(effect.Gained, o)
			}
			if lost {
				effect.Lost = append(effect.Lost, o)
			}
		}
		if len(effect.Gained)+len(effect.Lost) > 0 {
			want = append(want, effect)
		}
	}
	change := &pb.ChangeRequest{Changes: s.changes, Force: true}
	got, err := fsmtest.Ask(s.m.Operator, acl.Preview, &pb.PreviewPermissionsRequest{Proposal: &pb.PreviewPermissionsRequest_Change{Change: change}})
	if err != nil {
		s.t.Fatalf("preview of %v: %v", s.changes, err)
	}
	if diff := cmp.Diff(want, got.Effects, protocmp.Transform(), protocmp.IgnoreFields(&pb.AccessEffect{}, "path")); diff != "" {
		s.t.Errorf("preview of %v (-want +got): %s", s.changes, diff)
	}
}

// changeFor says whether the next command gives a principal an operation somewhere, and whether it takes it.
func (s *workshop) changeFor(principal, o string, followsNodes bool) (gained, lost bool) {
	pairs := make(map[string]string)
	for _, p := range slices.Concat(s.before.paths(), s.w.paths()) {
		pairs[p] = p
	}
	if followsNodes {
		pairs = followed(s.before, s.changes)
	}
	who := somebody{path: principal}
	for was, is := range pairs {
		then := s.before.principal(principal) && s.before.may(who, o, was, s.now)
		now := s.w.principal(principal) && s.w.may(who, o, is, s.now)
		gained, lost = gained || now && !then, lost || then && !now
	}
	return gained, lost
}

// fact is one thing that the machine allows.
type fact struct{ principal, operation, path string }

// facts asks the machine, and not the reference.
func (s *workshop) facts() map[fact]bool {
	s.t.Helper()
	w := s.listed()
	paths, all := w.paths(), make(map[fact]bool)
	for _, principal := range w.principals() {
		res, err := fsmtest.Ask(s.m.Operator, acl.CheckMany, &pb.CheckManyRequest{Principal: principal, Paths: paths, Operations: operations})
		if err != nil {
			s.t.Fatalf("CheckMany: %v", err)
		}
		for i, p := range paths {
			for j, o := range operations {
				if res.Allowed[i]>>j&1 == 1 {
					all[fact{principal, o, p}] = true
				}
			}
		}
	}
	return all
}

func (s *workshop) force(changes ...*pb.Change) *pb.ChangeResponse {
	return fsmtest.Must(s.m.Operator, acl.Change, &pb.ChangeRequest{Changes: changes, Force: true})
}

func beyond(these, those map[fact]bool) (extra []fact) {
	for f := range these {
		if !those[f] {
			extra = append(extra, f)
		}
	}
	return extra
}

// eachStillWorld runs a test in worlds whose time stands still. The test returns how often something happened.
func eachStillWorld(t *testing.T, hasGrants bool, test func(s *workshop) int) {
	t.Helper()
	seed, happened := firstSeed(t), 0
	for i := range uint64(8) {
		t.Run(fmt.Sprintf("ACQUIRED_SEED=%d", seed+i), func(t *testing.T) {
			s := newWorkshop(t, seed+i)
			s.hasGrants = hasGrants
			s.furnish()
			s.m.EntryNanos = 0
			happened += test(s)
		})
	}
	if happened == 0 && !t.Failed() {
		t.Error("nothing happened: make the worlds larger")
	}
}

func TestAGrantGivesOnlyWhatItSaysAndTakesNothing(t *testing.T) {
	t.Parallel()
	eachStillWorld(t, true, func(s *workshop) (gains int) {
		before, now := s.facts(), s.m.Position().Time
		for range 20 {
			g, p := s.anyPermit(s.w), pick(s, s.w.paths())
			g.denied, g.end = false, 0
			if slices.ContainsFunc(s.w[p].permits, func(other permit) bool { return other.to == g.to && other.operation == g.operation }) {
				continue
			}
			s.force(g.adding(p))
			after := s.facts()
			if lost := beyond(before, after); len(lost) > 0 {
				s.t.Fatalf("%+v on %s takes %v", g, p, lost)
			}
			for _, f := range beyond(after, before) {
				gains++
				// With View, the operations count that the subject already had but for that.
				isItsOperation := f.operation == g.operation || g.operation == "View" && s.w.could(somebody{path: f.principal}, f.operation, f.path, now)
				if !isItsOperation || !within(p, f.path) || !g.names(f.principal, s.w.held(f.principal, now)) {
					s.t.Fatalf("%+v on %s gives %v", g, p, f)
				}
			}
			s.force(g.removing(p))
			if !maps.Equal(s.facts(), before) {
				s.t.Fatalf("revoking %+v on %s does not restore the earlier answers", g, p)
			}
		}
		return gains
	})
}

func TestADenialGivesNothing(t *testing.T) {
	t.Parallel()
	eachStillWorld(t, true, func(s *workshop) (losses int) {
		principals := s.w.principals()
		for i := 0; i < 12 && len(principals) > 0; i++ {
			before := s.facts()
			g, p := permit{denied: true, operation: s.someOperation(), to: pick(s, principals)}, pick(s, s.w.paths())
			s.force(g.adding(p))
			after := s.facts()
			if gained := beyond(after, before); len(gained) > 0 {
				s.t.Fatalf("%+v on %s gives %v", g, p, gained)
			}
			for _, f := range beyond(before, after) {
				losses++
				if f.principal != g.to || !within(p, f.path) || f.operation != g.operation && g.operation != "View" {
					s.t.Fatalf("%+v on %s takes %v", g, p, f)
				}
			}
		}
		return losses
	})
}

func TestDefaultsChangeNothingWithoutGrants(t *testing.T) {
	t.Parallel()
	eachStillWorld(t, false, func(s *workshop) (marked int) {
		// A grant that gives nothing makes the evaluator take the way that it takes with grants.
		s.force(leafAt("/role/unheld"), granting("/", "/role/unheld", 0, operations...))
		before, w := s.facts(), s.listed()
		for _, p := range w.paths() {
			for _, n := range w[p].notes {
				if n.tag == "clause" && !s.oneIn(4) {
					n.isDefault = true
					s.force(s.rewritten(p, n))
					marked++
				}
			}
		}
		if after := s.facts(); !maps.Equal(before, after) {
			s.t.Errorf("marking clauses gives %v and takes %v", beyond(after, before), beyond(before, after))
		}
		return marked
	})
}

// TestAUnitsAdministratorStaysInside lets somebody who administers one directory try random changes. Nobody's
// access may change outside it, nobody may pass the clause or the denial above it, and the site keeps Admin.
func TestAUnitsAdministratorStaysInside(t *testing.T) {
	t.Parallel()
	const unit, head = "/data/faculty/unit", "/user/head"
	first := firstSeed(t)
	for seed := first; seed < first+4; seed++ {
		s := newWorkshop(t, seed)
		s.hasGrants, s.m = true, starterLike(t)
		m := s.m
		client := m.Principal(head, "/role/member", "/role/trained")
		m.Principal("/user/untrained", "/role/member")
		m.Principal("/user/banned", "/role/member", "/role/trained")
		s.force(leafAt(unit+"/a/set"), leafAt(unit+"/b"), leafAt("/data/faculty/other/set"), directoryAt("/data/drop"),
			granting(unit, head, 0, operations...), granting("/role", head, 0, "UseRole"), granting("/data/drop", head, 0, "Write"),
			denying("/data/faculty", "/user/banned", false, "Read"))
		m.Clause("/data/faculty", command.Read, "/role/trained")
		outside := func(all map[fact]bool) map[fact]bool {
			maps.DeleteFunc(all, func(f fact, _ bool) bool { return within(unit, f.path) })
			return all
		}
		before, made := outside(s.facts()), 0
		for range 300 {
			s.before, s.now = s.listed(), m.Position().Time
			paths := s.before.paths()
			if !s.oneIn(4) {
				paths = slices.DeleteFunc(paths, func(p string) bool { return !within(unit, p) })
			}
			change := s.anyChange(pick(s, paths))
			if from, to, ok := s.anyMove(s.before); ok && s.oneIn(3) {
				change = moving(from, to)
			}
			if _, err := fsmtest.Do(client, acl.Change, changed(change)); err != nil {
				continue
			}
			if p := change.GetCreate().GetPath(); within("/data/drop", p) { // she may write there
				s.force(removal("/data/drop/new", true))
			}
			made++
			after := s.facts()
			for f := range after {
				if f.operation == "Read" && within(unit, f.path) && (f.principal == "/user/untrained" || f.principal == "/user/banned") {
					t.Fatalf("seed %d: %v gives %v", seed, change, f)
				}
			}
			for _, p := range s.listed().paths() {
				if within(unit, p) && !after[fact{"/user/admin", "Admin", p}] {
					t.Fatalf("seed %d: after %v, the site's administrator cannot administer %s", seed, change, p)
				}
			}
			if after = outside(after); !maps.Equal(before, after) {
				t.Fatalf("seed %d: %v gives %v and takes %v", seed, change, beyond(after, before), beyond(before, after))
			}
		}
		if made == 0 {
			t.Errorf("seed %d: no change was allowed", seed)
		}
	}
}

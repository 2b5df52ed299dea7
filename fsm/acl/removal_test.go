package acl_test

import (
	"slices"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// protects reports whether a node below /data has a denial or a strict clause that keeps somebody from writing it, or
// a rule that keeps her from reading it although she may read its parent.
func (w world) protects(p string, who somebody, now int64) bool {
	if p == "/data" || !within("/data", p) {
		return false
	}
	rules := w.ruling("Write", p, now)
	rules.permits = append(rules.permits, permit{to: "everyone"}) // so that defaults do not count
	if !rules.allows(who.path, w.held(who.path, now)) {
		return true
	}
	isForReading := func(n note) bool { return n.tag == "clause" && n.operation == "Read" && n.inForce(now) }
	deniesReading := func(g permit) bool { return g.denied && g.operation == "Read" && g.to == who.path }
	hasOwnRule := slices.ContainsFunc(w.notesAt(p), isForReading) || slices.ContainsFunc(w.permitsAt(p), deniesReading)
	return hasOwnRule && !w.may(who, "Read", p, now) && w.may(who, "Read", above(p), now)
}

// removing returns the kind of the refusal of a recursive removal or a rename, and whether a protected node decides it.
func (w world) removing(who somebody, top string, isRename bool, now int64) (kind fault.Kind, isProtected bool) {
	if !w.sees(who, top, now) || !w.sees(who, above(top), now) {
		return fault.NotFound, false
	}
	if !w.may(who, "Write", above(top), now) {
		return fault.Denied, false
	}
	subtree := slices.DeleteFunc(w.paths(), func(p string) bool { return !within(top, p) })
	for _, p := range subtree {
		needsWrite := (isRename || len(subtree) > 1) && !w[p].leaf
		if !w.sees(who, p, now) || needsWrite && !w.may(who, "Write", p, now) {
			return fault.Denied, false
		}
	}
	for _, p := range subtree {
		if !w.protects(p, who, now) {
			continue
		}
		if !w.may(who, "Admin", p, now) {
			return fault.Denied, true
		}
		isProtected = true
	}
	return "", isProtected
}

// addRules lets most principals write and read, and then gives many nodes a rule about the operation.
func (s *workshop) addRules(operation string, paths []string) {
	for _, o := range []string{"View", "Write", "Read"} {
		s.permit("/", permit{operation: o, to: "everyone"})
	}
	for _, p := range paths {
		n, g := s.clause(), s.anyPermit(s.w)
		n.operation, g.operation = operation, operation
		if s.oneIn(3) {
			s.write(p, n)
		}
		s.permit(p, g)
	}
	s.apply()
}

func TestRemovalsAndRenamesAgreeWithTheReference(t *testing.T) {
	t.Parallel()
	for _, operation := range []string{"Write", "Read"} {
		t.Run(operation, func(t *testing.T) {
			t.Parallel()
			eachStillWorld(t, true, func(s *workshop) int {
				paths := slices.DeleteFunc(s.w.paths(), func(p string) bool {
					return len(way(p)) < 3 || !within("/data", p) && !within("/queue", p)
				})
				s.m.EntryNanos = second
				s.addRules(operation, paths)
				return s.compareRemovals(paths, false) + s.compareRemovals(paths, true)
			})
		})
	}
}

// compareRemovals lets every principal try to remove or rename each path. It returns how often a protected node decided.
func (s *workshop) compareRemovals(paths []string, isRename bool) (protected int) {
	for _, principal := range s.w.principals() {
		var commands []*statev1.Command
		for _, p := range paths {
			change := removal(p, true)
			if isRename {
				change = move(p, "renamed")
			}
			// The empty change is invalid, which takes a permitted change back.
			commands = append(commands, fsmtest.Command(as(s.m, principal), acl.Change, all(change, &pb.Change{})))
		}
		for i, result := range s.m.Apply(commands...) {
			want, isProtected := s.w.removing(somebody{path: principal}, paths[i], isRename, s.m.Position().Time)
			if want == "" {
				want = fault.Invalid
			}
			if problem := refusal(result.Err, want); problem != nil {
				s.t.Fatalf("%s removes %s (rename: %t): %v", principal, paths[i], isRename, problem)
			}
			if isProtected {
				protected++
			}
		}
	}
	return protected
}

func TestAWriterCannotGetRidOfARuleForReading(t *testing.T) {
	t.Parallel()
	m := starterLike(t)
	tim, cleaner := m.Principal("/user/tim", "/role/member"), m.Principal("/user/cleaner")
	onlyAdmins := note{tag: "clause", operation: "Read", sets: [][]string{{"/role/admin"}}}
	must(t, m.Operator, leafAt("/data/lab/patients/table"), leafAt("/data/lab/trial"), directoryAt("/data/other"),
		granting("/data", "/user/tim", 0, "Write"), granting("/data", "/user/cleaner", 0, "Write"),
		annotated("/data/lab/patients", onlyAdmins.annotation()), denying("/data/lab/trial", "/user/tim", false, "Read"))

	const byClause = "/data/lab/patients requires Admin on it, because its clause denies read access to /user/tim"
	wantRefusal(t, m, tim, fault.Denied, byClause, removal("/data/lab/patients", true))
	wantRefusal(t, m, tim, fault.Denied, byClause, move("/data/lab/patients", "old"))
	wantRefusal(t, m, tim, fault.Denied, byClause, move("/data/lab", "old"))
	wantRefusal(t, m, tim, fault.Denied, "its denial denies read access", removal("/data/lab/trial", false))

	// Admin on a directory is not enough to move a node whose own rules withhold Admin too.
	must(t, m.Operator, granting("/data", "/user/tim", 0, "Admin"), denying("/data/lab/trial", "/user/tim", false, "Admin"))
	wantRefusal(t, m, tim, fault.Denied, "/data/lab/trial requires Admin on it", moving("/data/lab", "/data/other/lab"))
	must(t, tim, move("/data/lab/patients", "old"))

	// A service that may read nothing here would gain nothing from a new node.
	must(t, cleaner, removal("/data/lab", true))
}

func TestOnlyRemovalsOfUnwritableNodesAreRefusedAtFormat9(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	fsmtest.Must(m.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: 9})
	m.Clause("/", command.View)
	m.Clause("/data", command.Read)
	m.Clause("/data", command.Write)
	tim := m.Principal("/user/tim")
	must(t, m.Operator, leafAt("/data/secret"), denying("/data/secret", "/user/tim", false, "Read"),
		leafAt("/data/frozen"), denying("/data/frozen", "/user/tim", false, "Write"))
	must(t, tim, removal("/data/secret", false), move("/data/frozen", "old"))
	wantRefusal(t, m, tim, fault.Denied, "removing /data/old requires Admin", removal("/data/old", false))
}

func TestRemovalNeedsNoAdminAtFormat7(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	fsmtest.Must(m.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: 7})
	m.Clause("/", command.View)
	m.Clause("/data", command.Write)
	tim := m.Principal("/user/tim")
	for _, p := range []string{"/data/a", "/data/b"} {
		must(t, m.Operator, leafAt(p), denying(p, "/user/tim", false, "Write"))
	}
	must(t, tim, removal("/data/a", false))
	m.Upgrade()
	wantRefusal(t, m, tim, fault.Denied, "requires Admin", removal("/data/b", false))
}

func TestAProtectedRemovalKeepsTheTwoPersonRule(t *testing.T) {
	t.Parallel()
	m := starterLike(t)
	tim := m.Principal("/user/tim")
	frozen := note{tag: "clause", operation: "Write", sets: [][]string{{}}}
	twoPeople := note{tag: "two-people", text: "evidence"}
	must(t, m.Operator, leafAt("/data/set"), granting("/data", "/user/tim", 0, "Write"),
		annotated("/data/set", frozen.annotation()), annotated("/data/set", twoPeople.annotation()))
	wantRefusal(t, m, tim, fault.Denied, "requires Admin", removal("/data/set", false))
	wantRefusal(t, m, as(m, "/user/admin"), fault.Denied, "two people with Admin permission", removal("/data/set", false))
}

package acl_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

var (
	smallTreeRoles = []string{"/role/a", "/role/b", "/role/c"}
	// Each of these paths has a child "plain" that gets no clauses.
	smallTreePaths = []string{"/data", "/data/x", "/data/x/y", "/data/x/y/z", "/data/w"}
)

// smallTree has a user for each combination of roles, numbered by its bits.
type smallTree struct {
	*fsmtest.Machine
	rand *rand.Rand
}

type permission struct {
	user      int
	operation command.Operation
	path      string
}

func userWithRoles(bits int) path.Path { return path.Path(fmt.Sprint("/user/u", bits)) }

func newSmallTree(t *testing.T, seed uint64) *smallTree {
	s := &smallTree{fsmtest.New(t), rand.New(rand.NewPCG(seed, 0))}
	s.Upgrade()
	s.Clause("/", command.View)
	for _, p := range smallTreePaths {
		s.Leaf(path.Path(p + "/plain"))
	}
	for user := range 1 << len(smallTreeRoles) {
		s.Principal(userWithRoles(user))
		for i, role := range smallTreeRoles {
			if user>>i&1 == 1 {
				s.Principal(userWithRoles(user), path.Path(role))
			}
		}
	}
	return s
}

func (s *smallTree) drawClause() *pb.Clause {
	operations := []string{"Read", "Read", "Read", "Read", "Write", "Write", "View"}
	clause := &pb.Clause{Operation: operations[s.rand.IntN(len(operations))], Local: s.rand.IntN(4) == 0}
	for range 1 + s.rand.IntN(2) {
		set := &pb.RoleSet{}
		for range 1 + s.rand.IntN(2) {
			set.Roles = append(set.Roles, &pb.RoleName{Path: smallTreeRoles[s.rand.IntN(len(smallTreeRoles))]})
		}
		clause.Sets = append(clause.Sets, set)
	}
	return clause
}

// permissions asks the evaluator about everything.
func (s *smallTree) permissions() map[permission]bool {
	all := make(map[permission]bool)
	s.View(func(v *command.ReadView) {
		for user := range 1 << len(smallTreeRoles) {
			for _, o := range []command.Operation{command.View, command.Read, command.Write} {
				may := acl.MayOne(v, &command.Caller{Principal: userWithRoles(user)}, v.Time, o)
				for _, p := range smallTreePaths {
					all[permission{user, o, p}] = may(path.Path(p))
					all[permission{user, o, p + "/plain"}] = may(path.Path(p + "/plain"))
				}
			}
		}
	})
	return all
}

func userMeets(user int, clause *pb.Clause) bool {
	holds := func(role *pb.RoleName) bool { return user>>slices.Index(smallTreeRoles, role.Path)&1 == 1 }
	return !slices.ContainsFunc(clause.Sets, func(set *pb.RoleSet) bool { return !slices.ContainsFunc(set.Roles, holds) })
}

func annotateRequest(at, tag string, clause *pb.Clause) *pb.ChangeRequest {
	a := &pb.Annotation{Tag: tag, Content: &pb.Annotation_Clause{Clause: clause}}
	return &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: at, Annotation: a}}}}}
}

func TestAllowAndWarningsAgainstTheEvaluator(t *testing.T) {
	outcomes := make(map[string]int)
	first := firstSeed(t)
	for seed := first; seed < first+100; seed++ {
		s := newSmallTree(t, seed)
		for range 10 {
			at, clause := smallTreePaths[s.rand.IntN(len(smallTreePaths))], s.drawClause()
			tag := []string{"allow", "clause"}[s.rand.IntN(2)]
			before := s.permissions()
			res, err := fsmtest.Do(s.Operator, acl.Change, annotateRequest(at, tag, clause))
			if tag == "allow" && errors.Is(err, fault.Conflict) {
				outcomes["refused"]++
				continue
			}
			if err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			warning := res.Changed[0].Warning
			outcomes[fmt.Sprint(tag, " warned: ", warning != "")]++
			for p, has := range s.permissions() {
				isNamed := userMeets(p.user, clause) && (p.path == at || !clause.Local && within(at, p.path))
				isOperation := p.operation.String() == clause.Operation
				isMissing := isNamed && isOperation && !has
				problem := ""
				switch {
				case before[p] && !has && (tag == "allow" || !strings.Contains(warning, "this takes")):
					problem = "lost"
				case isMissing && p.path == at && (tag == "allow" || !strings.Contains(warning, "does not give")):
					problem = "not given"
				case isMissing && tag == "allow" && warning == "" && before[permission{p.user, command.View, p.path}]:
					problem = "not given below"
				case has && !before[p] && !(isNamed && (isOperation || clause.Operation == "View")):
					problem = "gained"
				}
				if problem != "" {
					t.Fatalf("seed %d: %s %v on %s: %v is %s, with the warning %q", seed, tag, clause, at, p, problem, warning)
				}
			}
		}
	}
	if len(outcomes) != 5 || outcomes["refused"] > outcomes["allow warned: false"] {
		t.Errorf("got the outcomes %v, want all five, and fewer refusals than plain successes", outcomes)
	}
}

func TestAllowAndWarningsRespectHiddenNames(t *testing.T) {
	m := fsmtest.New(t)
	m.Upgrade()
	admin := m.Principal("/user/admin", "/role/admin")
	m.Principal("/user/spy", "/role/secret")
	m.Clause("/", command.View)
	m.Clause("/", command.UseRole)
	m.Clause("/data", command.Admin)
	m.Clause("/data", command.Write, "/role/secret")
	m.Clause("/data/secret", command.Read, "/role/secret")
	m.Clause("/data/secret", command.View, "/role/secret")
	m.Clause("/role/secret", command.View, "/role/secret")
	toAdmin := func(operation string) *pb.Clause {
		return &pb.Clause{Operation: operation, Sets: []*pb.RoleSet{{Roles: []*pb.RoleName{{Path: "/role/admin"}}}}}
	}

	fsmtest.Must(admin, acl.Change, annotateRequest("/data", "allow", toAdmin("Read")))
	check, err := fsmtest.Ask(m.Operator, acl.Check, &pb.CheckRequest{Principal: "/user/spy", Operation: "Read", Path: "/data/secret"})
	if !check.GetAllowed() {
		t.Errorf("allow took Read on a path that the caller cannot see: %v", err)
	}
	if _, err := fsmtest.Do(admin, acl.Change, annotateRequest("/data", "allow", toAdmin("Write"))); !errors.Is(err, fault.Denied) {
		t.Errorf("widening a clause with a hidden role gives %v, want it denied", err)
	}
	for _, operation := range []string{"Read", "Write"} {
		warning := fsmtest.Must(admin, acl.Change, annotateRequest("/data", "clause", toAdmin(operation))).Changed[0].Warning
		if !strings.Contains(warning, "away from") || strings.Contains(warning, "secret") {
			t.Errorf("%s: got the warning %q, want a loss without hidden names", operation, warning)
		}
	}
}

func TestRemovingTheLastClauseWarns(t *testing.T) {
	m := fsmtest.New(t)
	m.Upgrade()
	m.Clause("/data", command.Read, "/role/a")
	got := m.Change(&pb.Change{Change: &pb.Change_Unannotate{Unannotate: &pb.Unannotate{Path: "/data", Tag: "clause", Unique: 1}}}).Warning
	if want := "this takes Read on /data away from /role/a"; got != want {
		t.Errorf("got the warning %q, want %q", got, want)
	}
}

func TestMakingAClauseLocalWarnsOfBothLosses(t *testing.T) {
	m := fsmtest.New(t)
	m.Upgrade()
	m.Clause("/data", command.Read, "/role/a", "/role/b")
	local := &pb.Clause{Operation: "Read", Local: true, Sets: []*pb.RoleSet{{Roles: []*pb.RoleName{{Path: "/role/a"}}}}}
	change := annotateRequest("/data", "clause", local).Changes[0]
	change.GetAnnotate().Annotation.Unique = 1
	change.GetAnnotate().IfVersion = 1
	got := m.Change(change).Warning
	for _, want := range []string{"Read on /data away from /role/b", "Read below /data away from /role/a and /role/b"} {
		if !strings.Contains(got, want) {
			t.Errorf("got the warning %q, want %q in it", got, want)
		}
	}
}

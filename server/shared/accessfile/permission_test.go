package accessfile_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/accessfile"
)

// drawPermissions adds grants and denials whose subjects are among the nodes.
func drawPermissions(t *rapid.T, u accessfile.Universe, operations []command.Operation) {
	var subjects []path.Path
	for _, n := range u.Nodes {
		if n.Kind == accessfile.Leaf && (n.Path.Under("/role") || isPrincipal(n.Path)) {
			subjects = append(subjects, n.Path)
		}
	}
	subjects = append(subjects, accessfile.Everyone)
	operations = slices.DeleteFunc(slices.Clone(operations), func(o command.Operation) bool { return o == command.Audit })
	for i := range u.Nodes {
		n := &u.Nodes[i]
		for _, to := range slices.Sorted(slices.Values(rapid.SliceOfNDistinct(rapid.SampledFrom(subjects), 0, 2, rapid.ID).Draw(t, "subjects"))) {
			for _, o := range slices.Sorted(slices.Values(rapid.SliceOfNDistinct(rapid.SampledFrom(operations), 1, 2, rapid.ID).Draw(t, "operations"))) {
				mayLockOut := slices.Contains(operations, command.Admin) && (o == command.Admin || o == command.View)
				if to != accessfile.Everyone && isPrincipal(to) && !mayLockOut && rapid.Bool().Draw(t, "denied") {
					n.Denials = append(n.Denials, accessfile.Denial{Operation: o, To: to})
				} else {
					n.Grants = append(n.Grants, accessfile.Grant{Operation: o, To: to, End: rapid.SampledFrom([]int64{0, logTime + 2*day}).Draw(t, "end")})
				}
			}
		}
	}
}

func isPrincipal(p path.Path) bool { return p.Under("/user") || p.Under("/workload") }

var (
	fewOperations = []command.Operation{command.View, command.Read, command.Write}
	fewPrincipals = []path.Path{"/user/a", "/user/b"}
	fewPaths      = []path.Path{"/", "/data", "/data/x", "/data/x/y", "/role/r1", "/role/r2", "/user/a", "/user/b"}
)

// drawRules draws a tree that always has the same nodes and roles, and whose rules often meet.
func drawRules(t *rapid.T) (u accessfile.Universe) {
	for _, p := range fewPaths {
		n := accessfile.Node{Path: p, Denials: []accessfile.Denial{}}
		if p.Depth() > 1 && p != "/data/x" {
			n.Kind = accessfile.Leaf
		}
		if isPrincipal(p) {
			n.Roles = []accessfile.Role{{Role: map[path.Path]path.Path{"/user/a": "/role/r1", "/user/b": "/role/r2"}[p]}}
		}
		if p == path.Root {
			n.Clauses = []accessfile.Clause{{Operation: command.View, Default: true}}
		}
		for range rapid.IntRange(0, 2).Draw(t, "clauses") {
			n.Clauses = append(n.Clauses, accessfile.Clause{
				Operation: rapid.SampledFrom(fewOperations).Draw(t, "operation"), Default: rapid.Bool().Draw(t, "default"), Local: rapid.Bool().Draw(t, "local"),
				Sets: [][]path.Path{{rapid.SampledFrom([]path.Path{"/role/r1", "/role/r2"}).Draw(t, "role")}},
			})
		}
		u.Nodes = append(u.Nodes, n)
	}
	drawPermissions(t, u, fewOperations)
	return u
}

// fileAllows applies the rule to a tree of drawRules, without the state machine.
func fileAllows(u accessfile.Universe, who path.Path, o command.Operation, at path.Path) bool {
	role := u.Nodes[slices.Index(fewPaths, who)].Roles[0].Role
	granted, applies, meetsDefaults := false, false, true
	for _, n := range u.Nodes {
		if !n.Path.Covers(at) {
			continue
		}
		if slices.Contains(n.Denials, accessfile.Denial{Operation: o, To: who}) {
			return false
		}
		for _, g := range n.Grants {
			granted = granted || g.Operation == o && (g.To == who || g.To == role || g.To == accessfile.Everyone)
		}
		for _, c := range n.Clauses {
			if c.Operation != o || c.Local && n.Path != at {
				continue
			}
			isMet := len(c.Sets) == 0 || c.Sets[0][0] == role
			if !isMet && !c.Default {
				return false
			}
			applies, meetsDefaults = true, meetsDefaults && isMet
		}
	}
	return (granted || applies && meetsDefaults) && (o == command.View || fileAllows(u, who, command.View, at))
}

func machineAllows(t fsmtest.T, m *fsmtest.Machine, who path.Path, o command.Operation, at path.Path) bool {
	res, err := fsmtest.Ask(m.Operator, acl.Check, &pb.CheckRequest{Principal: string(who), Operation: o.String(), Path: string(at)})
	if err != nil {
		t.Fatalf("check: %v", err)
	}
	return res.Allowed
}

func eachQuestion(ask func(who path.Path, o command.Operation, at path.Path)) {
	for _, who := range fewPrincipals {
		for _, o := range fewOperations {
			for _, at := range fewPaths {
				ask(who, o, at)
			}
		}
	}
}

// TestReplacedTreeAnswersAsItsFile also checks that somebody whom the file denies gains nothing between two parts.
func TestReplacedTreeAnswersAsItsFile(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		before, after := drawRules(t), drawRules(t)
		m := machineOf(t, before)
		for _, part := range mustPlanFor(t, after, clusterOf(t, m), accessfile.Replace).Parts(1, 1<<20) {
			load(t, m, accessfile.Plan{Changes: part, Force: true})
			for _, n := range after.Nodes {
				for _, d := range n.Denials {
					if machineAllows(t, m, d.To, d.Operation, n.Path) && !fileAllows(before, d.To, d.Operation, n.Path) {
						t.Fatalf("%s may %s %s after %v", d.To, d.Operation, n.Path, part)
					}
				}
			}
		}
		eachQuestion(func(who path.Path, o command.Operation, at path.Path) {
			if got, want := machineAllows(t, m, who, o, at), fileAllows(after, who, o, at); got != want {
				t.Fatalf("%s may %s %s: got %t, want %t", who, o, at, got, want)
			}
		})
	})
}

const withPermissions = `
nodes:
  /role/a:
  /role/b:
  /user/ben:
  /data/x/:
    clauses: [{allow: Read, to: /role/a, default: true}]
    grants: [{allow: [Read, Write], to: /role/b}]
    denials: [{deny: Read, to: /user/ben}]
`

func TestPlanOfPermissions(t *testing.T) {
	t.Parallel()
	const (
		clause = "clauses: [{allow: Read, to: /role/a, default: true}], "
		grants = "grants: [{allow: [Read, Write], to: /role/b}], "
		denial = "denials: [{deny: Read, to: /user/ben}], "
	)
	for name, test := range map[string]struct {
		node string
		mode accessfile.Mode
		want []string
		// says is part of a warning or a note.
		says string
		err  fault.Kind
	}{
		"unchanged":       {node: clause + grants + denial, mode: accessfile.Replace},
		"older file":      {node: "clauses: [{allow: Read, to: /role/a}], annotations: [{tag: grants-of-format-7}]", mode: accessfile.Replace, says: "denials are kept"},
		"older and merge": {node: "clauses: [{allow: Read, to: /role/a}]", mode: accessfile.Merge},
		"older, edited": {node: "clauses: [{allow: Read, to: /role/b}], " + grants + denial, mode: accessfile.Replace, says: "default marks are kept", want: []string{
			"+ /data/x clause Read to /role/b, default", "- /data/x clause Read to /role/a, default",
		}},
		"mark removed": {node: "clauses: [{allow: Read, to: /role/a, default: false}], " + grants + denial, mode: accessfile.Replace, says: "removes default marks", want: []string{
			"- /data/x clause Read to /role/a, default", "+ /data/x clause Read to /role/a",
		}},
		"mark merged":    {node: "clauses: [{allow: Read, to: /role/a, default: false}]", mode: accessfile.Merge, says: "change the mark with"},
		"denial removed": {node: clause + grants, mode: accessfile.Replace, says: "removes denials", want: []string{"- /data/x denial Read to /user/ben"}},
		"grant revoked": {node: clause + denial + "grants: [{allow: Read, to: /role/b}]", mode: accessfile.Replace, says: "revokes grants", want: []string{
			"- /data/x grant Write to /role/b",
		}},
		"older denial": {node: `annotations: [{tag: denial-of-format-7, text: '{"deny":"Write","to":"/user/ben"}'}]`, mode: accessfile.Merge, want: []string{
			"+ /data/x denial Write to /user/ben",
		}},
		"older clause": {node: `annotations: [{tag: clause-of-format-3, text: '{"allow":"Share","to":[["/role/b","/role/a"]],"local":true}'}]`, mode: accessfile.Merge, want: []string{
			"+ /data/x clause Share to /role/a or /role/b, local",
		}},
		"expired":         {node: "grants: [{allow: Read, to: /user/gone, end: 2001-01-01T00:00:00Z}]", mode: accessfile.Merge, says: "has expired"},
		"missing project": {node: "grants: [{allow: Read, to: /project/p}]", mode: accessfile.Merge, says: "/role/in/p/+member is left out"},
		"unheld role":     {node: "roles: /role/a", mode: accessfile.Merge, says: "permission grant", want: []string{"+ /data/x role /role/a"}},
		"another end":     {node: "grants: [{allow: Read, to: /role/b, end: 2100-01-01T00:00:00Z}]", mode: accessfile.Merge, err: fault.Conflict},
		"missing subject": {node: "denials: [{deny: Read, to: /user/gone}]", mode: accessfile.Merge, err: fault.NotFound},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := machineOf(t, mustParse(t, withPermissions))
			u := mustParse(t, "nodes:\n  /data/x/: {"+test.node+"}")
			plan, err := u.PlanFor(clusterOf(t, m), test.mode)
			var none fault.Kind
			if err != nil || test.err != none {
				if fault.KindOf(err) != test.err {
					t.Fatalf("got %v, want %v", err, test.err)
				}
				return
			}
			if diff := cmp.Diff(test.want, lines(plan.Differences)); diff != "" {
				t.Errorf("-want +got\n%s", diff)
			}
			said := strings.Join(append(plan.Warnings, lines(plan.Notes)...), "\n")
			if !strings.Contains(said, test.says) || test.says == "" && said != "" {
				t.Errorf("the plan says %q, want %q", said, test.says)
			}
			load(t, m, plan)
			if again := mustPlanFor(t, u, clusterOf(t, m), test.mode); len(again.Changes) > 0 {
				t.Errorf("planned again: %q, want nothing", lines(again.Differences))
			}
		})
	}
}

func TestParseRefusesPermissions(t *testing.T) {
	t.Parallel()
	for node, want := range map[string]string{
		"grants: [{allow: Read}]":                                                                `needs "to"`,
		"grants: [{to: everyone}]":                                                               `needs "allow"`,
		"grants: [{allow: Read, to: nobody}]":                                                    "a grant must name a role",
		"grants: [{allow: Read, to: [/role/a, /role/a]}]":                                        "twice",
		"grants: [{allow: Audit, to: /role/a}]":                                                  "cannot be granted",
		"denials: [{deny: Read, to: /role/a}]":                                                   "write a clause",
		"denials: [{deny: Read, to: everyone}]":                                                  "write a clause",
		"denials: [{deny: Read, to: /user/a, end: 1}]":                                           `unknown key "end"`,
		"annotations: [{tag: denial-of-format-7, text: nothing}]":                                "reserved",
		`annotations: [{tag: clause-of-format-3, text: '{"allow":"Share"}'}]`:                    "reserved",
		`annotations: [{tag: clause-of-format-3, text: '{"allow":"Share","to":[["/user/a"]]}'}]`: "role",
		`annotations: [{tag: clause-of-format-3, text: '{"allow":"Fly","to":[]}'}]`:              "Fly",
		"source: uni": "only a user",
	} {
		_, err := accessfile.Parse([]byte("nodes:\n  /: {"+node+"}"), "test")
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", node, err, want)
		}
	}
}

func TestHiddenSubjects(t *testing.T) {
	t.Parallel()
	c := clusterOf(t, machineOf(t, mustParse(t, withPermissions)))
	c.Permissions = []*pb.PermissionEntry{{Path: "/data/x", Operation: "Read", To: "/user/~hidden"}}
	if _, err := accessfile.FromCluster(c); fault.KindOf(err) != fault.Denied {
		t.Errorf("dumped: %v, want a fault.Denied", err)
	}
	u := mustParse(t, withPermissions)
	if _, err := u.PlanFor(c, accessfile.Replace); fault.KindOf(err) != fault.Denied {
		t.Errorf("replaced: %v, want a fault.Denied", err)
	}
	mustPlanFor(t, u, c, accessfile.Merge)
}

// An administrator can replace her clause by a grant, and deny herself something, in one load.
func TestCallerKeepsAccessDuringLoad(t *testing.T) {
	t.Parallel()
	m := machineOf(t, accessfile.Starter())
	admin := m.As(command.Caller{Principal: accessfile.FirstUser, Method: command.ByCertificate, Issued: m.Position().Time})
	load(t, m, mustPlan(t, mustParse(t, "nodes:\n  /data/x/:\n  /user/heir: {roles: /role/admin}"), export(t, m), accessfile.Add))
	c := clusterOf(t, m)
	c.Caller = accessfile.FirstUser
	plan := mustPlanFor(t, mustParse(t, `
nodes:
  /data/x/:
    clauses: [{allow: Admin, to: nobody, default: true}, {allow: Read, to: nobody}]
    grants: [{allow: Admin, to: /role/admin}]
    denials: [{deny: Admin, to: /user/admin}]
`), c, accessfile.Replace)
	fsmtest.Must(admin, acl.Change, &pb.ChangeRequest{Changes: plan.Changes})
}

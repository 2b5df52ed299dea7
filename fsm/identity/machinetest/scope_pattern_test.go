package machinetest

import (
	"slices"
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// TestScopesWithAStar: one line of an issuer gives a role for each resource.
func TestScopesWithAStar(t *testing.T) {
	t.Parallel()
	m := newPrincipalsAt(t, 1)
	req := issuerOfTests()
	put := func(scope string, roles ...string) error {
		req.Issuer.Scopes = []*pb.ScopeRoles{{Scope: scope, Roles: roles}, {Scope: "abacus.usage.disk.write", Roles: []string{"/role/reader"}}}
		_, err := fsmtest.Do(m.Operator, identity.RecordIssuer, req)
		return err
	}
	const scope = "abacus.usage.*.write"
	wantRefused(t, m, "a star before format 2", fault.Invalid, "must be 1 to 64 bytes", func() error { return put(scope, "/role/usage/*/write") })
	m.Upgrade()
	for _, test := range []struct{ scope, role, words string }{
		{"abacus.usage.vm.write", "/role/usage/*/write", "exactly one dot-separated part"},
		{"*.usage.*.write", "/role/usage/*/write", "exactly one dot-separated part"},
		{scope, "/role/usage/*/*", "* stands for one whole segment"},
		{scope, "/role/usage/*x", "* stands for one whole segment"},
		{scope, "/user/*", "the path must be below /role"},
		{scope, "/role/in/*/+member", "project roles are managed by the project commands"},
	} {
		wantRefused(t, m, test.scope+"="+test.role, fault.Invalid, test.words, func() error { return put(test.scope, test.role) })
	}
	if err := put(scope, "am://role/usage/*/write", "/role/a"); err != nil {
		t.Fatal(err)
	}
	for _, role := range []path.Path{"/role/usage/vm/write", "/role/usage/disk/write", "/role/usage/a/b/write"} {
		m.Leaf(role)
	}
	for _, test := range []struct {
		scope string
		want  []path.Path
	}{
		{"abacus.usage.vm.write", []path.Path{"/role/usage/vm/write"}},
		{"abacus.usage.disk.write", []path.Path{"/role/reader"}}, // which has a line of its own
		{"abacus.usage.none.write", nil},
		{"abacus.usage.a/b.write", nil},
		{"abacus.usage...write", nil},
		{"abacus.usage.vm.writer", nil},
		{"x.abacus.usage.vm.write", nil},
		{scope, []path.Path{"/role/a"}}, // as it is written
	} {
		caller := tokenOf(m, "/user/team/bob", test.scope)
		m.View(func(v *command.ReadView) {
			if got := identity.CallerRoles(v, &caller, v.Time); !slices.Equal(got, test.want) {
				t.Errorf("the scope %s gives %v, want %v", test.scope, got, test.want)
			}
		})
	}
}

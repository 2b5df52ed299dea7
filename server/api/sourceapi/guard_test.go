package sourceapi

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"acquired/server/auth/idp"
)

func TestSuspiciousGrants(t *testing.T) {
	for _, test := range []struct {
		name    string
		holders int
		// losers is how many users lose each project. The names in visible still have a group.
		losers        map[string]int
		visible, want string
		noMembers     bool
	}{
		{"a few leave", 20, map[string]int{"a": 2, "b": 3}, "a", "", false},
		{"a small part of a large site leaves", 1000, map[string]int{"a": 50}, "a", "", false},
		{"a group of a large site vanishes", 1000, map[string]int{"a": 6, "b": 1}, "", "a", false},
		{"one leaves while a course is emptied", 60, map[string]int{"a": 15, "b": 1}, "a b", "a", false},
		{"small groups vanish", 30, map[string]int{"a": 3, "b": 3, "c": 1}, "c", "a b", false},
		{"small groups are emptied", 30, map[string]int{"a": 3, "b": 3}, "a b", "a b", false},
		{"no group shows any member", 2, map[string]int{"a": 2}, "a", "a", true},
	} {
		l := losses{holders: test.holders}
		for target, count := range test.losers {
			l.revoked = append(l.revoked, slices.Repeat([][]string{{target}}, count)...)
		}
		mapped := make(map[string]bool)
		for _, target := range strings.Fields(test.visible) {
			mapped[target] = true
		}
		if got := strings.Join(slices.Sorted(maps.Keys(l.suspiciousGrants(mapped, test.noMembers))), " "); got != test.want {
			t.Errorf("%s: %q are held, want %q", test.name, got, test.want)
		}
	}
}

func TestSuspiciousAbsence(t *testing.T) {
	someone := []idp.User{{ID: "1"}}
	for _, test := range []struct {
		losses losses
		users  []idp.User
		want   bool
	}{
		{losses{active: 10, missing: 5}, someone, false},
		{losses{active: 59, missing: 6}, someone, true},
		{losses{active: 300, missing: 20}, someone, false},
		{losses{active: 300, missing: 20, holders: 20, missingHolders: 20}, someone, true},
		{losses{active: 1, missing: 1}, nil, true},
	} {
		if got := test.losses.suspicious(directoryContent{users: test.users}, nil).missing; got != test.want {
			t.Errorf("%+v: held is %t, want %t", test.losses, got, test.want)
		}
	}
}

package conformance

import (
	"slices"
	"testing"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

// The observatory is a small universe of our own in Access Manager's format, so these tests need no
// recordings. Their expected answers follow from its rules, and were not recorded.
const (
	keeper   = "am://user/staff/keeper"
	observer = "am://user/staff/observer"
	guest    = "am://user/guest"
	stranger = "am://user/stranger"
	portal   = "am://workload/portal"
)

func TestObservatoryPermissions(t *testing.T) {
	w := newWorld(t, "testdata", "observatory")
	everybody := []string{keeper, observer, guest, stranger, portal}
	for _, c := range []struct {
		rule, operation, path string
		want                  []string
	}{
		{"without a clause, everybody is allowed", "Write", "am://data/weather", everybody},
		{"a clause on the root applies everywhere", "Admin", "am://data/weather", []string{keeper}},
		{"one role of a set is enough, also an inherited one", "Read", "am://data/images", []string{keeper, observer, guest}},
		{"every set of a clause must be met", "Write", "am://data/images", []string{observer}},
		{"every clause of a node must be met", "Read", "am://data/logs", []string{observer}},
		{"a clause is inherited", "Read", "am://data/logs/night", []string{observer}},
		{"a lower clause narrows, and never widens", "Read", "am://data/images/comet", []string{guest}},
		{"a clause without sets changes nothing", "Read", "am://data/images/moon", []string{keeper, observer, guest}},
		{"nobody meets an empty set", "Read", "am://data/sealed", nil},
		{"operations are independent", "Write", "am://data/sealed", everybody},
		{"a local clause applies to its node", "Write", "am://data/logs", []string{keeper}},
		{"a local clause is not inherited", "Write", "am://data/logs/night", everybody},
		{"a role counts even if its holder cannot see it", "View", "am://data/proposals", []string{guest}},
		{"every operation requires View", "Read", "am://data/proposals/first", []string{guest}},
		{"Admin does not imply View", "Admin", "am://data/proposals", nil},
		{"a missing path allows nothing", "Read", "am://data/missing", nil},
	} {
		var got []string
		for _, principal := range everybody {
			res, err := w.operator.Acl.CheckMany(t.Context(), &pb.CheckManyRequest{
				Principal: principal, Paths: []string{c.path}, Operations: []string{c.operation},
			})
			if err != nil {
				t.Fatal(err)
			}
			if res.Allowed[0] != 0 {
				got = append(got, principal)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %s on %s is allowed to %v, want %v", c.rule, c.operation, c.path, got, c.want)
		}
	}
}

func TestObservatoryChanges(t *testing.T) {
	w := newWorld(t, "testdata", "observatory")
	clients := map[string]*client.Client{keeper: w.as(t, keeper), observer: w.as(t, observer)}
	note := &pb.Annotation{Tag: "note", Content: &pb.Annotation_Text{Text: "cloudy"}}
	role := func(path string) *pb.Annotation {
		return &pb.Annotation{Tag: "applied-role", Content: &pb.Annotation_Role{Role: &pb.RoleName{Path: path}}}
	}
	readers := func(path string) *pb.Annotation {
		clause := &pb.Clause{Operation: "Read", Sets: []*pb.RoleSet{{Roles: []*pb.RoleName{{Path: path}}}}}
		return &pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: clause}}
	}
	for _, c := range []struct {
		name, caller string
		change       *pb.Change
		want         string
	}{
		{"create with Write on the parent", observer, creation("am://data/images/sun"), "ok"},
		{"create without it", keeper, creation("am://data/images/sun"), "denied"},
		{"remove with Write on the parent", observer, removal("am://data/images/moon"), "ok"},
		{"remove without it", keeper, removal("am://data/images/moon"), "denied"},
		{"remove a hidden node", keeper, removal("am://data/proposals/first"), "not_found"},
		{"annotate with Admin", keeper, writing("am://data/weather", note), "ok"},
		{"annotate without it", observer, writing("am://data/weather", note), "denied"},
		{"apply a role with ApplyRole", keeper, writing(stranger, role("am://role/guest")), "ok"},
		{"apply a role without it", keeper, writing(stranger, role("am://role/trained")), "denied"},
		{"name a role in a clause with UseRole", keeper, writing("am://data/weather", readers("am://role/staff")), "ok"},
		{"name a role without it", keeper, writing("am://data/weather", readers("am://role/trained")), "denied"},
	} {
		if err := tryOne(t.Context(), clients[c.caller], c.change); outcome(err) != c.want {
			t.Errorf("%s: got %v, want %s", c.name, err, c.want)
		}
	}
}

func TestObservatoryVouching(t *testing.T) {
	w := newWorld(t, "testdata", "observatory")
	for _, c := range []struct{ caller, subject, want string }{
		{portal, guest, "ok"},
		{portal, observer, "denied"},
		{keeper, observer, "denied"},
		{stranger, guest, "denied"},
	} {
		_, err := w.as(t, c.caller).Identity.Vouch(t.Context(), &pb.VouchRequest{Subject: c.subject})
		if outcome(err) != c.want {
			t.Errorf("%s vouches for %s: got %v, want %s", c.caller, c.subject, err, c.want)
		}
	}
}

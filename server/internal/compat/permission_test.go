package compat

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	"acquired/fsm/acl"
	"acquired/fsm/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func TestOlderClientRestoresDenialsAndRemovesNone(t *testing.T) {
	m := fsmtest.New(t)
	m.Upgrade()
	m.Leaf("/data/x")
	m.Leaf("/data/copy")
	m.Leaf("/user/ben")
	fsmtest.Must(m.Operator, acl.Grant, &pb.GrantPermissionRequest{Path: "/data/x", Operations: []string{"Write"}, To: []string{"everyone"}})
	fsmtest.Must(m.Operator, acl.Deny, &pb.DenyPermissionRequest{Path: "/data/x", Operations: []string{"Read"}, To: []string{"/user/ben"}})
	page, err := fsmtest.Ask(m.Operator, acl.Export, &pb.ExportRequest{Path: "/data/x"})
	if err != nil {
		t.Fatal(err)
	}
	if page, err = Export(page, 6); err != nil || len(page.Nodes[0].Annotations) != 2 {
		t.Fatalf("got %v and %v, want two placeholders", page, err)
	}
	for _, a := range page.Nodes[0].Annotations {
		for _, change := range []*pb.Change{unannotate("/data/x", a.Tag, 0, 0), annotate("/data/copy", a, 0)} {
			req, err := Change(&pb.ChangeRequest{Changes: []*pb.Change{change}})
			if err != nil {
				t.Fatal(err)
			}
			fsmtest.Must(m.Operator, acl.Change, req)
		}
	}
	got, err := fsmtest.Ask(m.Operator, acl.Permissions, &pb.ListPermissionsRequest{})
	want := []*pb.PermissionEntry{
		{Path: "/data/copy", Operation: "Read", To: "/user/ben", Denied: true},
		{Path: "/data/x", Operation: "Write", To: "everyone"},
		{Path: "/data/x", Operation: "Read", To: "/user/ben", Denied: true},
	}
	if diff := cmp.Diff(want, got.GetPermissions(), protocmp.Transform()); err != nil || diff != "" {
		t.Errorf("error %v, -want +got\n%s", err, diff)
	}
}

func TestReplacedClauseKeepsItsMark(t *testing.T) {
	write := func(operation string, isDefault *bool, sets ...*pb.RoleSet) *pb.Change {
		content := &pb.Annotation_Clause{Clause: &pb.Clause{Operation: operation, IsDefault: isDefault, Sets: sets}}
		return annotate("/data/x", &pb.Annotation{Tag: clauseTag, Content: content}, 0)
	}
	remove := func(unique uint64) *pb.Change { return unannotate("/data/x", clauseTag, unique, 0) }
	nobody := &pb.RoleSet{}
	for name, test := range map[string]struct {
		changes                 []*pb.Change
		wantDefault, wantRefuse bool
	}{
		"the default":       {changes: []*pb.Change{remove(1), write("Read", nil, nobody)}, wantDefault: true},
		"the strict clause": {changes: []*pb.Change{remove(2), write("Read", nil, nobody)}},
		"another operation": {changes: []*pb.Change{remove(1), write("Write", nil, nobody)}},
		"stated":            {changes: []*pb.Change{remove(1), write("Read", new(false), nobody)}},
		"both":              {changes: []*pb.Change{remove(1), remove(2), write("Read", nil, nobody)}, wantRefuse: true},
	} {
		t.Run(name, func(t *testing.T) {
			m := fsmtest.New(t)
			m.Upgrade()
			m.Leaf("/data/x")
			m.Change(write("Read", new(true)))
			m.Change(write("Read", nil))
			translate := func() (req *pb.ChangeRequest, err error) {
				m.View(func(v *command.Reading) {
					v.Caller = command.Caller{Operator: true}
					req, err = KeepDefaults(v, &pb.ChangeRequest{Changes: test.changes})
				})
				return req, err
			}
			req, err := translate()
			if err != nil || test.wantRefuse {
				if !test.wantRefuse || fault.KindOf(err) != fault.Conflict {
					t.Fatalf("got %v, want a conflict: %t", err, test.wantRefuse)
				}
				return
			}
			unique := fsmtest.Must(m.Operator, acl.Change, req).Changed[1].Unique
			m.View(func(v *command.Reading) {
				for _, c := range tree.Clauses(v, "/data/x") {
					if c.Unique == unique && c.Default != test.wantDefault {
						t.Errorf("the new clause is a default: got %t, want %t", c.Default, test.wantDefault)
					}
				}
			})
			retry, err := translate()
			if diff := cmp.Diff(req, retry, protocmp.Transform()); err != nil || diff != "" {
				t.Errorf("error %v, -first +retry\n%s", err, diff)
			}
		})
	}
}

package compat

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	"acquired/fsm/acl"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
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

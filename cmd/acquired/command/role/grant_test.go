package role

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/cmd/acquired/command/acl"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func TestWithdrawTakesEveryApplication(t *testing.T) {
	applied := func(unique, version uint64, role string) *pb.Annotation {
		a := acl.RoleAnnotation(role)
		a.Unique, a.Version = unique, version
		return a
	}
	change, err := revocationChange("/role/a", &pb.DescribeResponse{
		Node:        &pb.Node{Path: "/user/x"},
		Annotations: []*pb.Annotation{applied(1, 4, "/role/a"), applied(2, 1, "/role/b"), applied(3, 2, "/role/a")},
	})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, c := range change.Changes {
		u := c.GetUnannotate()
		got = append(got, fmt.Sprintf("%s-%d at %d", u.Tag, u.Unique, u.IfVersion))
	}
	if diff := cmp.Diff([]string{"applied-role-1 at 4", "applied-role-3 at 2"}, got); diff != "" {
		t.Errorf("what is removed (-want +got):\n%s", diff)
	}
	if _, err := revocationChange("/role/c", &pb.DescribeResponse{Node: &pb.Node{Path: "/user/x"}}); fault.KindOf(err) != fault.NotFound {
		t.Errorf("a role that it has not: error %v, want not found", err)
	}
}

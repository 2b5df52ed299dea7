package acl

import (
	"testing"

	pb "acquired/proto/acquired/v1"
)

// An undo is only printed if the path was read in the state to which allow was applied.
func TestUndoOfAllowNeedsTheStateBeforeIt(t *testing.T) {
	read := func(role string) *pb.Clause {
		return &pb.Clause{Operation: "Read", Sets: []*pb.RoleSet{{Roles: []*pb.RoleName{{Path: role}}}}}
	}
	before := &pb.DescribeResponse{
		Node:        &pb.Node{Path: "/data/a"},
		Annotations: []*pb.Annotation{{Tag: ClauseTag, Unique: 2, Version: 5, Content: &pb.Annotation_Clause{Clause: read("/role/in/x/+member")}}},
	}
	for name, test := range map[string]struct {
		before *pb.DescribeResponse
		last   Annotated
		want   string
	}{
		"as read":           {before, Annotated{Unique: 2, Version: 6}, "acquired acl undo-allow /data/a 2@6=/role/in/x/+member"},
		"edited in between": {before, Annotated{Unique: 2, Version: 7}, ""},
		"added in between":  {before, Annotated{Unique: 3, Version: 2}, ""},
		"not read":          {nil, Annotated{Unique: 2, Version: 6}, ""},
	} {
		if got := undoOfAllow(test.before, read("/role/guest"), test.last); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestUndoStepsAreReadAsPrinted(t *testing.T) {
	for _, text := range []string{"1@1", "2@7=nobody", "3@2=/role/a@b,/role/in/x/+member:/role/c"} {
		if step, err := parseUndoStep(text); err != nil || step.String() != text {
			t.Errorf("%s: got %s, %v", text, step, err)
		}
	}
	for _, text := range []string{"1", "0@1", "1@0", "1@-1", "1@2=", "1@2=lab", "1@2=/role/a:"} {
		if step, err := parseUndoStep(text); err == nil {
			t.Errorf("%s: got %s, want an error", text, step)
		}
	}
}

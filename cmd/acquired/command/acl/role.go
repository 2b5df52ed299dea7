package acl

import (
	"strings"

	"acquired/cmd/acquired/cli"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// CheckHolder returns an error if holder is outside /user and /workload, where a role has no effect. The cluster would
// only warn about such a grant. Malformed paths pass, because the cluster rejects them.
func CheckHolder(role, holder string) error {
	p, err := path.Parse(holder)
	if err != nil || tree.Users.Covers(p) || tree.Workloads.Covers(p) {
		return nil
	}
	refusal := fault.Invalid.New(`%s cannot hold a role: only users, workloads and their directories can. To give access, use "acquired permission grant"`, p)
	switch {
	case tree.IsProject(p):
		return cli.WithHint(refusal, "for the project's members: acquired permission grant PATH --op OPERATION --to %s", p)
	case tree.Roles.Covers(p) && !strings.HasPrefix(role, RolesRoot+"/"):
		return cli.WithHint(refusal, "the role comes first, the principal second")
	case tree.Roles.Covers(p):
		return cli.WithHint(refusal, "roles do not contain roles: acquired permission grant PATH --op OPERATION --to %s", p)
	}
	return cli.WithHint(refusal, "to give the role access to this path: acquired permission grant %s --op OPERATION --to %s", p, role)
}

// RoleAnnotation returns the annotation that grants a role.
func RoleAnnotation(role string) *pb.Annotation {
	return &pb.Annotation{Tag: RoleTag, Content: &pb.Annotation_Role{Role: &pb.RoleName{Path: role}}}
}

package acl

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Ensured is the result of a create with --if-not-exists.
type Ensured struct {
	// Index is the log position at which the node was created.
	Index   uint64 `json:"index"`
	Changed bool   `json:"changed"`

	path string
}

// Table implements cli.Shape.
func (e Ensured) Table(w io.Writer) {
	if e.Changed {
		cli.Row(w, "Created "+e.path)
		return
	}
	cli.Row(w, e.path+" already exists; nothing changed")
}

// EnsureNode applies a change that creates and annotates a node, unless the node exists. If the existing node lacks a
// role or key of the change, EnsureNode fails instead of adding it, because somebody may have revoked it on purpose.
func EnsureNode(ctx context.Context, c *client.Client, request *cli.RequestFlag, change *pb.ChangeRequest) (Ensured, error) {
	// Reading first keeps repeated runs out of the audit log.
	existing, err := matchExisting(ctx, c, change)
	if !errors.Is(err, fault.NotFound) {
		return existing, err
	}
	answer, err := SendChange(request, ctx, c, change)
	if errors.Is(err, fault.Exists) { // another run was faster, or the caller may not view the node
		existing, mismatch := matchExisting(ctx, c, change)
		if !errors.Is(mismatch, fault.NotFound) {
			return existing, mismatch
		}
	}
	return Ensured{Index: answer.GetIndex(), Changed: true, path: change.Changes[0].GetCreate().Path}, err
}

func matchExisting(ctx context.Context, c *client.Client, change *pb.ChangeRequest) (Ensured, error) {
	create := change.Changes[0].GetCreate()
	found, err := c.Acl.Describe(ctx, &pb.DescribeRequest{Path: create.Path})
	if err != nil {
		return Ensured{}, err
	}
	kind := "leaf"
	if create.Directory {
		kind = "directory"
	}
	if found.Node.Kind != kind {
		return Ensured{}, fault.Exists.New("%s exists, but its kind is %s, not %s", create.Path, found.Node.Kind, kind)
	}
	for _, annotate := range change.Changes[1:] {
		wanted := annotate.GetAnnotate().Annotation
		if !slices.ContainsFunc(found.Annotations, func(a *pb.Annotation) bool { return isSameRoleOrKey(a, wanted) }) {
			return Ensured{}, missingAnnotationError(create.Path, wanted)
		}
	}
	return Ensured{Index: found.Node.Created, path: create.Path}, nil
}

func isSameRoleOrKey(a, b *pb.Annotation) bool {
	if a.Tag != b.Tag {
		return false
	}
	if a.Tag == RoleTag {
		role, err := cli.ParsePath(b.GetRole().GetPath())
		return err == nil && a.GetRole().GetPath() == role
	}
	return slices.Equal(keyWithoutComment(a), keyWithoutComment(b))
}

// keyWithoutComment returns the type and the data of an SSH key.
func keyWithoutComment(key *pb.Annotation) []string {
	fields := strings.Fields(key.GetText())
	return fields[:min(2, len(fields))]
}

func missingAnnotationError(path string, wanted *pb.Annotation) error {
	if wanted.Tag == RoleTag {
		role := wanted.GetRole().Path
		return cli.WithHint(fault.Exists.New("%s exists, but lacks the role %s", path, role), "to grant it: acquired role grant %s %s", role, path)
	}
	return cli.WithHint(fault.Exists.New("%s exists, but lacks a key from --ssh-key", path), "to add it: acquired identity ssh-key add %s FILE", path)
}

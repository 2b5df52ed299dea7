package permission

import (
	"context"
	"errors"
	"slices"
	"strings"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/person"
)

// everyone names all principals as the subject of a grant.
const everyone = "everyone"

// FindSubjects returns the subjects that the values of a flag such as --to name.
func FindSubjects(ctx context.Context, c *client.Client, flag string, values []string) ([]string, error) {
	return parseList(values, func(name string) (string, error) { return findSubject(ctx, c, flag, name) })
}

// findSubject returns the subject that a value of a flag names. A name without a directory must be that of
// exactly one role, user or project, because a wrong guess would give access to somebody else.
func findSubject(ctx context.Context, c *client.Client, flag, name string) (string, error) {
	if name == everyone {
		return everyone, nil
	}
	if person.IsPath(name) {
		return cli.ParsePath(name)
	}
	var found []string
	for _, directory := range []string{"/role/", "/user/", "/project/"} {
		candidate, err := cli.ParsePath(directory + name)
		if err != nil || name == "" {
			return "", cli.Usage("--%s %q is not a path, the name of a role, user or project, or %q", flag, name, everyone)
		}
		_, err = c.Acl.Describe(ctx, &pb.DescribeRequest{Path: candidate})
		if err == nil {
			found = append(found, candidate)
		} else if !errors.Is(err, fault.NotFound) {
			return "", err
		}
	}
	if !slices.Contains(found, "/user/"+name) {
		user, err := cli.FindPerson(ctx, c, name) // finds a user in any directory, or by e-mail address
		if err == nil {
			found = append(found, user)
		} else if !errors.Is(err, fault.NotFound) {
			return "", err
		}
	}
	switch len(found) {
	case 0:
		refusal := fault.NotFound.New("no role, user or project that you can see is named %q", name)
		return "", cli.WithHint(refusal, "use the full path, such as /workload/%s", name)
	case 1:
		return found[0], nil
	}
	refusal := fault.Conflict.New("%q is ambiguous: it could be %s", name, strings.Join(found, " or "))
	return "", cli.WithHint(refusal.With("reason", "ambiguous").With("candidates", strings.Join(found, " ")), "use the full path")
}

// Package person finds users by login, e-mail address or full name, as the command line and the console do. It also
// reads class lists, and describes what ended with a membership.
package person

import (
	"context"
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// MaxName is the longest name that can be looked up, in bytes.
const MaxName = 1024

// batch is the maximum number of names in one call of People.Find.
const batch = 1000

// Match looks up any number of names, and returns a match for each.
func Match(ctx context.Context, people pb.PeopleClient, names []string) (matches []*pb.PersonMatch, _ error) {
	for some := range slices.Chunk(names, batch) {
		res, err := people.Find(ctx, &pb.FindPeopleRequest{Names: some})
		if err != nil {
			return nil, err
		}
		matches = append(matches, res.Matches...)
	}
	return matches, nil
}

// IsPath reports whether a name is written as a path.
func IsPath(name string) bool {
	return strings.HasPrefix(name, "/") || strings.HasPrefix(name, "am://")
}

// Find returns the path of the one user that a name stands for. It returns a path as it is, without a call.
func Find(ctx context.Context, people pb.PeopleClient, name string) (string, error) {
	if IsPath(name) {
		return name, nil
	}
	matches, err := Match(ctx, people, []string{name})
	if err != nil {
		return "", err
	}
	return matches[0].Person.GetPath(), Refusal(matches[0])
}

// Refusal returns nil for a match with a user. Otherwise it returns a fault that lists the candidates, and
// has the details "reason" and "candidates".
func Refusal(match *pb.PersonMatch) error {
	if match.Person != nil {
		return nil
	}
	var described, paths []string
	for _, p := range match.Candidates {
		text := Describe(p)
		if p.Disabled {
			text += " [disabled]"
		}
		described, paths = append(described, text), append(paths, p.Path)
	}
	kind, message := fault.Conflict, match.Problem
	if match.Reason == "unknown" {
		kind = fault.NotFound
	}
	if len(described) > 0 {
		message += ". Did you mean " + strings.Join(described, " or ") + "?"
	}
	return kind.New("%s", message).With("reason", match.Reason).With("candidates", strings.Join(paths, " "))
}

// Describe returns a text that Find accepts, and that stands for no other user.
func Describe(p *pb.Person) string {
	if p.DisplayName == "" {
		return p.Path
	}
	return p.DisplayName + " (" + p.Path + ")"
}

package portal

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/slurm/unixname"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/person"
)

// findPeople resolves the managers and users that the rows name, and stores the results in p.people.
func (p *planner) findPeople(ctx context.Context, rows []row) (err error) {
	p.names, err = unixname.Read(ctx, p.client, "/user")
	if err != nil {
		return err
	}
	var names []string
	isExported := make(map[string]bool)
	for _, r := range rows {
		if name := cmp.Or(r.Cells["manager"], r.Cells["user"]); name != "" && len(name) <= 1024 {
			names = append(names, name)
			isExported[name] = isExported[name] || r.isExported()
		}
	}
	slices.Sort(names)
	for chunk := range slices.Chunk(slices.Compact(names), 200) {
		matches, err := cli.FindPeople(ctx, p.client, chunk)
		if err != nil {
			return err
		}
		for i, match := range matches {
			p.people[chunk[i]] = p.applyUnixNames(match, isExported[chunk[i]])
		}
	}
	p.people[PlaceholderManager] = &pb.PersonMatch{Person: &pb.Person{Path: PlaceholderManager, Login: PlaceholderManager}}
	return nil
}

// applyUnixNames resolves an exported or ambiguous login by its Unix name, as "slurm import" and the connector
// do.
func (p *planner) applyUnixNames(match *pb.PersonMatch, isExported bool) *pb.PersonMatch {
	if user := match.Person; isExported && user != nil && strings.EqualFold(user.Login, match.Name) {
		principal, err := p.names.FindOr(match.Name, user.Path)
		if err != nil {
			return &pb.PersonMatch{Problem: fault.Message(err)}
		}
		if principal != user.Path {
			return &pb.PersonMatch{Problem: fmt.Sprintf("the Unix user %s is %s, not %s: write the path", match.Name, principal, user.Path)}
		}
	}
	if match.Reason != "ambiguous" {
		return match
	}
	principal, err := p.names.Find(match.Name)
	if err != nil {
		return &pb.PersonMatch{Reason: match.Reason, Problem: fault.Message(err)}
	}
	for _, candidate := range match.Candidates {
		if candidate.Path == principal {
			return &pb.PersonMatch{Person: candidate}
		}
	}
	return match
}

// hasLeft reports whether an exported row names a person who is not a user of this cluster.
func (p *planner) hasLeft(r row, column string) bool {
	return r.isExported() && p.people[r.Cells[column]].GetReason() == "unknown"
}

// personIn returns the user whom a cell names.
func (p *planner) personIn(r row, column string) (*pb.Person, error) {
	match := p.people[r.Cells[column]]
	switch {
	case match == nil:
		return nil, fmt.Errorf("%s: expected a login, an e-mail address or a full name", column)
	case match.Person != nil:
		return match.Person, nil
	case len(match.Candidates) > 0:
		candidates := cli.Described(match.Candidates, person.Describe)
		return nil, fmt.Errorf("%s: %s (did you mean %s?)", column, match.Problem, strings.Join(candidates, " or "))
	}
	return nil, fmt.Errorf("%s: %s", column, match.Problem)
}

package portal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	pb "acquired/proto/acquired/v1"
)

func memberColumns() []column {
	return []column{
		projectColumn(),
		{name: "user", headings: []string{"username", "login", "member", "person"}, required: true},
		{name: "role"},
		{name: "end", headings: []string{"enddate", "until", "lastday", "expires"}},
	}
}

// managesProject reports whether a role is that of the manager or a deputy.
func managesProject(role string) (bool, error) {
	switch normalize(role) {
	case "", "member", "user":
		return false, nil
	case "deputy", "manager", "pi":
		return true, nil
	}
	return false, fmt.Errorf("role %q: expected member, user, deputy, manager or PI", role)
}

func (p *planner) planMember(ctx context.Context, r row) (Outcome, error) {
	of, errProject := p.projectOf(ctx, r)
	user, errUser := p.personIn(r, "user")
	deputy, errRole := managesProject(r.cells["role"])
	lastDay, errEnd := p.dayIn(r, "end")
	if errEnd == nil && !lastDay.IsZero() && !lastDay.AddDate(0, 0, 1).After(p.now) {
		return Outcome{Result: skipped, Detail: "the membership ended on " + lastDay.Format(time.DateOnly)}, nil
	}
	if err := errors.Join(errProject, errUser, errRole, errEnd); err != nil {
		return Outcome{}, err
	}
	subject := fmt.Sprintf("%s in %s", user.Path, of.path)
	if err := p.checkFirst(r, subject); err != nil {
		return Outcome{}, err
	}
	var end int64
	detail := fmt.Sprintf("add %s to %s", user.Login, of.path)
	if !lastDay.IsZero() {
		end = lastDay.AddDate(0, 0, 1).UnixNano()
		detail += " until " + lastDay.Format(time.DateOnly)
	}
	existing := of.members[user.Path]
	add := func(ctx context.Context) (err error) {
		if existing == nil {
			_, err = p.client.Project.AddMember(ctx, &pb.AddMemberRequest{Project: of.path, Principal: user.Path, EndUnixNanos: end, Quiet: true})
		}
		return err
	}
	switch {
	case user.Path == of.manager:
		return Outcome{Result: unchanged, Detail: user.Login + " manages " + of.path}, nil
	case user.Disabled:
		return Outcome{Result: skipped, Detail: user.Login + " is disabled"}, nil
	case deputy && !slices.Contains(existing.GetRoles(), "deputy"):
		return Outcome{Result: toChange, Detail: detail + " as a deputy", write: func(ctx context.Context) error {
			if err := add(ctx); err != nil { // ChangeMember would add the member too, but with a mail
				return err
			}
			_, err := p.client.Project.ChangeMember(ctx, &pb.ChangeMemberRequest{Project: of.path, Principal: user.Path, Deputy: new(true)})
			return err
		}}, nil
	case existing == nil:
		return Outcome{Result: toChange, Detail: detail, write: add}, nil
	case existing.EndUnixNanos != end:
		return Outcome{Result: skipped, Detail: fmt.Sprintf("%s is in %s, and keeps another end", user.Login, of.path)}, nil
	}
	return Outcome{Result: unchanged, Detail: user.Login + " is in " + of.path}, nil
}

package console

import (
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/person"
)

// membersPart is the section of a project's page about its people.
type membersPart struct {
	// Archived reports that the project takes no new members.
	Archived bool
	Project  string
	Count    uint32
	Manages  bool
	// Me is the user's path if the user can leave the project.
	Me          string
	Members     list[memberRow]
	Invitations []*pb.Invitation
	// CanJoin reports that the user is not a member, and Demoted is who has just stopped being the manager or a deputy.
	CanJoin bool
	Demoted string
	// Warning says that the project's manager is disabled. A sync from an identity directory can disable a user without
	// anybody noticing.
	Warning string
}

type memberRow struct {
	*pb.ProjectMember
	Manager, Deputy bool
	// Roles leaves out "member", which all have.
	Roles string
}

func (v *visit) membersOf(p *pb.ProjectDescription) (part membersPart, err error) {
	part.Project, part.Count = p.Path, p.Members
	part.Warning = person.DisabledWarning(v.Context(), pb.NewPeopleClient(v.Caller), p.Manager)
	part.Members, err = fetchList(v, "cursor", rows, func(cursor string, limit uint32) (found []memberRow, _ string, _ error) {
		res, err := v.project.Members(v.Context(), &pb.ProjectMembersRequest{Project: p.Path, Cursor: cursor, Limit: limit})
		for _, m := range res.GetMembers() {
			roles := slices.DeleteFunc(slices.Clone(m.Roles), func(role string) bool { return role == "member" })
			found = append(found, memberRow{m, slices.Contains(roles, "manager"), slices.Contains(roles, "deputy"), strings.Join(roles, ", ")})
		}
		return found, res.GetCursor(), err
	})
	if err != nil {
		return part, err
	}
	own, err := v.membership(p.Path, v.Me.Principal)
	if err != nil && !isInvalid(err) {
		return part, err
	}
	if own != nil && p.Manager != v.Me.Principal {
		part.Me = v.Me.Principal
	}
	part.CanJoin = own == nil && !v.Me.Operator
	if part.Manages, err = v.can("Admin", p.Path); !part.Manages {
		return part, err
	}
	if part.Demoted, err = v.demotedMember(p.Path); err != nil {
		return part, err
	}
	invited, err := v.project.Invitations(v.Context(), &pb.InvitationsRequest{Project: p.Path})
	if isHidden(err) {
		return part, nil
	}
	part.Invitations = invited.GetInvitations()
	return part, err
}

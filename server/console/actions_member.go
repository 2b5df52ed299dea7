package console

import (
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/person"
)

// This file defines the forms for project membership. A deputy is a member with the same powers as the project's
// manager. An identity source, such as an LDAP directory, can also add members through its groups.

var (
	personInput = input{field: "principal", label: "Person", kind: personKind}
	memberUntil = input{field: "end_unix_nanos", label: "Last day", help: "The membership ends after this day (UTC). Without one, it does not end.", inclusive: true, optional: true}
)

const guestUntilHelp = "The membership ends after this day (UTC). Without one, a guest who is already invited or a member keeps their last day, and a new one has none."

// removalEffects says what else ends with a membership.
const removalEffects = "Their project certificates are revoked. " +
	"Their waiting jobs and open requests for it end, and so do the memberships that they gave themselves in subprojects. " +
	"Shares and links that they made in its drives stop working."

var memberActions = map[string]action{
	"add-member": {
		title: "Add a member to {project}", call: pb.Project_AddMember_FullMethodName, allowed: requires("Admin", "project"),
		inputs: []input{inProject, personInput, memberUntil},
		done:   "Added {principal} to {project}.", next: toProject, answer: warnOfNewMember,
	},
	"join-project": {
		title: "Ask to join a project", call: pb.Project_AddMember_FullMethodName, allowed: requires("Admin", "project"), button: "Join",
		intro: "The project's manager or a deputy decides.",
		inputs: []input{{
			field: "project", label: "Project", help: "Its short name, such as climate. If it is not suggested, ask its manager for the name.",
			under: "/project", suggest: suggestNodes("/project", nil),
		}},
		prepare: func(v *visit, req proto.Message) error {
			req.(*pb.AddMemberRequest).Principal = v.Me.Principal
			return nil
		},
		done: "You are now a member of this project.", next: toProject,
	},
	"invite-guest": {
		title: "Invite a guest to {project}", call: pb.Project_AddMembers_FullMethodName, allowed: requires("Admin", "project"), button: "Invite",
		intro:  "The guest becomes a member by accepting a link. If this site sends no mail, you pass the link on yourself.",
		detour: guestDetour, prepare: refuseOwnAddress,
		inputs: []input{
			inProject,
			{field: "members.0.address", label: "E-mail address"},
			{field: "members.0.end_unix_nanos", label: memberUntil.label, help: guestUntilHelp, inclusive: true, optional: true},
		},
		done: "Invited {address} to {project}.", answer: warnIfNotMailed, next: toProject,
	},
	"change-member": {
		title: "Membership of {principal}", call: pb.Project_ChangeMember_FullMethodName, allowed: requires("Admin", "project"),
		inputs: []input{inProject, ofPrincipal, memberUntil}, current: currentEnd, facts: sourceFacts,
		done: "Saved the membership of {principal}.", next: toProject,
	},
	"add-deputy": {
		title: "Name a deputy for {project}", call: pb.Project_ChangeMember_FullMethodName, allowed: requires("Admin", "project"), prepare: setDeputy(true),
		inputs: []input{inProject, {field: "principal", label: "Person", help: "A deputy can do everything that the manager can, and gets the manager's mail. Somebody from outside the project also becomes a member.", kind: personKind}},
		done:   "{principal} is now a deputy.", next: toProject, answer: confirmDeputy,
	},
	"remove-deputy": {
		title: "Remove a deputy", call: pb.Project_ChangeMember_FullMethodName, allowed: requires("Admin", "project"), prepare: setDeputy(false),
		inputs: []input{inProject, ofPrincipal}, button: "Remove deputy",
		warning: "{principal} stays a member of {project}, but can no longer manage it. Their open invitations stop working. " +
			"Their open requests about it end, and so do the memberships that they gave themselves in subprojects.",
		ownWarning: "This is you, and you cannot make yourself a deputy again.", complete: rememberDeputy,
		done: "{principal} is no longer a deputy.", next: toProjectAfterDemotion, answer: warnOfEffects,
	},
	"remove-member": {
		title: "Remove a member", call: pb.Project_RemoveMember_FullMethodName, button: "Remove member",
		inputs: []input{inProject, ofPrincipal}, facts: sourceFacts, answer: warnOfRemoval,
		warning: "{principal} will lose all roles in {project}, and with them access to its files and funds. " + removalEffects,
		allowed: func(v *visit, vs values) (bool, error) {
			if vs["principal"] == v.Me.Principal {
				return true, nil
			}
			return v.can("Admin", vs["project"])
		},
		done: "Removed {principal} from {project}.", next: toProject,
	},
	"leave-project": {
		title: "Leave {project}", call: pb.Project_RemoveMember_FullMethodName, button: "Leave project",
		inputs: []input{inProject, ofPrincipal}, facts: sourceFacts, answer: warnOfLeaving,
		warning: "You will lose access to the project's files and funds, and can no longer submit jobs for it. Only its manager can add you again. " +
			"The shares and public links that you made of its files stop working. Your waiting jobs and open requests for it end, and so do the memberships that you gave yourself in subprojects.",
		done: "You have left {project}.", next: to("/"),
	},
	"revoke-invitation": {
		title: "Revoke an invitation", call: pb.Project_RevokeInvitation_FullMethodName, allowed: requires("Admin", "project"), button: "Revoke invitation",
		inputs:  []input{inProject, {field: "address", fixed: true}},
		warning: "The invitation link for {address} stops working.",
		done:    "Revoked the invitation of {address}.", next: toProject,
	},
	"invitation-link": {
		title: "Invitation of {address}", call: pb.Project_InvitationLink_FullMethodName, button: "Show the link",
		inputs: []input{inProject, {field: "address", fixed: true}},
		done:   "Give this link to {address} only. It works once, for whoever uses it.", next: toProject,
		secrets: func(_ *visit, m proto.Message) ([]field, error) {
			return []field{{"Link", m.(*pb.InvitationLinkResponse).Url}}, nil
		},
	},
	"set-terms": {
		title: "Terms of use", call: pb.People_SetTerms_FullMethodName,
		allowed: func(v *visit, _ values) (bool, error) { return v.can("Admin", "/") },
		inputs: []input{
			{field: "text", label: "Text", help: "Plain text. Every user must accept it before using the console.", multiline: true},
			{field: "correction", label: "This is a correction: do not ask those who have already accepted"},
		},
		current: func(v *visit, _ values) (values, error) {
			res, err := pb.NewPeopleClient(v.Caller).Terms(v.Context(), &pb.TermsRequest{})
			return values{"text": res.GetText()}, err
		},
		prepare: keepUneditedTerms,
		done:    "Saved the terms of use.", next: to(termsPath),
	},
}

// keepUneditedTerms sends the stored text if the form has left it out, because the API requires one.
func keepUneditedTerms(v *visit, m proto.Message) error {
	req := m.(*pb.SetTermsRequest)
	if req.Text != "" {
		return nil
	}
	stored, err := pb.NewPeopleClient(v.Caller).Terms(v.Context(), &pb.TermsRequest{})
	req.Text = stored.GetText()
	return err
}

// refuseOwnAddress catches a member who invites themselves, for example because the browser has filled in the address.
func refuseOwnAddress(v *visit, m proto.Message) error {
	req := m.(*pb.AddMembersRequest)
	own, _ := contactValues(v, values{"principal": v.Me.Principal}) // an operator has none
	if !strings.EqualFold(own["email"], req.Members[0].Address) {
		return nil
	}
	if member, _ := v.membership(req.Project, v.Me.Principal); member == nil { // the call reports an error
		return nil
	}
	return fault.Invalid.New("this is your own address, and you are already a member: enter the guest's").With("field", "address")
}

func confirmDeputy(v *visit, vs values, res proto.Message) (done string, warnings []string) {
	done, warnings = warnOfDisabled("principal")(v, vs, res)
	if res.(*pb.ChangeMemberResponse).Added {
		done = v.nameOf(vs["principal"]) + " is now a deputy, and was also added as a member."
	}
	return done, warnings
}

func warnIfNotMailed(_ *visit, _ values, res proto.Message) (done string, warnings []string) {
	if res.(*pb.AddMembersResponse).NotMailed {
		warnings = []string{"this site does not mail invitations, so pass on the link yourself: it is in the list of members"}
	}
	return "", append(warnings, ownEndWarning(res)...)
}

func warnOfNewMember(v *visit, vs values, answer proto.Message) (string, []string) {
	disabled := person.DisabledAmong(v.Context(), pb.NewPeopleClient(v.Caller), vs["principal"])
	return "", append(unlessEmpty(disabled), ownEndWarning(answer)...)
}

// ownEndWarning returns a warning if the API shortened the new memberships to end when the granting user's own access
// ends.
func ownEndWarning(answer proto.Message) []string {
	limited, ok := answer.(interface{ GetLimitedToUnixNanos() int64 })
	if !ok || limited.GetLimitedToUnixNanos() == 0 {
		return nil
	}
	return []string{"The access that you granted ends with your own, after " + lastDay(limited.GetLimitedToUnixNanos()) + "."}
}

func setDeputy(deputy bool) func(*visit, proto.Message) error {
	return func(_ *visit, m proto.Message) error {
		m.(*pb.ChangeMemberRequest).Deputy = &deputy
		return nil
	}
}

// membership returns nil if the principal is not a member.
func (v *visit) membership(project, principal string) (*pb.ProjectMember, error) {
	res, err := v.project.Members(v.Context(), &pb.ProjectMembersRequest{Project: project, Member: principal})
	if len(res.GetMembers()) == 0 {
		return nil, err
	}
	return res.Members[0], nil
}

// allMembers returns the members of a project that the user can see.
func (v *visit) allMembers(project string) ([]*pb.ProjectMember, error) {
	return fetchAll("members", func(cursor string, limit uint32) ([]*pb.ProjectMember, string, error) {
		res, err := v.project.Members(v.Context(), &pb.ProjectMembersRequest{Project: project, Cursor: cursor, Limit: limit})
		return res.GetMembers(), res.GetCursor(), err
	})
}

// currentEnd returns the last day of a membership for the form. The stored end is exclusive, hence the -1.
func currentEnd(v *visit, vs values) (values, error) {
	m, err := v.membership(vs["project"], vs["principal"])
	if m.GetEndUnixNanos() == 0 {
		return values{"end": ""}, err
	}
	return values{"end": at(m.EndUnixNanos-1, time.DateOnly)}, nil
}

// sourceWarning says that an identity source will or may undo a removal, or returns "".
func sourceWarning(grantedBy, mappedBy string) string {
	switch {
	case grantedBy != "":
		return "This membership comes from a group in the directory " + grantedBy + ", which adds the member again at its next sync or login. " +
			"To end it for good, have the member removed from that group."
	case mappedBy != "":
		return "The directory " + mappedBy + " adds the people of a group to this project. If this member is in that group, they will be added again."
	}
	return ""
}

func sourceFacts(v *visit, vs values) ([]field, error) {
	m, err := v.membership(vs["project"], vs["principal"])
	if warning := sourceWarning(m.GetGrantedBy(), m.GetMappedBy()); warning != "" {
		return []field{{"Note", warning}}, nil
	}
	if isInvalid(err) {
		return nil, nil // submitting reports it
	}
	return nil, err
}

// warnOfEffects reports what else ended when somebody stopped being a member, manager or deputy.
func warnOfEffects(_ *visit, _ values, m proto.Message) (done string, warnings []string) {
	effects := m.(interface{ GetEffects() *pb.MembershipEffects }).GetEffects()
	return "", unlessEmpty(person.DescribeEffects(effects))
}

func warnOfRemoval(v *visit, vs values, m proto.Message) (done string, warnings []string) {
	done, warnings = warnOfLeaving(v, vs, m)
	effects := m.(*pb.RemoveMemberResponse).Effects
	return done, append(warnings, person.WarningsAfterRemoval(v.Context(), v.Caller, person.InBrowser, vs["principal"], vs["project"], effects)...)
}

func warnOfLeaving(_ *visit, _ values, m proto.Message) (done string, warnings []string) {
	res := m.(*pb.RemoveMemberResponse)
	warnings = unlessEmpty(sourceWarning(res.GrantedBy, res.MappedBy))
	return "", append(warnings, unlessEmpty(person.DescribeEffects(res.Effects))...)
}

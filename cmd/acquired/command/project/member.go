package project

import (
	"context"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/grantflag"
	"acquired/cmd/acquired/command/acl/past"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/person"
)

// This file has the commands for the people in a project. Every project has one manager. A deputy is a member who can
// do everything that the manager can. An invitation lets someone join by e-mail address.

// peopleCommands are the verbs about members, deputies and invitations.
func peopleCommands(g *cli.Globals) []*cobra.Command {
	return []*cobra.Command{
		past.AddToMemberList(g, cli.Noun("member", "Add, remove and list the members of a project", append(cli.Commands(g, memberVerbs), addMemberCommand(g), changeMemberCommand(g))...)),
		cli.Noun("deputy", "Let others do what the manager of a project can", cli.Commands(g, deputyVerbs)...),
		cli.Noun("invitation", "List, revoke and accept invitations to a project", cli.Commands(g, invitationVerbs)...),
		leaveCommand(g),
	}
}

// ownEndNote and sourceWarning are templates for cli.Expand, which omits a part in brackets if its field is empty. A
// source is an external directory whose groups are mapped to project memberships.
const ownEndNote = "[. The access that you granted ends with your own, at {limited_to}]"

const sourceWarning = "[. Source {granted_by} will add the member again: remove them from the mapped group too]" +
	"[. Source {mapped_by} will add the member again if they are in a group that it maps to the project]"

// warnOfEffects describes what else ended, such as open requests, when someone stopped being a member, deputy or
// manager.
func warnOfEffects(_ context.Context, _ *client.Client, _, answer proto.Message) string {
	return person.DescribeEffects(answer.(interface{ GetEffects() *pb.MembershipEffects }).GetEffects())
}

var memberVerbs = []cli.Verb{{
	Method:   pb.Project_RemoveMember_FullMethodName,
	Use:      "rm PROJECT PRINCIPAL",
	Short:    "Remove a member from a project, or leave it",
	Everyday: true,
	Says:     "Removed {principal} from {project}" + sourceWarning,
	Long: `rm removes a member and all their roles in the project. Their waiting jobs, their open requests and the
memberships that they gave themselves in subprojects end too. Any member except the manager may leave.

Grants that name the member stay, as do shares from before the membership. Running jobs continue.
The shares and links that the member created stop working. rm names those that you can see.`,
	Warning: warnOfEffects,
	MoreWarnings: func(ctx context.Context, c *client.Client, request, answer proto.Message) []string {
		req := request.(*pb.RemoveMemberRequest)
		return person.WarningsAfterRemoval(ctx, c, person.AtTerminal, req.Principal, req.Project, answer.(*pb.RemoveMemberResponse).Effects)
	},
	Example: "  acquired project member rm /project/physics /user/bo",
	Hint:    cli.HintList("to see the members: acquired project member list PROJECT"),

	ArgTypes: argtype.Args{argtype.Project, argtype.Principal},
}, {
	Method:   pb.Project_Members_FullMethodName,
	Use:      "list PROJECT",
	Short:    "List the members of a project and their roles in it",
	Traits:   cli.Reads | cli.Watchable | cli.DefaultsToOwn,
	Everyday: true,
	Example:  "  acquired project member list /project/physics",
	Print:    printMembers,
	Hint:     cli.HintVisible,

	ArgTypes: argtype.Args{argtype.Project},
}}

// printMembers prints a table of members. It includes the columns NAME, LAST DAY and NOTE only if they have a value.
func printMembers(w io.Writer, answer proto.Message) {
	res := answer.(*pb.ProjectMembersResponse)
	withNames := slices.ContainsFunc(res.Members, func(m *pb.ProjectMember) bool { return m.DisplayName != "" })
	withEnds := slices.ContainsFunc(res.Members, func(m *pb.ProjectMember) bool { return m.EndUnixNanos != 0 })
	withNotes := slices.ContainsFunc(res.Members, func(m *pb.ProjectMember) bool { return noteOn(m) != "" })
	row := func(principal, roles, name, end, note string) {
		cells := []string{principal, roles}
		if withNames {
			cells = append(cells, cli.OrDash(name))
		}
		if withEnds {
			cells = append(cells, cli.OrDash(end))
		}
		if withNotes {
			cells = append(cells, cli.OrDash(note))
		}
		cli.Row(w, cells...)
	}
	row("PRINCIPAL", "ROLES", "NAME", "LAST DAY", "NOTE")
	for _, m := range res.Members {
		row(m.Principal, strings.Join(m.Roles, " "), m.DisplayName, lastDayOf(m.EndUnixNanos), noteOn(m))
	}
	cli.RowCursor(w, res.Cursor)
}

func noteOn(m *pb.ProjectMember) string {
	var notes []string
	if m.Disabled {
		notes = append(notes, "disabled")
	}
	if m.InvitedBy != "" {
		notes = append(notes, "invited by "+m.InvitedBy)
	}
	return strings.Join(notes, ", ")
}

// lastDayOf formats an exclusive end time in the form that --end accepts. An end at midnight UTC is shown as the day
// before it, which is the last day included. Any other end is shown as a full time.
func lastDayOf(end int64) string {
	if end == 0 || end%int64(24*time.Hour) != 0 {
		return cli.FormatTime(end)
	}
	return time.Unix(0, end-1).UTC().Format(time.DateOnly)
}

func changeMemberCommand(g *cli.Globals) *cobra.Command {
	req := &pb.ChangeMemberRequest{EndUnixNanos: new(int64(0))}
	var request cli.RequestFlag
	cmd := cli.Verb{
		Use:     "change PROJECT PERSON",
		Args:    "project principal",
		Short:   "Set or remove the end date of a membership",
		Example: "  acquired project member change /project/course bo --end 2027-09-30\n  acquired project member change /project/course bo --no-end",

		ArgTypes: argtype.Args{argtype.Project, argtype.Text},
	}.Fill(req.ProtoReflect(), func(cmd *cobra.Command) error {
		return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
			return changeEnd(ctx, c, &request, req)
		})
	})
	request.Register(cmd.Flags())
	never := cmd.Flags().Bool("no-end", false, "the membership does not end")
	cli.Check(cmd, func(cmd *cobra.Command, _ []string) error {
		if *never == cmd.Flags().Changed("end") {
			return cli.Usage("exactly one of --end and --no-end is required")
		}
		return nil
	})
	return grantflag.AddEnd(cmd, req.EndUnixNanos)
}

func changeEnd(ctx context.Context, c *client.Client, request *cli.RequestFlag, req *pb.ChangeMemberRequest) (_ cli.Shape, err error) {
	if req.Principal, err = cli.FindPerson(ctx, c, req.Principal); err != nil {
		return nil, err
	}
	res, err := c.Project.ChangeMember(client.WithRequestID(ctx, request.Resolve()), req)
	if err != nil {
		return nil, request.Explain(cli.HintVisible(err))
	}
	term := "has no end date"
	if end := req.GetEndUnixNanos(); end != 0 {
		term = "lasts until " + lastDayOf(end)
	}
	return cli.Say(cli.Answer{Message: res.ProtoReflect()}, "Changed the membership of %s in %s: it %s", req.Principal, req.Project, term), nil
}

func leaveCommand(g *cli.Globals) *cobra.Command {
	var request cli.RequestFlag
	cmd := &cobra.Command{
		Use:     "leave PROJECT",
		Short:   "Leave a project",
		Example: "  acquired project leave /project/course",
		Args:    cli.Arguments(1, 1, "PROJECT"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				me, err := c.Identity.Whoami(ctx, &pb.WhoamiRequest{})
				if err != nil {
					return nil, err
				}
				res, err := c.Project.RemoveMember(client.WithRequestID(ctx, request.Resolve()), &pb.RemoveMemberRequest{Project: args[0], Principal: me.Principal})
				if err != nil {
					return nil, request.Explain(cli.HintVisible(err))
				}
				left := args[0]
				if effects := person.DescribeEffects(res.Effects); effects != "" {
					left += ": " + effects
				}
				return cli.Say(cli.Answer{Message: res.ProtoReflect()}, "You have left %s%s", left, cli.Expand(sourceWarning, res.ProtoReflect())), nil
			})
		},
	}
	argtype.Declare(cmd, argtype.Project)
	request.Register(cmd.Flags())
	return cmd
}

var deputyVerbs = []cli.Verb{{
	Method:  pb.Project_ChangeMember_FullMethodName,
	Request: &pb.ChangeMemberRequest{Deputy: new(true)},
	Use:     "add PROJECT PERSON",
	Args:    "project principal",
	Short:   "Name a deputy",
	Long:    "add lets a person do everything that the manager can, and get the manager's mail. A deputy becomes a member.",
	Says:    "{principal} is a deputy of {project}" + ownEndNote,
	Example: "  acquired project deputy add /project/physics bo",
	Warning: func(ctx context.Context, c *client.Client, request, _ proto.Message) string {
		return person.DisabledWarning(ctx, c.People, request.(*pb.ChangeMemberRequest).Principal)
	},
	Hint: cli.HintVisible,

	ArgTypes: argtype.Args{argtype.Project, argtype.Text},
}, {
	Method:  pb.Project_ChangeMember_FullMethodName,
	Request: &pb.ChangeMemberRequest{Deputy: new(false)},
	Use:     "rm PROJECT PERSON",
	Args:    "project principal",
	Short:   "Make a deputy an ordinary member",
	Long:    "rm also ends the deputy's open requests about the project, and the memberships that they gave\nthemselves in subprojects.",
	Warning: warnOfEffects,
	Says:    "{principal} is an ordinary member of {project}",
	Example: "  acquired project deputy rm /project/physics bo",
	Hint:    cli.HintVisible,

	ArgTypes: argtype.Args{argtype.Project, argtype.Text},
}}

var invitationVerbs = []cli.Verb{{
	Method:  pb.Project_Invitations_FullMethodName,
	Use:     "list PROJECT",
	Short:   "List the open invitations of a project",
	Traits:  cli.Reads | cli.Watchable | cli.DefaultsToOwn,
	Long:    "list shows the invitations from project member add --invite. One is suspended while its inviter does not\nadminister the project.",
	Shows:   "address invited_by expires_unix_nanos suspended",
	Example: "  acquired project invitation list /project/course",
	Hint:    cli.HintVisible,

	ArgTypes: argtype.Args{argtype.Project},
}, {
	Method:  pb.Project_InvitationLink_FullMethodName,
	Use:     "link PROJECT ADDRESS",
	Short:   "Show the link and the code of an invitation that you made",
	Says:    "Give this to {address} only. It works once, for whoever uses it.[\nlink\t{url}]\ncode\t{code}",
	Example: "  acquired project invitation link /project/course guest@example.org",
	Hint:    cli.HintVisible,

	ArgTypes: argtype.Args{argtype.Project, argtype.Text},
}, {
	Method:  pb.Project_RevokeInvitation_FullMethodName,
	Use:     "rm PROJECT ADDRESS",
	Short:   "Revoke an invitation",
	Says:    "Revoked the invitation of {address} to {project}",
	Example: "  acquired project invitation rm /project/course guest@example.org",
	Hint:    cli.HintVisible,

	ArgTypes: argtype.Args{argtype.Project, argtype.Text},
}, {
	Method:  pb.Project_AcceptInvitation_FullMethodName,
	Use:     "accept CODE",
	Short:   "Join a project with the code of an invitation",
	Long:    "accept makes you a member. The code is the end of the invitation's link, and works once.",
	Says:    "You are a member of {project}",
	Example: "  acquired project invitation accept 412.1-8c1f0a7d5e",
}}

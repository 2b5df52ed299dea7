// Package project has the commands about projects.
package project

import (
	"github.com/spf13/cobra"

	"acquired/cmd/acquired/claim"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// Command has the verbs of projects.
func Command(g *cli.Globals) *cobra.Command {
	noun := cli.Noun("project", "Projects: who works together", cli.Commands(g, verbs)...)
	noun.AddCommand(
		createCommand(g),
		cli.Noun("member", "Add, remove and list the members of a project", cli.Commands(g, memberVerbs)...),
		cli.Noun("role", "Give, take and list roles in a project", cli.Commands(g, roleVerbs)...),
		cli.Noun("payer", "Say which accounts pay for what projects use", cli.Commands(g, payerVerbs)...),
		certificateCommand(g),
		credentialsCommand(g),
		actionsCommand(g),
		mayCommand(g),
	)
	noun.AddCommand(cli.Commands(g, levelVerbs)...)
	return noun
}

func createCommand(g *cli.Globals) *cobra.Command {
	req := &pb.CreateProjectRequest{}
	cmd := create.With(g, req)
	claims := cmd.Flags().StringArray("claim", nil, "what the project has until it is removed, such as /resource/port; may be repeated")
	cli.Check(cmd, func(*cobra.Command, []string) (err error) {
		req.Claims, err = claim.ParseItems(*claims)
		return err
	})
	return cmd
}

var create = cli.Verb{
	Method: pb.Project_Create_FullMethodName,
	Use:    "create PATH --manager PRINCIPAL",
	Short:  "Create a project",
	Says:   "Created project {path}",
	Long: `create makes a project and its roles, and makes the manager and the members its members.
It needs Write on the path above. The names in PATH never change.`,
	Example: `  acquired project create /project/physics --manager /user/ada
  acquired project create /project/physics/lab --manager /user/bo --member /user/cy --member /user/di`,
	Flags: map[string]string{
		"manager":        "the principal who manages the project",
		"member=members": "another member; may be repeated",
		"title":          "a title, at most 256 bytes (default: the name)",
		"description":    "a description, at most 4096 bytes (default: the name)",
	},
	Hint: cli.HintVisible,
}

var verbs = []cli.Verb{{
	Method:  pb.Project_Projects_FullMethodName,
	Use:     "list [PATH]",
	Args:    "under",
	Short:   "List the projects that you may View, at and below a path",
	Example: "  acquired project list --member /user/bo",
	Flags:   map[string]string{"member": "only projects of which this principal is a member"},
	Shows:   "project=path manager members title",
	Hint:    cli.HintVisible,
}, {
	Method:  pb.Project_Describe_FullMethodName,
	Use:     "show PATH",
	Short:   "Show a project",
	Example: "  acquired project show /project/physics",
	Hint:    cli.HintVisible,
}, {
	Method: pb.Project_Change_FullMethodName,
	Use:    "change PATH",
	Short:  "Change the manager, the title or the description of a project",
	Long:   "change changes what the flags name. A new manager becomes a member, and the old one stays a member.",
	Example: `  acquired project change /project/physics --manager /user/bo
  acquired project change /project/physics --title 'Physics of the sun'`,
	Flags: map[string]string{
		"manager":     "the principal who manages the project from now on",
		"title":       "a title, at most 256 bytes",
		"description": "a description, at most 4096 bytes",
	},
	Hint: cli.HintVisible,
}, {
	Method: pb.Project_Remove_FullMethodName,
	Use:    "rm PATH",
	Short:  "Remove a project",
	Long: `rm removes a project, and takes its roles from everybody. There must be no project in it,
and no clause elsewhere may name one of its roles.`,
	Example: "  acquired project rm /project/physics/lab",
	Hint:    cli.HintVisible,
}}

var memberVerbs = []cli.Verb{{
	Method:  pb.Project_AddMember_FullMethodName,
	Use:     "add PROJECT PRINCIPAL",
	Short:   "Add a member to a project",
	Example: "  acquired project member add /project/physics /user/bo",
	Hint:    cli.HintVisible,
}, {
	Method:  pb.Project_RemoveMember_FullMethodName,
	Use:     "rm PROJECT PRINCIPAL",
	Short:   "Remove a member from a project, or leave it",
	Long:    "rm takes all roles in the project from a member. Everybody but the manager may leave.",
	Example: "  acquired project member rm /project/physics /user/bo",
	Hint:    cli.HintVisible,
}, {
	Method:  pb.Project_Members_FullMethodName,
	Use:     "list PROJECT",
	Short:   "List the members of a project and their roles in it",
	Example: "  acquired project member list /project/physics",
	Hint:    cli.HintVisible,
}}

const roleHelp = `The role is developer, netadmin or sysadmin. It counts while the principal has the role of
that name below /role too.`

var roleVerbs = []cli.Verb{{
	Method:  pb.Project_GiveRole_FullMethodName,
	Use:     "give PROJECT PRINCIPAL ROLE",
	Short:   "Give a principal a role in a project",
	Long:    "give gives a principal a role in a project. " + roleHelp,
	Example: "  acquired project role give /project/physics /user/bo sysadmin",
	Hint:    cli.HintVisible,
}, {
	Method:  pb.Project_TakeRole_FullMethodName,
	Use:     "take PROJECT PRINCIPAL ROLE",
	Short:   "Take a role in a project from a principal",
	Example: "  acquired project role take /project/physics /user/bo sysadmin",
	Hint:    cli.HintVisible,
}, {
	Method:  pb.Project_RolesOf_FullMethodName,
	Use:     "list PROJECT [PRINCIPAL]",
	Short:   "List the roles of a principal that matter in a project (default: yours)",
	Long:    "list shows where the principal has a role, and whether it counts in the project. " + roleHelp,
	Example: "  acquired project role list /project/physics /user/bo",
	Hint:    cli.HintVisible,
}}

var payerVerbs = []cli.Verb{{
	Method: pb.Project_SetPayer_FullMethodName,
	Use:    "set PROJECT --account ACCOUNT --resource RESOURCE",
	Short:  "Set the accounts that pay for a project, and its monthly budget",
	Long: `set names the accounts that pay when a project or its subprojects use the resources. The nearest
payer applies. It replaces the project's payer and budget immediately, and also pays the project's
open debts.`,
	Example: "  acquired project payer set /project/physics --account /account/physics/grant --resource /resource --most 500.00",
	Flags: map[string]string{
		"account=accounts":   "an account that pays; may be repeated: they pay in turn, each as far as it goes",
		"resource=resources": "a resource for which it pays, with all below; may be repeated",
		"most":               "the monthly budget (default: no limit)",
	},
	Shows: "from_unix_nanos index",
	Hint:  cli.HintVisible,
}, {
	Method:  pb.Project_SetPayer_FullMethodName,
	Use:     "end PROJECT",
	Short:   "Stop paying for a project now; its debts stay with it",
	Example: "  acquired project payer end /project/physics",
	Shows:   "from_unix_nanos index",
	Hint:    cli.HintVisible,
}, {
	Method:  pb.Project_Payers_FullMethodName,
	Use:     "list PROJECT",
	Short:   "List who pays for a project: its payer, then those of the projects above",
	Example: "  acquired project payer list /project/physics --resource /resource/cores",
	Flags:   map[string]string{"resource": "only who pays for this resource now"},
	Shows:   "project accounts resources most asset from_unix_nanos until_unix_nanos",
	Hint:    cli.HintVisible,
}}

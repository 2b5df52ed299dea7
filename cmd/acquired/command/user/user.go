// Package user has the commands about people: finding them, their accounts, and the terms of use.
package user

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/help"
	"acquired/cmd/acquired/command/acl"
	"acquired/fsm/notify"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/advice"
	"acquired/server/shared/frontend/person"
)

// Command has the verbs of users.
func Command(g *cli.Globals) *cobra.Command {
	verbs := []*cobra.Command{listVerb.Command(g), withEnd(g, changeVerb.Command(g))}
	verbs = append(verbs, cli.Commands(g, accountVerbs)...)
	noun := cli.Noun("user", "Find, add, disable and erase users, and set the terms of use",
		append(verbs, showCommand(g), addCommand(g), removeCommand(g), exportCommand(g), eraseCommand(g), termsCommand(g))...)
	noun.Long = `Wherever a command takes a person, you can give a login, an e-mail address, a full name or a path.
Passwords, keys and workloads are under "acquired identity".`
	return noun
}

var listVerb = cli.Verb{
	Method:   pb.People_Search_FullMethodName,
	Use:      "list [TEXT]",
	Short:    "List users, or search them by name, login or e-mail address",
	Traits:   cli.Reads | cli.Watchable,
	Everyday: true,
	Long:     "list shows the users that have each word of the text, ignoring case and accents. You see the addresses of\nthe people in your projects, and of those whom you administer.",
	Example:  "  acquired user list\n  acquired user list lovelace",
	Flags:    map[string]string{"disabled": "list only disabled users", "in=under": "only users in this directory, such as /user/uni", "selector": "annotations"},
	Shows:    "user=path name=display_name email disabled",
	Hint:     cli.HintVisible,

	FlagTypes: argtype.Flags{"in": argtype.ExactUser},
}

var changeVerb = cli.Verb{
	Method:   pb.Notify_SetContact_FullMethodName,
	Use:      "change PERSON",
	Args:     "principal",
	Short:    "Change a user's full name, e-mail address or last day",
	Everyday: true,
	Long:     "change requires Admin on the user. You can change your own name without it.\nAfter the last day, the user is disabled.",
	Example: `  acquired user change ada --name "Ada King" --email ada.king@example.org
  acquired user change ada --end 2027-09-30`,
	Flags: map[string]string{"name=display_name": "the full name", "email": "where the user's mail is sent"},
	Says:  "Updated {principal}",
	Warning: func(ctx context.Context, c *client.Client, request, _ proto.Message) string {
		contact := request.(*pb.SetContactRequest)
		return person.AddressWarning(ctx, c.People, contact.Principal, contact.GetEmail())
	},
	Hint: cli.HintVisible,
}

var accountVerbs = []cli.Verb{{
	Method:   pb.Identity_Disable_FullMethodName,
	Use:      "disable PERSON",
	Args:     "principal",
	Short:    "Refuse all logins and keys of a user",
	Everyday: true,
	Long: `disable is identity disable. The user keeps their roles, projects and history. Their grants, shares
and links are paused, and their running jobs continue. disable names those that you can see.`,
	Example: `  acquired user disable ada --reason "left the institute"`,
	Flags:   map[string]string{"reason": "reason for the audit log and for user show"},
	Says:    "Disabled {principal}",
	Warning: func(ctx context.Context, c *client.Client, request, _ proto.Message) string {
		return person.ManagerWarning(ctx, c.Project, request.(*pb.DisableRequest).Principal)
	},
	MoreWarnings: func(ctx context.Context, c *client.Client, request, _ proto.Message) []string {
		return person.WarningsAfterDisabling(ctx, c, person.AtTerminal, request.(*pb.DisableRequest).Principal)
	},
	Hint: cli.HintRevoke,
}, {
	Method:   pb.Identity_Enable_FullMethodName,
	Use:      "enable PERSON",
	Args:     "principal",
	Short:    "Undo disable, or lift a lockout",
	Everyday: true,
	Example:  "  acquired user enable ada",
	Says:     "Enabled {principal}",
	Foresee:  ForeseeEnabling,
	Hint:     cli.HintVisible,
}, erasuresVerb}

func showCommand(g *cli.Globals) *cobra.Command {
	return cli.Declare(cli.Reads|cli.Watchable, &cobra.Command{
		Use:   "show [PERSON]",
		Short: "Show a user and their projects (default: you)",
		Long: `show prints a user's name, address and projects. For yourself, and where you have Admin, it also says why a
login may fail: where the user comes from, any lockout, who disabled the user and why, two-factor login,
and the last login.`,
		Annotations: help.Everyday(),
		Example:     "  acquired user show ada@example.org\n  acquired user show 'Ada Lovelace'",
		Args:        cli.Arguments(0, 1, "at most PERSON"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				if len(args) == 0 {
					me, err := c.Identity.Whoami(ctx, &pb.WhoamiRequest{})
					if err != nil {
						return nil, err
					}
					args = []string{me.Principal}
				}
				return show(ctx, c, args[0])
			})
		},
	})
}

func show(ctx context.Context, c *client.Client, name string) (cli.Shape, error) {
	matches, err := cli.FindPeople(ctx, c, []string{name})
	if err != nil {
		return nil, err
	}
	if err := person.Refusal(matches[0]); err != nil {
		return nil, err
	}
	p := matches[0].Person
	projects := new(pb.ProjectsResponse)
	for page, err := range client.Pages(ctx, c.Project.Projects, &pb.ProjectsRequest{Member: p.Path, Limit: 1000}) {
		if err != nil {
			return nil, err
		}
		projects.Projects = append(projects.Projects, page.Projects...)
	}
	accounts, err := c.Identity.Principals(ctx, &pb.PrincipalsRequest{Under: p.Path})
	if err != nil && !errors.Is(err, fault.NotFound) { // you can find people whom you may not View
		return nil, err
	}
	login, err := person.LoginOf(ctx, c.Identity, p.Path)
	if err != nil {
		return nil, err
	}
	printUser := func(w io.Writer, _ proto.Message) {
		cli.Row(w, "user", p.Path)
		cli.Row(w, "name", cli.OrDash(p.DisplayName))
		cli.Row(w, "email", cli.OrDash(p.Email))
		cli.Row(w, "disabled", cli.YesNo(p.Disabled))
		if login != nil {
			printLogin(w, login)
		}
		for _, account := range accounts.GetPrincipals() {
			if account.EndUnixNanos != 0 {
				cli.Row(w, "ends", cli.FormatTime(account.EndUnixNanos))
			}
		}
		for _, project := range projects.Projects {
			cli.Row(w, roleIn(project, p.Path)+" of", project.Path)
		}
	}
	return cli.Answer{Message: p.ProtoReflect(), Print: printUser}, nil
}

func roleIn(project *pb.ProjectDescription, principal string) string {
	switch {
	case project.Manager == principal:
		return "manager"
	case slices.Contains(project.Deputies, principal):
		return "deputy"
	}
	return "member"
}

// unmanagedWarning returns a warning if the caller cannot administer a user.
func unmanagedWarning(ctx context.Context, c *client.Client, user string) string {
	res, err := c.Acl.Check(ctx, &pb.CheckRequest{Operation: "Admin", Path: user})
	if err != nil || res.Allowed {
		return ""
	}
	return "you cannot set a password for " + user + " or disable it; to see where you can: acquired acl what-can Admin --under /user"
}

// newUser holds the flags of "user add".
type newUser struct {
	name, email string
	roles       []string
}

func addCommand(g *cli.Globals) *cobra.Command {
	var u newUser
	var request cli.RequestFlag
	cmd := &cobra.Command{
		Use:         "add LOGIN",
		Aliases:     []string{"create"},
		Short:       "Add a user",
		Annotations: help.Everyday(),
		Long: `add creates /user/LOGIN. It refuses a login that is in use, unless you give the path. Users from a directory
or a provider need no adding. To let the user log in, run identity password set or identity ssh-key add.`,
		Example: `  acquired user add ada --name "Ada Lovelace" --email ada@example.org --role member`,
		Args:    cli.Arguments(1, 1, "LOGIN"),
		RunE: func(cmd *cobra.Command, args []string) error {
			p, change, err := u.change(args[0])
			if err != nil {
				return err
			}
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				if err := person.CheckNewLogin(ctx, c.People, args[0]); err != nil {
					return nil, err
				}
				res, err := c.Acl.Change(client.WithRequestID(ctx, request.Resolve()), change)
				if err == nil {
					cli.Warn(cmd, person.NamesakeWarning(ctx, c.People, p))
					cli.Warn(cmd, person.AddressWarning(ctx, c.People, p, u.email))
					cli.Warn(cmd, advice.GlobalRoles(ctx, c.Project, change))
					cli.Warn(cmd, unmanagedWarning(ctx, c, p))
				}
				return cli.Say(cli.Written{Index: res.GetIndex()}, "Added %s", p), request.Explain(err)
			})
		},
	}
	cmd.Flags().StringVar(&u.name, "name", "", "the full name")
	cmd.Flags().StringVar(&u.email, "email", "", "where the user's mail is sent")
	cmd.Flags().StringArrayVar(&u.roles, "role", nil, "a role to grant, such as member; may be repeated")
	argtype.DeclareFlag(cmd.Flags(), "role", argtype.Role)
	request.Register(cmd.Flags())
	return cmd
}

// change returns the user's path, and the one write that creates the user with all details.
func (u *newUser) change(login string) (string, *pb.ChangeRequest, error) {
	p, err := cli.ParsePath(below("/user", login))
	if err != nil {
		return "", nil, err
	}
	if !strings.HasPrefix(p, "/user/") {
		return "", nil, cli.Usage("%s is not a user: users are below /user", p)
	}
	if err := notify.CheckDisplayName(u.name); err != nil {
		return "", nil, cli.Usage("%v", err)
	}
	req := &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: p, Parents: true}}}}}
	annotate := func(a *pb.Annotation) {
		req.Changes = append(req.Changes, &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: p, Annotation: a}}})
	}
	if u.name != "" {
		annotate(&pb.Annotation{Tag: "display-name", Content: &pb.Annotation_Text{Text: u.name}})
	}
	if u.email != "" {
		if err := notify.CheckEmail(u.email); err != nil {
			return "", nil, cli.Usage("%v", err)
		}
		annotate(&pb.Annotation{Tag: "email", Content: &pb.Annotation_Text{Text: u.email}})
	}
	for _, role := range u.roles {
		annotate(&pb.Annotation{Tag: "applied-role", Content: &pb.Annotation_Role{Role: &pb.RoleName{Path: below("/role", role)}}})
	}
	return p, req, nil
}

func below(top, name string) string {
	if person.IsPath(name) {
		return name
	}
	return top + "/" + name
}

func removeCommand(g *cli.Globals) *cobra.Command {
	cmd := &cobra.Command{
		Use:         "rm PRINCIPAL",
		Short:       "Remove a user, and keep their name in past records",
		Annotations: help.Everyday(),
		Long: `rm removes a user with their roles and credentials, which cannot be undone. To suspend a user, use
"acquired user disable". To also erase their name from past records, use "acquired user erase".`,
		Example: "  acquired user rm ada",
		Args:    cli.Arguments(1, 1, "PRINCIPAL"),
	}
	acl.RemoveNode(g, cmd)
	acl.LimitToDirectory(cmd, "user")
	return argtype.Declare(cmd, argtype.Principal)
}

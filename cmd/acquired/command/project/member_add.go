package project

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/text/encoding"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/grantflag"
	"acquired/cmd/acquired/cli/help"
	"acquired/cmd/acquired/importer/imported"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/person"
	"acquired/server/shared/sheet"
)

// maxListBytes fits a course list with many columns.
const maxListBytes = 2 << 20

// adding holds the arguments and flags of one run of "project member add".
type adding struct {
	project, file         string
	end                   int64
	invite, quiet, dryRun bool
	request               cli.RequestFlag
	list                  person.List
	format                person.ListFormat
	encoding              encoding.Encoding
}

func addMemberCommand(g *cli.Globals) *cobra.Command {
	a := &adding{}
	cmd := &cobra.Command{
		Use:         "add PROJECT [PERSON...]",
		Short:       "Add members to a project, or invite them",
		Annotations: help.Everyday(),
		Long: `add adds people by login, e-mail address, full name or path. If any name is unknown or ambiguous,
it lists the candidates and adds nobody.

--file has one person on each line, or is a CSV file with a column headed login, email or name, and
optionally one headed "last day". A list can extend an existing membership, but never shortens it.
Rows with a status such as dropped or withdrawn are left out, and an unknown status is refused.
Other columns are ignored and listed. One that looks like a status or an end is refused, until --column
says what it means: end, status, dropped, still-enrolled, or - to ignore it.`,
		Example: `  acquired project member add /project/physics bo
  acquired project member add /project/course --file class.csv --end 2027-07-31 --invite`,
		Args: cli.Arguments(1, 1+person.MaxList, "PROJECT, and people or --file"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.read(cmd, args); err != nil {
				return err
			}
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				if len(args) == 2 && !a.invite && !a.dryRun {
					return a.addOne(ctx, cmd, c)
				}
				return a.addAll(ctx, cmd, c)
			})
		},
	}
	argtype.Declare(cmd, argtype.Project, argtype.Repeated(argtype.Text))
	cmd.Flags().StringVar(&a.file, "file", "", `a list of people, or a CSV file; "-" is standard input`)
	cmd.Flags().BoolVar(&a.invite, "invite", false, "mail an invitation to each address that no user has")
	cmd.Flags().BoolVar(&a.quiet, "quiet", false, "send no welcome mail")
	cmd.Flags().BoolVar(&a.dryRun, "dry-run", false, "show who would be added, and change nothing")
	addTableFlags(cmd, &a.format.DateOrder, &a.format.Columns)
	cli.AddEncodingFlag(cmd.Flags(), &a.encoding)
	a.request.Register(cmd.Flags())
	return grantflag.AddEnd(cmd, &a.end)
}

func (a *adding) read(cmd *cobra.Command, args []string) error {
	if (len(args) > 1) == (a.file != "") {
		return cli.HintHelp(cmd, cli.Usage("give PROJECT, followed by either the people to add or --file"))
	}
	a.project = args[0]
	for _, name := range args[1:] {
		a.list.Entries = append(a.list.Entries, person.Entry{Name: name})
	}
	if a.file == "" {
		return nil
	}
	text, err := cli.ReadSheet(cmd.InOrStdin(), a.file, maxListBytes, a.encoding)
	if err != nil {
		return err
	}
	list, err := a.format.Parse(text)
	if err != nil {
		return a.explainRefusal(err)
	}
	if list.HeaderLine > 1 {
		fmt.Fprintf(cmd.ErrOrStderr(), "%s: the header is on line %d, and the lines above it were not read\n", a.file, list.HeaderLine)
	}
	if len(list.Ignored) > 0 {
		cli.Warn(cmd, fmt.Sprintf("%s: these columns are ignored: %s", a.file, cli.Printable(strings.Join(list.Ignored, ", "))))
	}
	for _, e := range list.Dropped {
		fmt.Fprintf(cmd.ErrOrStderr(), "%s:%d: left out %s, who is marked as dropped or inactive\n", a.file, e.Line, cli.Printable(e.Name))
	}
	if len(list.Dropped) > 0 {
		fmt.Fprintln(cmd.ErrOrStderr(), `A list removes nobody: those who are members already stay until you run "project member rm"`)
	}
	a.list = list
	return nil
}

// explainRefusal adds the flag to a list's refusal, which the console shows too.
func (a *adding) explainRefusal(err error) error {
	refusal := cli.Usage("%s: %v", a.file, err)
	f, ok := errors.AsType[*fault.Fault](err)
	if !ok {
		return refusal
	}
	heading := sheet.Normalize(f.Details[person.HeadingDetail])
	switch {
	case f.Details[person.KindDetail] == "end":
		return cli.WithHint(refusal, "use it with --column %s=end, or ignore it with --column %[1]s=-", heading)
	case f.Details[person.KindDetail] == "status":
		return cli.WithHint(refusal, "use it with --column %s=status, =still-enrolled or =dropped, or ignore it with --column %[1]s=-", heading)
	case heading != "":
		return cli.WithHint(refusal, "if that column does not say who has left, ignore it with --column %s=-", heading)
	case f.Details[person.DateDetail] != "":
		return cli.WithHint(refusal, "if all dates have the same order, give --date-order dmy or mdy")
	}
	return refusal
}

const inviteHint = "to invite an address that no user has, add --invite"

// addOne adds a single person with AddMember, which clusters of every format support.
func (a *adding) addOne(ctx context.Context, cmd *cobra.Command, c *client.Client) (cli.Shape, error) {
	name := a.list.Entries[0].Name
	principal, err := cli.FindPerson(ctx, c, name)
	if fault.KindOf(err) == fault.NotFound && strings.Contains(name, "@") {
		return nil, cli.WithHint(err, inviteHint)
	}
	if err != nil {
		return nil, err
	}
	req := &pb.AddMemberRequest{Project: a.project, Principal: principal, EndUnixNanos: a.end, Quiet: a.quiet}
	res, err := c.Project.AddMember(client.WithRequestID(ctx, a.request.Resolve()), req)
	if err != nil {
		return nil, a.request.Explain(cli.HintVisible(err))
	}
	cli.Warn(cmd, person.DisabledAmong(ctx, c.People, principal))
	a.warnOfNoJobs(cmd, c, principal)
	return cli.Say(cli.Written{Index: res.Index}, "Added %s to %s%s", principal, a.project, cli.Expand(ownEndNote, res.ProtoReflect())), nil
}

func (a *adding) addAll(ctx context.Context, cmd *cobra.Command, c *client.Client) (cli.Shape, error) {
	matches, err := a.list.Match(ctx, c.People)
	if err != nil {
		return nil, err
	}
	if a.list.TotalsLine != 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "%s:%d: skipped a row of totals\n", a.file, a.list.TotalsLine)
	}
	if err := a.checkMatches(matches); err != nil {
		return nil, err
	}
	req := &pb.AddMembersRequest{Project: a.project, Members: person.NewMembers(a.list.Entries, matches, a.end), Quiet: a.quiet}
	cli.Warn(cmd, person.DisabledAmong(ctx, c.People, cli.Described(req.Members, (*pb.NewMember).GetPrincipal)...))
	if a.dryRun {
		present, err := presentMembers(ctx, c, a.project)
		// Only those who may invite can list the invitations.
		open, _ := c.Project.Invitations(ctx, &pb.InvitationsRequest{Project: a.project})
		printPlan := func(w io.Writer, _ proto.Message) { printNewMembers(w, req.Members, present, open.GetInvitations()) }
		return cli.Answer{Message: req.ProtoReflect(), Print: printPlan}, cli.HintVisible(err)
	}
	res, err := c.Project.AddMembers(client.WithRequestID(ctx, a.request.Resolve()), req)
	if err != nil {
		return nil, a.request.Explain(cli.HintVisible(err))
	}
	a.warnOfNoJobs(cmd, c, cli.Described(req.Members, (*pb.NewMember).GetPrincipal)...)
	said := cli.Expand("[, invited {invited}][, extended {extended}][; already in the project and unchanged: {unchanged}]"+ownEndNote, res.ProtoReflect())
	if res.NotMailed {
		said += "\nNo mail server sends invitations. Pass on each link: acquired project invitation link " + a.project + " ADDRESS"
	}
	return cli.Say(cli.Answer{Message: res.ProtoReflect()}, "Added %s to %s%s", cli.Count(res.Added, "member"), a.project, said), nil
}

// warnOfNoJobs warns if an earlier import left an annotation on the project that may bar one of the new members from
// submitting Slurm jobs. It prints nothing if it cannot read the annotations.
func (a *adding) warnOfNoJobs(cmd *cobra.Command, c *client.Client, principals ...string) {
	node, _ := c.Acl.Describe(cmd.Context(), &pb.DescribeRequest{Path: a.project})
	for _, note := range node.GetAnnotations() {
		for cluster, listed := range imported.ParseLists([]*pb.Annotation{note}, imported.NoJobsTag) {
			isNamed := slices.ContainsFunc(principals, func(p string) bool { return slices.Contains(listed, p) })
			if isNamed || cluster == imported.All && slices.Contains(listed, imported.All) {
				const warning = "an import's annotation %q may keep them from submitting Slurm jobs; to remove it: acquired acl rm '%s#%s-%d'"
				cli.Warn(cmd, fmt.Sprintf(warning, note.GetText(), a.project, note.Tag, note.Unique))
			}
		}
	}
}

// checkMatches fails if any name could not be resolved to a person or an invitation. The error lists all such names,
// so that the user can correct them at once.
func (a *adding) checkMatches(matches []*pb.PersonMatch) error {
	var problems []string
	invitable := false
	for i, match := range matches {
		if match.Person != nil || a.invite && person.Invitable(match) {
			continue
		}
		problem := person.Refusal(match).Error()
		if line := a.list.Entries[i].Line; line > 0 {
			problem = fmt.Sprintf("line %d: %s", line, problem)
		}
		problems, invitable = append(problems, problem), invitable || person.Invitable(match)
	}
	if len(problems) == 0 {
		return nil
	}
	err := fault.NotFound.New("nobody was added, because %d of %s could not be resolved:\n  %s", len(problems), cli.Count(len(matches), "name"), strings.Join(problems, "\n  "))
	if invitable {
		return cli.WithHint(err, inviteHint)
	}
	return err
}

// presentMembers returns the members of a project, by path.
func presentMembers(ctx context.Context, c *client.Client, project string) (map[string]*pb.ProjectMember, error) {
	present := make(map[string]*pb.ProjectMember)
	req := &pb.ProjectMembersRequest{Project: project, Limit: 1000}
	for {
		res, err := c.Project.Members(ctx, req)
		for _, m := range res.GetMembers() {
			present[m.Principal] = m
		}
		if req.Cursor = res.GetCursor(); req.Cursor == "" {
			return present, err
		}
	}
}

// printNewMembers shows what AddMembers would do for each.
func printNewMembers(w io.Writer, members []*pb.NewMember, present map[string]*pb.ProjectMember, open []*pb.Invitation) {
	invitedUntil := make(map[string]int64)
	for _, invitation := range open {
		invitedUntil[strings.ToLower(invitation.Address)] = invitation.EndUnixNanos
	}
	cli.Row(w, "ACTION", "PERSON", "LAST DAY")
	for _, m := range members {
		action, end := "add", m.EndUnixNanos
		switch existing := present[m.Principal]; {
		case m.Address != "":
			action, end = "invite", cmp.Or(end, invitedUntil[strings.ToLower(m.Address)])
		case existing == nil:
		// A list can only move an existing end date later, and never changes the end date of a deputy.
		case existing.EndUnixNanos != 0 && end > existing.EndUnixNanos && !slices.Contains(existing.Roles, "deputy"):
			action = "extend"
		default:
			action, end = "keep", existing.EndUnixNanos
		}
		cli.Row(w, action, cmp.Or(m.Principal, m.Address), cli.OrDash(lastDayOf(end)))
	}
}

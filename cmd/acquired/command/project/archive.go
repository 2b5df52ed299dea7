package project

import (
	"io"
	"slices"

	"google.golang.org/protobuf/proto"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
)

var archiveVerb = cli.Verb{
	Method:   pb.Project_Change_FullMethodName,
	Request:  &pb.ChangeProjectRequest{Archived: new(true)},
	Use:      "archive PATH",
	Short:    "End a project, and keep its members, funds and history",
	Everyday: true,
	Says:     "Archived project {path}. To undo that, run: acquired project unarchive {path}",
	Long: `archive ends a project and its subprojects: they get no new jobs, claims, purchases, uploads, members
or allocations. Running jobs finish, and they and stored data are still billed. Statements and files stay
readable. It requires Admin on the project, and "project unarchive" undoes it.`,
	Example: "  acquired project archive /project/physics",
	Hint:    cli.HintVisible,

	ArgTypes: argtype.Args{argtype.Project},
}

var unarchiveVerb = cli.Verb{
	Method:  pb.Project_Change_FullMethodName,
	Request: &pb.ChangeProjectRequest{Archived: new(false)},
	Use:     "unarchive PATH",
	Short:   "Reopen an archived project",
	Says:    "Unarchived project {path}",
	Long: `unarchive undoes "project archive". Subprojects that were archived separately stay archived. A manager
cannot unarchive what an administrator, or the manager of a parent project, has archived.`,
	Example: "  acquired project unarchive /project/physics",
	Hint:    cli.HintVisible,

	ArgTypes: argtype.Args{argtype.Project},
}

// printProjects prints a table of projects. It includes the time of archiving only if at least one project is
// archived.
func printProjects(w io.Writer, answer proto.Message) {
	shows := "project=path manager members title"
	if slices.ContainsFunc(answer.(*pb.ProjectsResponse).Projects, isArchived) {
		shows += " archived_unix_nanos"
	}
	cli.Answer{Message: answer.ProtoReflect(), Shows: shows}.Table(w)
}

func isArchived(p *pb.ProjectDescription) bool { return p.ArchivedUnixNanos != 0 }

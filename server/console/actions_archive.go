package console

import (
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/unit"
	pb "acquired/proto/acquired/v1"
)

var projectAsPath = input{field: "path", as: "project", fixed: true, kind: projectKind}

// archiveActions end a project, or reopen it.
var archiveActions = map[string]action{
	"archive-project": {
		title: "Archive {project}", call: pb.Project_Change_FullMethodName, allowed: requires("Admin", "project"),
		inputs: []input{projectAsPath}, facts: projectFacts, prepare: setArchived(true), button: "Archive",
		warning: "{project} and its subprojects get no new jobs, uploads, members or allocations. Running jobs and stored data are still billed. " +
			"Members, funds and statements are kept, and you can undo this.",
		done: "Archived {project}.", next: toProject,
	},
	"unarchive-project": {
		title: "Unarchive {project}", call: pb.Project_Change_FullMethodName, allowed: requires("Admin", "project"),
		inputs: []input{projectAsPath}, facts: projectFacts, prepare: setArchived(false), button: "Unarchive",
		done: "Unarchived {project}.", next: toProject,
	},
	"remove-project": {
		title: "Remove {project}", call: pb.Project_Remove_FullMethodName, allowed: requires("Admin", "project"),
		inputs: []input{projectAsPath}, facts: projectFacts, button: "Remove permanently",
		warning: "This cannot be undone. It ends the memberships and funds below, deletes the quotas and settings, and the members lose access to the statements. " +
			"An archived project keeps all of this.",
		safer: "archive-project", done: "Removed {project}.", next: to("/projects/"),
	},
}

func setArchived(archived bool) func(*visit, proto.Message) error {
	return func(_ *visit, req proto.Message) error {
		req.(*pb.ChangeProjectRequest).Archived = &archived
		return nil
	}
}

// projectFacts returns the summary that these forms show: the project's name, member count, allocations and paying
// accounts. It leaves out the funds of other projects above or below it.
func projectFacts(v *visit, vs values) ([]field, error) {
	p, err := v.project.Describe(v.Context(), &pb.DescribeProjectRequest{Path: vs["project"]})
	if err != nil {
		return nil, err
	}
	facts := []field{{"Project", strings.TrimPrefix(p.Path, "/project/")}, {"Members", strconv.Itoa(int(p.Members))}}
	granted, err := fetchAll("allocations", v.allocationsOf(p.Path))
	if err != nil {
		return facts, err
	}
	for _, a := range granted {
		if a.Project == p.Path && (isInForce(a) || a.State == "pending") {
			facts = append(facts, field{"Allocation " + a.Id, unit.Amount(a.Left, a.Asset) + " left"})
		}
	}
	payers, err := v.project.Payers(v.Context(), &pb.PayersRequest{Project: p.Path})
	for _, payer := range payers.GetPayers() {
		if payer.Project == p.Path {
			facts = append(facts, field{"Paid from", strings.Join(payer.Accounts, ", ")})
		}
	}
	return facts, err
}

package allocation

import (
	"errors"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// acceptProjectForID lets a project's name stand for its allocation in the verbs that take an ID.
func acceptProjectForID(g *cli.Globals, noun *cobra.Command) *cobra.Command {
	for _, cmd := range noun.Commands() {
		if argtype.OfArgs(cmd).At(0) != argtype.AllocationID {
			continue
		}
		cmd.Long += "\n\nID can also be a project, if only one of its allocations has not ended. A number is always an ID."
		cmd.Long = strings.TrimSpace(cmd.Long)
		later := cmd.PreRunE
		cmd.PreRunE = func(cmd *cobra.Command, args []string) (err error) {
			if strings.Trim(args[0], "0123456789") != "" {
				args[0], err = findAllocation(cmd, g, args[0])
			}
			if err != nil || later == nil {
				return err
			}
			return later(cmd, args)
		}
	}
	return noun
}

var accountName = regexp.MustCompile(`^(?:/account/.+/)?allocation-(\d+)$`)

// findAllocation returns the allocation id for name, which is a project or the name of an allocation's account, such
// as allocation-10. If a short name could be both, the project takes precedence.
func findAllocation(cmd *cobra.Command, g *cli.Globals, name string) (string, error) {
	match := accountName.FindStringSubmatch(name)
	if match != nil && strings.HasPrefix(name, "/") {
		return match[1], nil
	}
	id, err := onlyAllocation(cmd, g, name)
	if match != nil && errors.Is(err, fault.NotFound) {
		return match[1], nil
	}
	return id, err
}

func onlyAllocation(cmd *cobra.Command, g *cli.Globals, project string) (string, error) {
	if !strings.HasPrefix(project, "/") {
		project = "/project/" + project
	}
	c, err := g.Connect(cmd.Context())
	if err != nil {
		return "", err
	}
	defer c.Close()
	var ids []string
	for page, err := range client.Pages(cmd.Context(), c.Allocation.List, &pb.ListAllocationsRequest{Project: project}) {
		if err != nil {
			return "", cli.HintVisible(err)
		}
		for _, a := range page.Allocations {
			if a.Project == project && a.State != "ended" && a.State != "cancelled" {
				ids = append(ids, a.Id)
			}
		}
	}
	if len(ids) != 1 {
		return "", cli.WithHint(cli.Usage("%s has %d current or future allocations, not exactly one: give an allocation ID", project, len(ids)), "acquired allocation list %s", project)
	}
	return ids[0], nil
}

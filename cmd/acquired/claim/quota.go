package claim

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// QuotaCommand is "quota".
func QuotaCommand(g *cli.Globals) *cobra.Command {
	list := cli.Rename(verbNamed("limits").Command(g), "claim limits", "quota list")
	list.Aliases = []string{"show"}
	return cli.Noun("quota", "Limit how much of a resource a project can hold", setQuotaCommand(g), list, removeQuotaCommand(g))
}

// ResourceCommand is "resource".
func ResourceCommand(g *cli.Globals) *cobra.Command {
	create := cli.Rename(putResourceCommand(g), "claim put-resource", "resource create")
	create.Aliases = []string{"change"}
	list, _ := withUnits(g, resources, &pb.ResourcesRequest{}, (*units).printResources)
	return cli.Noun("resource", "Manage what projects can use: clusters, storage, machines", create,
		cli.Rename(list, "claim resources", "resource list"),
		cli.Rename(verbNamed("remove-resource").Command(g), "claim remove-resource", "resource rm"))
}

func verbNamed(name string) cli.Verb {
	return verbs[slices.IndexFunc(verbs, func(v cli.Verb) bool { return strings.HasPrefix(v.Use, name+" ") })]
}

// setQuotaCommand also accepts --total as an argument.
func setQuotaCommand(g *cli.Globals) *cobra.Command {
	cmd := cli.Rename(limitCommand(g), "claim limit", "quota set")
	cmd.Use += " [TOTAL]"
	cmd.Example = "  acquired quota set physics storage 10TiB\n" + cmd.Example
	cmd.Args = cli.Arguments(2, 3, "PROJECT RESOURCE, or PROJECT RESOURCE TOTAL")
	check, run := cmd.PreRunE, cmd.RunE
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 3 {
			if cmd.Flags().Changed("total") {
				return cli.Usage("give the total either as an argument or with --total")
			}
			if err := cmd.Flags().Set("total", args[2]); err != nil {
				return err
			}
		}
		if check == nil {
			return nil
		}
		return check(cmd, args[:2])
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return run(cmd, args[:2]) }
	return cmd
}

func removeQuotaCommand(g *cli.Globals) *cobra.Command {
	return cli.Verb{
		Method:  pb.Claim_SetLimit_FullMethodName,
		Use:     "rm PROJECT RESOURCE",
		Short:   "Remove a project's total quota for a resource",
		Long:    `rm is "quota set --total none". Quotas of parent projects and resources still apply.`,
		Says:    "Removed the total quota for {resource} in {project}[ for {principal}]",
		Example: "  acquired quota rm physics storage",
		Flags:   map[string]string{"for=principal": "remove only this member's quota"},
		Request: &pb.SetLimitRequest{Total: "none"},
		Hint:    cli.HintVisible,
	}.Command(g)
}

// Package quota implements "acquired quota", which limits how much of a resource a project can hold.
package quota

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/command/resource"
	"acquired/fsm/bucket"
	"acquired/fsm/core/path"
	"acquired/fsm/core/unit"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/advice"
)

// Command returns the "quota" command and its verbs.
func Command(g *cli.Globals) *cobra.Command {
	list := ListCommand(g)
	list.Aliases = []string{"show"}
	return cli.Noun("quota", "Limit how much of a resource a project can hold", SetCommand(g), list, removeQuotaCommand(g))
}

var setQuota = cli.Verb{
	Method:   pb.Claim_SetLimit_FullMethodName,
	Use:      "set PROJECT RESOURCE",
	Short:    "Set a project's quotas for a resource",
	Everyday: true,
	Long: `set sets quotas for a project and a resource. Each is a quantity, "unlimited" or "none". A
quota covers subprojects and subresources too, and /project means all projects together. A missing
resource is created, unless the quota has a unit.

Lowering a quota below current use keeps existing claims, and refuses new ones. Jobs count only if
their queue says so: see the --count flags of queue change.`,
	Example: `  acquired quota set physics storage 10TiB
  acquired quota set /project/physics /resource/cores --total 64 --each-principal 16
  acquired quota set /project/physics /resource/cores --for /user/u2 --total 32`,
	Flags: map[string]string{
		"total":          "maximum that the project may hold at one time, such as 64 or, for a resource that counts a size, 10TiB",
		"each-project":   "default total for each subproject",
		"each-principal": "maximum for each member",
		"largest":        "maximum size of one claim",
		"for=principal":  "set --total for this member only",
	},
	Warning: warnOfUncountedJobs,
	Hint:    cli.HintVisible,

	ArgTypes: argtype.Args{argtype.Project, argtype.Resource},
	FlagTypes: argtype.Flags{
		"for": argtype.Person, "total": argtype.Quantity, "each-project": argtype.Quantity, "each-principal": argtype.Quantity, "largest": argtype.Quantity,
	},
}

var quotaFlags = []string{"total", "each-project", "each-principal", "largest"}

// SetCommand returns "quota set". It converts values such as 10TiB to plain numbers in the resource's unit before
// they are sent.
func SetCommand(g *cli.Globals) *cobra.Command {
	req := &pb.SetLimitRequest{}
	cmd, u := resource.WithUnits(g, setQuota, req, func(u *resource.Units, w io.Writer, _ proto.Message) { printNewLimit(u, w, req) })
	cli.Check(cmd, func(cmd *cobra.Command, args []string) error {
		for _, name := range quotaFlags {
			value := cmd.Flag(name).Value
			plain, err := u.ParseLimit(args[1], value.String())
			if err != nil {
				return err
			}
			if err := value.Set(plain); err != nil {
				return err
			}
		}
		return nil
	})
	return withTotalArgument(g, withCountingCheck(g, cmd))
}

func printNewLimit(u *resource.Units, w io.Writer, req *pb.SetLimitRequest) {
	resourceUnit, _ := u.Of(req.Resource) // without it, the numbers stay plain
	said := proto.CloneOf(req)
	for _, quota := range []*string{&said.Total, &said.EachProject, &said.EachPrincipal, &said.Largest} {
		if *quota != "" {
			*quota = resource.FormatLimit(resourceUnit, *quota)
		}
	}
	const sentence = "Set the quota for {resource} in {project}[ for {principal}][, total {total}]" +
		"[, each project {each_project}][, each principal {each_principal}][, largest claim {largest}]"
	fmt.Fprintln(w, cli.Expand(sentence, said.ProtoReflect()))
}

// withTotalArgument makes a command accept the value of --total as a third argument, and print quotaWarning.
func withTotalArgument(g *cli.Globals, cmd *cobra.Command) *cobra.Command {
	cmd.Use += " [TOTAL]"
	cmd.Args = cli.Arguments(2, 3, "PROJECT RESOURCE, or PROJECT RESOURCE TOTAL")
	check, run := cmd.PreRunE, cmd.RunE
	var small []string
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 3 {
			if cmd.Flags().Changed("total") {
				return cli.Usage("give the total either as an argument or with --total")
			}
			if err := cmd.Flags().Set("total", args[2]); err != nil {
				return err
			}
		}
		small = smallPlainQuotas(cmd) // before check removes the units
		return check(cmd, args[:2])
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		warning, err := quotaWarning(cmd.Context(), g, args[1], small)
		if err != nil {
			return err
		}
		if err := run(cmd, args[:2]); err != nil {
			return err
		}
		cli.Warn(cmd, warning)
		return nil
	}
	return cmd
}

// smallPlainQuotas returns the quotas that were typed without a unit and, as bytes, are below 1 MiB.
func smallPlainQuotas(cmd *cobra.Command) (small []string) {
	for _, name := range quotaFlags {
		typed := cmd.Flag(name).Value.String()
		if n, err := strconv.ParseUint(typed, 10, 64); err == nil && 0 < n && n < 1<<20 {
			small = append(small, typed)
		}
	}
	return small
}

// quotaWarning returns the warning to print after a quota is set, or "". It warns if the resource does not exist yet,
// which suggests a typo, or if the resource counts bytes and small has a number that probably lacks its unit.
func quotaWarning(ctx context.Context, g *cli.Globals, name string, small []string) (string, error) {
	resource, err := path.Parse(name)
	if err != nil {
		return "", nil // the write reports it
	}
	inBytes := bucket.Resource.Covers(resource)
	if !inBytes {
		c, err := g.Connect(ctx)
		if err != nil {
			return "", err
		}
		defer c.Close()
		res, err := c.Claim.Resources(ctx, &pb.ResourcesRequest{Under: string(resource), Limit: 1})
		if err != nil && !errors.Is(err, fault.NotFound) {
			return "", nil // the quota can be set without knowing
		}
		found := res.GetResources()
		if len(found) == 0 || found[0].Path != string(resource) {
			return fmt.Sprintf(`%s did not exist, and was created: if the name is mistyped, see "acquired resource list"`, resource), nil
		}
		inBytes = unit.Unit(found[0].Unit) == unit.Bytes
	}
	if inBytes && len(small) > 0 {
		return fmt.Sprintf("%s has no unit, so it means bytes: for more, write a size such as %[1]sGiB", small[0]), nil
	}
	return "", nil
}

func quotaClients(c *client.Client) advice.QuotaClients {
	return advice.QuotaClients{Claim: c.Claim, Job: c.Job, Usage: c.Usage}
}

// withCountingCheck makes a command refuse a quota for jobs that nothing counts against, unless it has --for-claims.
func withCountingCheck(g *cli.Globals, cmd *cobra.Command) *cobra.Command {
	forClaims := cmd.Flags().Bool("for-claims", false, "set the quota although nothing counts against it yet, because a service will place claims")
	cli.Check(cmd, func(cmd *cobra.Command, args []string) error {
		if *forClaims {
			return nil
		}
		c, err := g.Connect(cmd.Context())
		if err != nil {
			return err
		}
		defer c.Close()
		value := func(flag string) string { return cmd.Flag(flag).Value.String() }
		set := &pb.SetLimitRequest{
			Project: args[0], Resource: args[1],
			Total: value("total"), EachProject: value("each-project"), EachPrincipal: value("each-principal"), Largest: value("largest"),
		}
		return advice.CheckQuota(cmd.Context(), quotaClients(c), set)
	})
	return cmd
}

func warnOfUncountedJobs(ctx context.Context, c *client.Client, request, _ proto.Message) string {
	return advice.Quota(ctx, quotaClients(c), request.(*pb.SetLimitRequest))
}

func removeQuotaCommand(g *cli.Globals) *cobra.Command {
	return cli.Verb{
		Method:   pb.Claim_SetLimit_FullMethodName,
		Use:      "rm PROJECT RESOURCE",
		Short:    "Remove a project's total quota for a resource",
		Everyday: true,
		Long:     `rm is "quota set --total none". Quotas of parent projects and resources still apply.`,
		Says:     "Removed the total quota for {resource} in {project}[ for {principal}]",
		Example:  "  acquired quota rm physics storage",
		Flags:    map[string]string{"for=principal": "remove only this member's quota"},
		Request:  &pb.SetLimitRequest{Total: "none"},
		Hint:     cli.HintVisible,

		ArgTypes:  argtype.Args{argtype.Project, argtype.Resource},
		FlagTypes: argtype.Flags{"for": argtype.Person},
	}.Command(g)
}

// Package claim implements "acquired claim", which records what projects hold of resources.
package claim

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/command/ledger"
	"acquired/cmd/acquired/command/resource"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A claim records that a project holds an amount of some resources, such as 4 cores, and counts against the project's
// quotas. An item is one resource of a claim, with its amount. A pool is a resource with individual units, such as
// port numbers, and an item can name specific units of a pool.

// Command is "claim".
func Command(g *cli.Globals) *cobra.Command {
	noun := cli.Noun("claim", "Claim resources against quotas",
		placeCommand(g), changeCommand(g), keepCommand(g), releaseCommand(g), roomCommand(g))
	listClaims, _ := resource.WithUnits(g, list, &pb.ClaimsRequest{}, printClaims)
	listFitting, _ := resource.WithUnits(g, fitting, &pb.FittingRequest{}, printFitting)
	noun.AddCommand(listClaims, listFitting, verifyClaims.Command(g))
	return noun
}

const (
	// maxItems is the maximum number of resources in one claim.
	maxItems = 16
	// maxIDs is the maximum number of claim ids in one API call.
	maxIDs = 1000
)

func placeCommand(g *cli.Globals) *cobra.Command {
	req := &pb.PlaceClaimsRequest{}
	cmd, u := resource.WithUnits(g, place, req, printPlaced)
	pay := cmd.Flags().String("pay", "", `file of ledger steps, as for "ledger op", to apply atomically with the claims`)
	cli.Check(cmd, func(cmd *cobra.Command, _ []string) (err error) {
		if *pay != "" {
			req.Pay, err = ledger.ReadSteps(cmd.InOrStdin(), *pay)
		}
		return err
	})
	return withItems(cmd, u, &req.Items)
}

func changeCommand(g *cli.Globals) *cobra.Command {
	req := &pb.ChangeClaimRequest{}
	cmd, u := resource.WithUnits(g, change, req, printChanged)
	return withItems(cmd, u, &req.Items)
}

func roomCommand(g *cli.Globals) *cobra.Command {
	req := &pb.RoomRequest{}
	cmd, u := resource.WithUnits(g, room, req, printRoom)
	return withItems(cmd, u, &req.Items)
}

func keepCommand(g *cli.Globals) *cobra.Command {
	req := &pb.KeepClaimsRequest{}
	return withMore(keep.With(g, req), "ID", maxIDs, func(ids []string) error { req.Ids = ids; return nil })
}

func releaseCommand(g *cli.Globals) *cobra.Command {
	req := &pb.ReleaseClaimsRequest{}
	return withMore(release.With(g, req), "ID", maxIDs, func(ids []string) error { req.Ids = ids; return nil })
}

// withItems makes a command take resources after its other arguments.
func withItems(cmd *cobra.Command, u *resource.Units, items *[]*pb.ClaimItem) *cobra.Command {
	types := append(argtype.OfArgs(cmd), argtype.Repeated(argtype.Resource))
	argtype.Declare(cmd, types...)
	return withMore(cmd, "RESOURCE[=AMOUNT]", maxItems, func(args []string) (err error) {
		*items, err = u.ParseItems(args)
		return err
	})
}

// withMore extends a command to accept between 1 and most arguments after its own, and passes those arguments to
// fill.
func withMore(cmd *cobra.Command, name string, most int, fill func(args []string) error) *cobra.Command {
	verb, flags, _ := strings.Cut(cmd.Use, " --")
	verb += " " + name + "..."
	cmd.Use = verb
	if flags != "" {
		cmd.Use += " --" + flags
	}
	_, names, _ := strings.Cut(verb, " ")
	ownArgs, run := strings.Count(names, " "), cmd.RunE
	cmd.Args = cli.Arguments(ownArgs+1, ownArgs+most, names)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := fill(args[ownArgs:]); err != nil {
			return err
		}
		return run(cmd, args[:ownArgs])
	}
	return cmd
}

// hintLimits says what to look at when there is no room.
func hintLimits(err error) error {
	f, ok := errors.AsType[*fault.Fault](err)
	if ok && f.Kind == fault.Insufficient && f.Details["project"] != "" {
		return cli.WithHint(err, "acquired quota list %s", f.Details["project"])
	}
	return cli.HintVisible(err)
}

// Package claim has the verbs of acquired claim: what projects have of resources, and may have.
package claim

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/ledger"
	"acquired/fsm/bucket"
	"acquired/fsm/path"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Command is "claim".
func Command(g *cli.Globals) *cobra.Command {
	noun := cli.Noun("claim", "Set quotas, and claim resources against them",
		placeCommand(g), changeCommand(g), keepCommand(g), releaseCommand(g), roomCommand(g), putResourceCommand(g), limitCommand(g))
	noun.AddCommand(cli.Commands(g, verbs)...)
	return noun
}

const (
	// maxItems is how many resources a claim names.
	maxItems = 16
	// maxIDs is how many claims a call names.
	maxIDs = 1000
)

func placeCommand(g *cli.Globals) *cobra.Command {
	req := &pb.PlaceClaimsRequest{}
	cmd := place.With(g, req)
	pay := cmd.Flags().String("pay", "", `file of ledger steps, as for "ledger op", to apply atomically with the claims`)
	cli.Check(cmd, func(cmd *cobra.Command, _ []string) (err error) {
		if *pay != "" {
			req.Pay, err = ledger.ReadSteps(cmd.InOrStdin(), *pay)
		}
		return err
	})
	return withItems(cmd, &req.Items)
}

func changeCommand(g *cli.Globals) *cobra.Command {
	req := &pb.ChangeClaimRequest{}
	return withItems(change.With(g, req), &req.Items)
}

func roomCommand(g *cli.Globals) *cobra.Command {
	req := &pb.RoomRequest{}
	return withItems(room.With(g, req), &req.Items)
}

func keepCommand(g *cli.Globals) *cobra.Command {
	req := &pb.KeepClaimsRequest{}
	return withMore(keep.With(g, req), "ID", maxIDs, func(ids []string) error { req.Ids = ids; return nil })
}

func releaseCommand(g *cli.Globals) *cobra.Command {
	req := &pb.ReleaseClaimsRequest{}
	return withMore(release.With(g, req), "ID", maxIDs, func(ids []string) error { req.Ids = ids; return nil })
}

// limitCommand accepts sizes such as 1TiB for storage. Other resources need not count bytes.
func limitCommand(g *cli.Globals) *cobra.Command {
	cmd := limit.Command(g)
	cli.Check(cmd, func(cmd *cobra.Command, args []string) (err error) {
		if !bucket.Resource.Covers(path.Path(args[1])) {
			return nil
		}
		for _, name := range []string{"total", "each-project", "each-principal", "largest"} {
			value := cmd.Flag(name).Value
			if size, notSize := cli.ParseSize(name, value.String()); notSize == nil {
				err = errors.Join(err, value.Set(cli.Number(size)))
			}
		}
		return err
	})
	return cmd
}

func putResourceCommand(g *cli.Globals) *cobra.Command {
	req := &pb.PutResourceRequest{}
	cmd := putResource.With(g, req)
	parts := cmd.Flags().StringArray("part", nil, "a resource that each unit also consumes, such as /resource/cores=5; may be repeated")
	rest := new(time.Duration)
	cli.DurationVar(cmd.Flags(), rest, "rest", 0, "how long a released unit waits before it is reused")
	selfService := cmd.Flags().Bool("self-service", false, "let project admins place and release their own claims")
	cli.Check(cmd, func(cmd *cobra.Command, _ []string) (err error) {
		if *rest < 0 || *rest%time.Second != 0 {
			return cli.Usage("--rest %s is not a number of seconds", *rest)
		}
		if cmd.Flags().Changed("rest") {
			req.RestSeconds = new(uint64(*rest / time.Second))
		}
		if cmd.Flags().Changed("self-service") {
			req.SelfService = selfService
		}
		req.Parts, err = ParseItems(*parts)
		return err
	})
	return cmd
}

// withItems makes a command take resources after its other arguments.
func withItems(cmd *cobra.Command, items *[]*pb.ClaimItem) *cobra.Command {
	return withMore(cmd, "RESOURCE[=AMOUNT]", maxItems, func(args []string) (err error) {
		*items, err = ParseItems(args)
		return err
	})
}

// withMore makes a command take 1 to most more arguments, which are handed to fill.
func withMore(cmd *cobra.Command, name string, most int, fill func(args []string) error) *cobra.Command {
	verb, flags, _ := strings.Cut(cmd.Use, " --")
	verb += " " + name + "..."
	if cmd.Use = verb; flags != "" {
		cmd.Use += " --" + flags
	}
	_, names, _ := strings.Cut(verb, " ")
	own, run := strings.Count(names, " "), cmd.RunE
	cmd.Args = cli.Arguments(own+1, own+most, names)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := fill(args[own:]); err != nil {
			return err
		}
		return run(cmd, args[:own])
	}
	return cmd
}

func parseItem(s string) (*pb.ClaimItem, error) {
	if resource, units, ok := strings.Cut(s, ":"); ok {
		return &pb.ClaimItem{Resource: resource, Units: strings.Split(units, ",")}, nil
	}
	resource, text, ok := strings.Cut(s, "=")
	if !ok {
		return &pb.ClaimItem{Resource: s, Amount: 1}, nil
	}
	amount, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return nil, cli.Usage("%s: the amount is a whole number, not %q", resource, text)
	}
	return &pb.ClaimItem{Resource: resource, Amount: amount}, nil
}

// ParseItems reads "/resource/cores=4" or, for units of a pool, "/resource/port:5000-5003".
func ParseItems(args []string) (items []*pb.ClaimItem, err error) {
	for _, arg := range args {
		i, err := parseItem(arg)
		if err != nil {
			return nil, err
		}
		items = append(items, i)
	}
	return items, nil
}

// formatItems gives items as parseItem reads them.
func formatItems(items []*pb.ClaimItem) string {
	return strings.Join(cli.Described(items, func(i *pb.ClaimItem) string {
		if len(i.Units) > 0 {
			return i.Resource + ":" + strings.Join(i.Units, ",")
		}
		return i.Resource + "=" + cli.Number(i.Amount)
	}), " ")
}

// hintLimits says what to look at when there is no room.
func hintLimits(err error) error {
	f, ok := errors.AsType[*fault.Fault](err)
	if ok && f.Kind == fault.Insufficient && f.Details["project"] != "" {
		return cli.WithHint(err, "acquired claim limits %s", f.Details["project"])
	}
	return cli.HintVisible(err)
}

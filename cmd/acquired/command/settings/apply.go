// Package settings has "acquired apply" and "acquired export", which read and write settings files.
package settings

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/configfile"
)

type applyFlags struct{ check, dryRun, prune bool }

// ApplyCommand returns "apply".
func ApplyCommand(g *cli.Globals) *cobra.Command {
	var flags applyFlags
	cmd := &cobra.Command{
		Use:   "apply FILE",
		Short: "Make projects, accounts, prices and grants match a settings file",
		Long: `apply compares a settings file with the cluster, removes the differences, and lists them. What the file
states is managed, and what it omits is left alone. It never removes a node, and never moves money.

  nodes:
    /account/lab:
      account: {asset: USD, overdraft: 0}
    /project/lab:
      project: {title: Lab, manager: /user/ann}
      members: [/user/bo]
      payers: [{resources: [/resource], accounts: [/account/lab], most: 500}]
      quotas: {/resource/cores: {total: 64}}

"acquired export" writes such a file. FILE is YAML or JSON, and "-" is standard input.

About 100 changes are applied all or nothing. If a larger run fails or is interrupted, run it again.`,
		Example: "  acquired apply lab.yaml --check\n  acquired apply lab.yaml --prune",
		Args:    cli.Arguments(1, 1, "FILE"),
		RunE:    func(cmd *cobra.Command, args []string) error { return runApply(g, cmd, args[0], flags) },
	}
	cmd.Flags().BoolVar(&flags.check, "check", false, "only list the differences, and exit with status 1 if there are any")
	cmd.Flags().BoolVar(&flags.dryRun, "dry-run", false, "only list the differences, and try the first transaction with your permissions")
	cmd.Flags().BoolVar(&flags.prune, "prune", false, "also remove what the file's lists lack, such as members, payers and grants")
	return cmd
}

func runApply(g *cli.Globals, cmd *cobra.Command, name string, flags applyFlags) error {
	if flags.check && flags.dryRun {
		return cli.Usage("--check cannot be combined with --dry-run")
	}
	if cmd.Flags().Changed("unchanged-since") {
		return cli.Usage("apply cannot be combined with --unchanged-since, because it sends a precondition of its own")
	}
	content, err := cli.ReadText(cmd.InOrStdin(), name, configfile.MaxSize)
	if err != nil {
		return err
	}
	req := &pb.PlanConfigRequest{File: string(content), Prune: flags.prune, Name: filepath.Base(name)}
	if name == "-" {
		req.Name = "standard input"
	}
	c, err := g.Connect(cmd.Context())
	if err != nil {
		return err
	}
	defer c.Close()
	var done *outcome
	if flags.check || flags.dryRun {
		done, err = preview(cmd.Context(), c, req, flags)
	} else {
		done, err = apply(cmd.Context(), c, req)
	}
	if done == nil {
		return explain(err)
	}
	for _, warning := range done.Warnings {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: %s\n", cli.OneLine(warning))
	}
	if showErr := g.Output.Show(cmd.OutOrStdout(), done); showErr != nil {
		return showErr
	}
	return explain(err)
}

// explain gives a mistake in the file its own exit status, so that a script can tell it from a difference.
func explain(err error) error {
	refusal, ok := errors.AsType[*fault.Fault](err)
	if ok && refusal.Kind == fault.Invalid && refusal.Details["step"] == "" {
		return cli.WithStatus(cli.StatusUsage, err)
	}
	return err
}

func preview(ctx context.Context, c *client.Client, req *pb.PlanConfigRequest, flags applyFlags) (*outcome, error) {
	plan, err := c.Config.Plan(ctx, req)
	if err != nil {
		return nil, err
	}
	found := &outcome{Differences: describe(plan.Differences), Count: int(plan.DifferenceCount), Warnings: append([]string{}, plan.Warnings...)}
	switch {
	case found.Count == 0:
		return found, nil
	case flags.check:
		return found, fault.Conflict.New("the cluster differs from %s", req.Name).With("reason", "differs")
	}
	if tried := len(plan.Transactions[0].Differences); tried < found.Count {
		found.Warnings = append(found.Warnings, fmt.Sprintf("the changes need several transactions, and only the first is tried: %d of %d changes", tried, found.Count))
	}
	return found, c.TryPlan(ctx, req, plan)
}

func apply(ctx context.Context, c *client.Client, req *pb.PlanConfigRequest) (*outcome, error) {
	applied, err := c.Apply(ctx, req)
	if err != nil && len(applied.Changes) == 0 {
		return nil, err
	}
	done := &outcome{Differences: describe(applied.Changes), Count: len(applied.Changes), Applied: true, Warnings: append([]string{}, applied.Warnings...)}
	return done, cli.WithHint(err, "the listed changes are made: correct the cause, and apply the file again for the rest")
}

// outcome is the result of "apply".
type outcome struct {
	Differences []difference `json:"differences" csv:"rows"`
	// Count can exceed the number of Differences in a preview.
	Count    int      `json:"count" csv:"-"`
	Applied  bool     `json:"applied" csv:"-"`
	Warnings []string `json:"warnings" csv:"-"`
}

type difference struct {
	Action string `json:"action"`
	Path   string `json:"path"`
	Key    string `json:"key"`
	Before string `json:"before"`
	After  string `json:"after"`
	Line   uint32 `json:"line"`
}

func describe(all []*pb.ConfigDifference) []difference {
	return cli.Described(all, func(d *pb.ConfigDifference) difference {
		return difference{Action: d.Action, Path: d.Path, Key: d.Key, Before: d.Before, After: d.After, Line: d.Line}
	})
}

// String returns a line such as "~ /account/lab account.overdraft: 0 -> 100".
func (d difference) String() string {
	sign, values := "~", d.Before+" -> "+d.After
	switch d.Action {
	case "add":
		sign, values = "+", d.After
	case "remove":
		sign, values = "-", d.Before
	}
	line := strings.TrimSpace(sign + " " + d.Path + " " + d.Key)
	if values != "" {
		line += ": " + values
	}
	return line
}

func (o *outcome) Table(w io.Writer) {
	for _, d := range o.Differences {
		cli.Row(w, d.String())
	}
	noun := "difference"
	if o.Applied {
		noun = "change"
	}
	if o.Count != 1 {
		noun += "s"
	}
	switch {
	case o.Count == 0:
		cli.Row(w, "No differences")
	case o.Applied:
		cli.Row(w, fmt.Sprintf("Applied %d %s", o.Count, noun))
	case len(o.Differences) < o.Count:
		cli.Row(w, fmt.Sprintf("%d %s, of which the first %d are listed", o.Count, noun, len(o.Differences)))
	default:
		cli.Row(w, fmt.Sprintf("%d %s", o.Count, noun))
	}
}

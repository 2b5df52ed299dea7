package slurm

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/proto/fault"
)

func listJobsCommand(g *cli.Globals) *cobra.Command {
	cmd := listJobs.Command(g)
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return hintSlurmState(run(cmd, args), cmd.Flag("state").Value.String())
	}
	return cmd
}

// hintSlurmState adds a hint to the refusal of one of Slurm's own job states.
func hintSlurmState(err error, state string) error {
	if !errors.Is(err, fault.Invalid) {
		return err
	}
	switch state = strings.ToUpper(state); state {
	case "PENDING":
		return cli.WithHint(err, "use --state waiting")
	case "FAILED", "CANCELLED", "COMPLETED", "TIMEOUT", "OUT_OF_MEMORY", "NODE_FAIL", "PREEMPTED":
		return cli.WithHint(err, "--state finished includes those. Only Slurm knows how a job ended: sacct -X --state %s -S now-7days -E now", state)
	}
	return err
}

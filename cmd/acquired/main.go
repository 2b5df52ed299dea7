// Command acquired runs the nodes of a cluster, and is the command line for it.
//
// It ends with status 0 for success, 1 for a refusal, 2 for wrong usage or an unreadable local
// file, and 3 if there was no answer or if it is not known whether a write was applied.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/access"
	"acquired/cmd/acquired/allocation"
	"acquired/cmd/acquired/bench"
	"acquired/cmd/acquired/books"
	"acquired/cmd/acquired/bucket"
	"acquired/cmd/acquired/claim"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cluster"
	"acquired/cmd/acquired/drive"
	"acquired/cmd/acquired/internal/user"
	"acquired/cmd/acquired/internal/userlimit"
	"acquired/cmd/acquired/job"
	"acquired/cmd/acquired/job/supervisor"
	"acquired/cmd/acquired/ledger"
	"acquired/cmd/acquired/notify"
	"acquired/cmd/acquired/project"
	"acquired/cmd/acquired/request"
	"acquired/cmd/acquired/slurm"
	"acquired/cmd/acquired/usage"
	"acquired/server/password"
)

func main() {
	password.Serve()
	supervisor.Serve()
	abortOnCrash()
	// The first signal ends what the command waits for; the next one finds the
	// default behaviour again and ends the process.
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	context.AfterFunc(ctx, stop)
	os.Exit(cli.Run(ctx, nouns, os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

// nouns are the commands of the first level.
func nouns(g *cli.Globals) []*cobra.Command {
	return []*cobra.Command{
		access.ACLCommand(g),
		cluster.AgentCommand(),
		allocation.Command(g),
		withVerbs(ledger.AuditCommand(g), job.AuditCommands(g)),
		bench.Command(g),
		project.BudgetCommand(g),
		claim.Command(g),
		cluster.Command(g),
		cli.ContextCommand(g),
		drive.Command(g, bucket.Commands(g)...),
		access.IdentityCommand(g),
		job.Command(g),
		ledger.Command(g, books.ExportCommand(g), books.ImportCommand(g), books.ImportLogCommand(g)),
		notify.Command(g),
		usage.PriceCommand(g),
		project.Command(g),
		claim.QuotaCommand(g),
		request.Command(g),
		claim.ResourceCommand(g),
		slurm.Command(g),
		usage.Command(g),
		user.Command(g),
		userlimit.Command(g),
		cli.VersionCommand(g),
		job.WorkerCommand(g),
	}
}

func withVerbs(cmd *cobra.Command, verbs []*cobra.Command) *cobra.Command {
	cmd.AddCommand(verbs...)
	return cmd
}

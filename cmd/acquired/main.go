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

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/worker/supervisor"
	"acquired/server/auth/password"
)

func main() {
	password.Serve()
	supervisor.Serve()
	abortOnCrash()
	// The first signal cancels the command's context. Calling stop then restores the default signal handling, so a
	// second signal ends the process.
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	context.AfterFunc(ctx, stop)
	args := os.Args[1:]
	needed := func(g *cli.Globals) []*cobra.Command { return nounsFor(g, args) }
	os.Exit(cli.Run(ctx, needed, args, os.Stdin, os.Stdout, os.Stderr))
}

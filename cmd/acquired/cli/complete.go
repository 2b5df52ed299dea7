package cli

import (
	"context"
	"path"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"acquired/client"
	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
)

// completeTimeout limits how long shell completion waits for the cluster.
const completeTimeout = 2 * time.Second

// completeNames adds shell completion of the cluster's paths and assets to cmd and all its subcommands.
func (g *Globals) completeNames(cmd *cobra.Command) {
	fallback := cmd.ValidArgsFunction
	if types := argtype.OfArgs(cmd); len(types) > 0 {
		cmd.ValidArgsFunction = func(cmd *cobra.Command, given []string, prefix string) ([]string, cobra.ShellCompDirective) {
			t := types.At(len(given))
			isOmitted := t == argtype.Queue && omitsQueue(cmd)
			if complete := g.completerOf(t); complete != nil && !isOmitted {
				return complete(cmd, given, prefix)
			}
			if fallback != nil {
				return fallback(cmd, given, prefix)
			}
			return nil, cobra.ShellCompDirectiveDefault
		}
	}
	cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) {
		if complete := g.completerOf(argtype.OfFlag(flag)); complete != nil {
			_ = cmd.RegisterFlagCompletionFunc(flag.Name, complete) // an existing completion function is kept
		}
	})
	for _, child := range cmd.Commands() {
		g.completeNames(child)
	}
}

// completerOf returns the function that completes a type, or nil.
func (g *Globals) completerOf(t argtype.Type) cobra.CompletionFunc {
	kind, isName := nameKinds[t]
	switch {
	case t == argtype.Asset:
		return g.completeAsset
	case t == argtype.Path, t == argtype.Principal, isName && kind.syntax != afterKey:
		return g.completePath
	}
	return nil
}

// completePath offers the nodes whose paths start with the prefix, from the directory typed so far.
func (g *Globals) completePath(cmd *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
	var names []string
	g.queryForCompletion(cmd, func(ctx context.Context, c *client.Client) error {
		response, err := c.Acl.List(ctx, &pb.ListRequest{Path: path.Dir("/" + strings.TrimPrefix(prefix, "/"))})
		for _, node := range response.GetNodes() {
			name := node.Path
			if node.Kind == "directory" {
				name += "/"
			}
			if strings.HasPrefix(name, prefix) {
				names = append(names, name)
			}
		}
		return err
	})
	if len(names) == 1 && strings.HasSuffix(names[0], "/") {
		return names, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}

func (g *Globals) completeAsset(cmd *cobra.Command, _ []string, _ string) (codes []string, _ cobra.ShellCompDirective) {
	g.queryForCompletion(cmd, func(ctx context.Context, c *client.Client) error {
		response, err := c.Ledger.TrialBalance(ctx, &pb.TrialBalanceRequest{})
		for _, totals := range response.GetAssets() {
			codes = append(codes, totals.Asset)
		}
		return err
	})
	return codes, cobra.ShellCompDirectiveNoFileComp
}

// queryForCompletion connects and runs query, allowing stale reads. Errors go only to the completion debug log.
func (g *Globals) queryForCompletion(cmd *cobra.Command, query func(ctx context.Context, c *client.Client) error) {
	ctx, cancel := context.WithTimeout(cmd.Context(), completeTimeout)
	defer cancel()
	c, err := g.Connect(ctx)
	if err == nil {
		defer c.Close()
		err = query(client.WithRead(ctx, client.Any), c)
	}
	if err != nil {
		cobra.CompDebugln(err.Error(), false)
	}
}

package cli

import (
	"context"
	"path"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"acquired/client"
	"acquired/cmd/acquired/internal/argtype"
	pb "acquired/proto/acquired/v1"
)

// completeTimeout is how long a person waits for names after pressing the key.
const completeTimeout = 2 * time.Second

// completeNames makes all commands at and below cmd offer the paths and assets of the
// cluster where they take one.
func (g *Globals) completeNames(cmd *cobra.Command) {
	other := cmd.ValidArgsFunction
	if types := argtype.ArgsToComplete(cmd); len(types) > 0 {
		cmd.ValidArgsFunction = func(cmd *cobra.Command, given []string, begun string) ([]string, cobra.ShellCompDirective) {
			t := types.At(len(given))
			isOmitted := t == argtype.Queue && omitsQueue(cmd)
			if complete := g.completerOf(t); complete != nil && !isOmitted {
				return complete(cmd, given, begun)
			}
			if other != nil {
				return other(cmd, given, begun)
			}
			return nil, cobra.ShellCompDirectiveDefault
		}
	}
	cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) {
		if complete := g.completerOf(argtype.FlagToComplete(cmd, flag)); complete != nil {
			_ = cmd.RegisterFlagCompletionFunc(flag.Name, complete) // a flag keeps a function that it has
		}
	})
	for _, below := range cmd.Commands() {
		g.completeNames(below)
	}
}

// completerOf returns the function that completes a type, or nil.
func (g *Globals) completerOf(t argtype.Type) cobra.CompletionFunc {
	kind, isName := nameKinds[t]
	switch {
	case t == argtype.Asset:
		return g.completeAsset
	case t == argtype.Path, t == argtype.Principal, t == argtype.UnresolvedPrincipal, isName && kind.syntax != afterKey:
		return g.completePath
	}
	return nil
}

// completePath offers the nodes of the directory that was typed.
func (g *Globals) completePath(cmd *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
	var names []string
	g.lookUp(cmd, func(ctx context.Context, c *client.Client) error {
		answer, err := c.Acl.List(ctx, &pb.ListRequest{Path: path.Dir("/" + strings.TrimPrefix(begun, "/"))})
		for _, node := range answer.GetNodes() {
			name := node.Path
			if node.Kind == "directory" {
				name += "/"
			}
			if strings.HasPrefix(name, begun) {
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
	g.lookUp(cmd, func(ctx context.Context, c *client.Client) error {
		answer, err := c.Ledger.TrialBalance(ctx, &pb.TrialBalanceRequest{})
		for _, totals := range answer.GetAssets() {
			codes = append(codes, totals.Asset)
		}
		return err
	})
	return codes, cobra.ShellCompDirectiveNoFileComp
}

// lookUp asks the cluster. Without an answer there is nothing to offer.
func (g *Globals) lookUp(cmd *cobra.Command, ask func(ctx context.Context, c *client.Client) error) {
	ctx, cancel := context.WithTimeout(cmd.Context(), completeTimeout)
	defer cancel()
	c, err := g.Connect(ctx)
	if err == nil {
		defer c.Close()
		err = ask(client.WithRead(ctx, client.Any), c)
	}
	if err != nil {
		cobra.CompDebugln(err.Error(), false)
	}
}

package cli

import (
	"context"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

// completeTimeout is how long a person waits for names after pressing the key.
const completeTimeout = 2 * time.Second

// What stands for the path of a node, and for an asset, in usage lines and as flags.
var (
	pathWords  = []string{"PATH", "PRINCIPAL", "ACCOUNT", "FROM", "TO", "OF", "ROLE", "RECIPIENT", "RECEIVABLE", "REVENUE", "PREFIX"}
	pathFlags  = []string{"as", "principal", "role", "from", "to", "account", "under", "total", "path", "principals-under", "paths-under", "owner", "refund-to"}
	assetWords = []string{"CODE", "ASSET"}
	assetFlags = []string{"asset"}
)

// completeNames makes all commands at and below cmd offer the paths and assets of the
// cluster where they take one.
func (g *Globals) completeNames(cmd *cobra.Command) {
	words := arguments(cmd.Use)
	other := cmd.ValidArgsFunction
	if len(words) > 0 {
		cmd.ValidArgsFunction = func(cmd *cobra.Command, given []string, begun string) ([]string, cobra.ShellCompDirective) {
			word := ""
			if len(given) < len(words) {
				word = words[len(given)]
			}
			switch {
			case slices.Contains(pathWords, word):
				return g.completePath(cmd, given, begun)
			case slices.Contains(assetWords, word):
				return g.completeAsset(cmd, given, begun)
			case other != nil:
				return other(cmd, given, begun)
			}
			return nil, cobra.ShellCompDirectiveDefault
		}
	}
	complete := func(f *pflag.Flag) {
		if _, known := cmd.GetFlagCompletionFunc(f.Name); known || f.Value.Type() == "bool" {
			return
		}
		switch {
		case slices.Contains(pathFlags, f.Name):
			_ = cmd.RegisterFlagCompletionFunc(f.Name, g.completePath)
		case slices.Contains(assetFlags, f.Name):
			_ = cmd.RegisterFlagCompletionFunc(f.Name, g.completeAsset)
		}
	}
	cmd.LocalFlags().VisitAll(complete)
	for _, below := range cmd.Commands() {
		g.completeNames(below)
	}
}

var argumentName = regexp.MustCompile(`[A-Z]+`)

// arguments gives the names of the arguments in a usage line: ROLE for ROLE[,ROLE...].
func arguments(use string) (words []string) {
	for _, word := range strings.Fields(use)[1:] {
		if strings.HasPrefix(word, "--") {
			break
		}
		words = append(words, argumentName.FindString(word))
	}
	return words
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

package settings

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/configfile"
)

// ExportCommand returns "export".
func ExportCommand(g *cli.Globals) *cobra.Command {
	var wantsSchema bool
	cmd := &cobra.Command{
		Use:   "export [PATH...]",
		Short: "Write projects, accounts, prices and grants as a settings file",
		Long: `export prints a settings file with the nodes at and below the paths, by default all that you can see.
It fails if you may see a node, but not read all of its settings.

The file has no balances, allocations, usage, credentials, clauses or annotations, so it is not a backup.`,
		Example: "  acquired export /project/lab /account/lab > lab.yaml\n  acquired export --schema > settings.schema.json",
		Args:    cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, paths []string) error {
			if wantsSchema {
				return writeSchema(cmd.OutOrStdout(), paths)
			}
			if g.Output == cli.FormatJSON || g.Output == cli.FormatCSV {
				return cli.Usage("export writes only YAML")
			}
			c, err := g.Connect(cmd.Context())
			if err != nil {
				return err
			}
			defer c.Close()
			return writeSettings(cmd.Context(), c, cmd.OutOrStdout(), paths)
		},
	}
	cmd.Flags().BoolVar(&wantsSchema, "schema", false, "print the file's JSON Schema instead, for editors")
	argtype.Declare(cmd, argtype.Repeated(argtype.Node))
	return cli.Declare(cli.Reads, cmd)
}

func writeSettings(ctx context.Context, c *client.Client, w io.Writer, paths []string) error {
	exported, err := c.Config.Export(ctx, &pb.ExportConfigRequest{Under: paths})
	if err != nil {
		return err
	}
	_, err = io.WriteString(w, exported.File)
	return err
}

func writeSchema(w io.Writer, paths []string) error {
	if len(paths) > 0 {
		return cli.Usage("--schema takes no paths")
	}
	schema, err := configfile.Schema()
	if err != nil {
		return err
	}
	_, err = w.Write(schema)
	return err
}

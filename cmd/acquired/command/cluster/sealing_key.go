package cluster

import (
	"io"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/server/auth/seal"
)

// sealingKeys is the output of `cluster new-sealing-key`. A sealing key encrypts the cluster's root key.
type sealingKeys struct {
	File string `json:"file"`
	// Keys are the ids of the keys in the file. The first key encrypts, and any of them can decrypt.
	Keys []string `json:"keys"`
}

func (s sealingKeys) Table(w io.Writer) {
	cli.Row(w, "Added a new primary key to "+s.File)
	for _, id := range s.Keys {
		cli.Row(w, "key", id)
	}
}

func newSealingKeyCommand(g *cli.Globals) *cobra.Command {
	return &cobra.Command{
		Use:   "new-sealing-key FILE",
		Short: "Add a new primary key to a sealing.key file (offline)",
		Long: `new-sealing-key inserts a new key as the first line of FILE. The remaining keys still decrypt older
secrets. Copy the file to all nodes and restart them, one at a time. Then run
acquired cluster replace-root-key.`,
		Example: "  acquired cluster new-sealing-key demo/node1/sealing.key",
		Args:    cli.Arguments(1, 1, "FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			content, err := cli.ReadSecret(args[0])
			if err != nil {
				return err
			}
			kek, err := seal.ParseKEK(content)
			if err != nil {
				return cli.Usage("%s: %w", args[0], err)
			}
			kek = kek.Renew()
			if err := cli.ReplaceFile(args[0], kek.Encode()); err != nil {
				return err
			}
			return g.Output.Show(cmd.OutOrStdout(), sealingKeys{args[0], kek.IDs()})
		},
	}
}

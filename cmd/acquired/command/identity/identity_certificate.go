package identity

import (
	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/help"
	"acquired/cmd/acquired/command/cluster"
	"acquired/proto/fault"
)

func identityCertificateCommand(g *cli.Globals) *cobra.Command {
	var clusterDir, contextPath string
	var operator, ifNotExists bool
	cmd := &cobra.Command{
		Use:         "certificate PRINCIPAL",
		Short:       "Create a client certificate, signed with the cluster's CA key",
		Annotations: help.Everyday(),
		Long: `certificate creates a key and a one-year certificate for PRINCIPAL, and writes them to a context
file. It works offline, and requires the directory from cluster init, including ca.key.

The certificate has the permissions of its principal. To revoke it, run identity revoke. Wait a
minute after that before you create a new one, because certificates are backdated by a minute.
Renaming or removing the principal also ends the certificate.`,
		Example: "  acquired identity certificate /workload/scheduler --files DIR --context-file scheduler.context",
		Args:    cli.Arguments(1, 1, "PRINCIPAL"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if clusterDir == "" || contextPath == "" {
				return cli.Usage("--files and --context-file are required")
			}
			writeOrMatch := cluster.WriteCertificate
			if cli.FileExists(contextPath) {
				if !ifNotExists {
					return fault.Exists.New("%s already exists", contextPath)
				}
				writeOrMatch = cluster.MatchCertificate
			}
			principal, err := cli.ParsePath(args[0])
			if err != nil {
				return cli.WithHint(err, "this command works offline, so give the full path, such as /user/NAME or /workload/NAME")
			}
			issued, err := writeOrMatch(clusterDir, principal, operator, contextPath)
			if err != nil {
				return err
			}
			return g.Output.Show(cmd.OutOrStdout(), issued)
		},
	}
	argtype.Declare(cmd, argtype.Path)
	cmd.Flags().StringVar(&clusterDir, "files", "", "the directory that cluster init created")
	cmd.Flags().StringVar(&contextPath, "context-file", "", "write the context to this new file")
	cmd.Flags().BoolVar(&operator, "operator", false, "create an operator, who has every permission; PRINCIPAL must be /user/NAME")
	cmd.Flags().BoolVar(&ifNotExists, "if-not-exists", false, "succeed without a change if the file already has such a certificate")
	return cmd
}

package access

import (
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cluster"
	"acquired/cmd/acquired/internal/help"
	"acquired/proto/fault"
	"acquired/server/pki"
)

// issuedCertificate is a new certificate, in a context.
type issuedCertificate struct {
	Principal string `json:"principal"`
	Expires   string `json:"expires"`
	// ContextFile holds the certificate and its key.
	ContextFile string `json:"context_file"`
}

func (c issuedCertificate) Table(w io.Writer) {
	cli.Row(w, "Wrote a certificate for "+c.Principal+" to "+c.ContextFile+", valid until "+c.Expires)
}

func identityCertificateCommand(g *cli.Globals) *cobra.Command {
	var files, contextPath string
	var operator bool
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
			if files == "" || contextPath == "" {
				return cli.Usage("--files and --context-file are needed")
			}
			if cli.FileExists(contextPath) {
				return fault.Exists.New("%s exists", contextPath)
			}
			principal, err := cli.ParsePath(args[0])
			if err != nil {
				return err
			}
			issued, err := writeCertificate(files, principal, operator, contextPath)
			if err != nil {
				return err
			}
			return g.Output.Show(cmd.OutOrStdout(), issued)
		},
	}
	cmd.Flags().StringVar(&files, "files", "", "the directory that cluster init created")
	cmd.Flags().StringVar(&contextPath, "context-file", "", "write the context to this new file")
	cmd.Flags().BoolVar(&operator, "operator", false, "create an operator, who has every permission; PRINCIPAL must be /user/NAME")
	return cmd
}

func writeCertificate(files, principal string, operator bool, contextPath string) (issued issuedCertificate, err error) {
	folder, err := cluster.ReadClusterFolder(files)
	if err != nil {
		return issued, err
	}
	first, err := cli.ReadContextFile(filepath.Join(files, cluster.OperatorContextFile))
	if err != nil {
		return issued, err
	}
	issue := folder.Authority.IssuePrincipal
	if operator {
		issue = func(principal string, now time.Time) (pki.Pair, error) {
			return folder.Authority.IssueOperator(strings.TrimPrefix(principal, "/user/"), now)
		}
	}
	pair, err := issue(principal, time.Now())
	if err != nil {
		return issued, &cli.UsageError{Err: err}
	}
	c := cli.ContextFile{
		Cluster: first.Cluster, Addresses: cli.CurrentAddresses(first), CA: first.CA,
		Certificate: string(pair.CertificatePEM), Key: string(pair.KeyPEM),
	}
	content, err := c.Encode()
	if err != nil {
		return issued, err
	}
	issued = issuedCertificate{Principal: principal, ContextFile: contextPath}
	if _, issued.Expires, err = cli.DescribeCertificate(c.Certificate); err != nil {
		return issued, err
	}
	return issued, cli.WriteSecret(contextPath, content)
}

package access

import (
	"crypto/tls"
	"crypto/x509"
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
	// Changed is false if --if-not-exists found the file of an earlier run.
	Changed bool `json:"changed" csv:"-"`
}

func (c issuedCertificate) Table(w io.Writer) {
	if !c.Changed {
		cli.Row(w, c.ContextFile+" already has a certificate for "+c.Principal+", issued to last until "+c.Expires+"; nothing changed")
		return
	}
	cli.Row(w, "Wrote a certificate for "+c.Principal+" to "+c.ContextFile+", valid until "+c.Expires)
}

func identityCertificateCommand(g *cli.Globals) *cobra.Command {
	var files, contextPath string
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
			if files == "" || contextPath == "" {
				return cli.Usage("--files and --context-file are needed")
			}
			ensure := writeCertificate
			if cli.FileExists(contextPath) {
				if !ifNotExists {
					return fault.Exists.New("%s exists", contextPath)
				}
				ensure = matchCertificate
			}
			principal, err := cli.ParsePath(args[0])
			if err != nil {
				return err
			}
			issued, err := ensure(files, principal, operator, contextPath)
			if err != nil {
				return err
			}
			return g.Output.Show(cmd.OutOrStdout(), issued)
		},
	}
	cmd.Flags().StringVar(&files, "files", "", "the directory that cluster init created")
	cmd.Flags().StringVar(&contextPath, "context-file", "", "write the context to this new file")
	cmd.Flags().BoolVar(&operator, "operator", false, "create an operator, who has every permission; PRINCIPAL must be /user/NAME")
	cmd.Flags().BoolVar(&ifNotExists, "if-not-exists", false, "succeed without a change if the file already has such a certificate")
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
	issued = issuedCertificate{Principal: principal, ContextFile: contextPath, Changed: true}
	if _, issued.Expires, err = cli.DescribeCertificate(c.Certificate); err != nil {
		return issued, err
	}
	return issued, cli.WriteSecret(contextPath, content)
}

// matchCertificate checks that writeCertificate has written the context with the same arguments. It accepts
// an expired certificate, because services renew theirs without changing the file. It needs no ca.key.
func matchCertificate(files, principal string, operator bool, contextPath string) (issuedCertificate, error) {
	first, err := cli.ReadContextFile(filepath.Join(files, cluster.OperatorContextFile))
	if err != nil {
		return issuedCertificate{}, err
	}
	existing, err := cli.ReadContextFile(contextPath)
	if err != nil {
		return issuedCertificate{}, err
	}
	pair, err := tls.X509KeyPair([]byte(existing.Certificate), []byte(existing.Key))
	if err != nil {
		return issuedCertificate{}, fault.Exists.New("%s exists, but has no certificate with its key", contextPath)
	}
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM([]byte(first.CA))
	options := x509.VerifyOptions{Roots: authorities, CurrentTime: pki.IssuedAt(pair.Leaf), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	if _, err := pair.Leaf.Verify(options); err != nil {
		return issuedCertificate{}, fault.Exists.New("%s exists, but its certificate is not from the CA in %s", contextPath, files)
	}
	holder, err := pki.IdentityOf(pair.Leaf)
	if err != nil {
		return issuedCertificate{}, err
	}
	wanted := pki.Identity{Cluster: first.Cluster, Role: pki.RolePrincipal, Name: principal}
	if operator {
		wanted.Role, wanted.Name = pki.RoleOperator, strings.TrimPrefix(principal, "/user/")
	}
	if holder != wanted {
		return issuedCertificate{}, fault.Exists.New("%s exists, but its certificate is for the %s %s, not for the %s %s",
			contextPath, holder.Role, holder.Name, wanted.Role, wanted.Name)
	}
	return issuedCertificate{Principal: principal, Expires: cli.FormatUnix(pair.Leaf.NotAfter.Unix()), ContextFile: contextPath}, nil
}

package cluster

import (
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/server/transport/pki"
)

// changedAuthority is the output of `cluster authority replace` and `cluster authority forget`.
type changedAuthority struct {
	Expires string `json:"expires"`
	// Files are the paths of the files that were replaced.
	Files []string `json:"files"`
	// next is a sentence that tells the operator what to do next.
	next string
}

func (c changedAuthority) Table(w io.Writer) {
	cli.Row(w, "authority expires", c.Expires)
	for _, file := range c.Files {
		cli.Row(w, "replaced", file)
	}
	fmt.Fprintf(w, "\nAgents on this machine reload the file within 10 seconds. For an agent on another\nmachine, copy ca.crt there. %s\n", c.next)
}

func authorityCommand(g *cli.Globals) *cobra.Command {
	return cli.Noun("authority", "Rotate the cluster's certificate authority (CA)",
		changeAuthorityCommand(g, &cobra.Command{
			Use:   "replace",
			Short: "Create a new CA, trusted alongside the previous one",
			Long: `replace creates a new CA in DIR, the directory from cluster init. The nodes trust both CAs. Next, give
every user a context that trusts both, which acquired context share writes. Then run cluster renew to
sign the nodes' certificates with the new CA.`,
			Example: "  acquired cluster authority replace --files DIR",
		}, "Then give everybody the new context, and\nrun acquired cluster renew.", func(a *pki.Authority) (*pki.Authority, error) {
			return a.Successor(time.Now())
		}),
		cli.AskFirst(changeAuthorityCommand(g, &cobra.Command{
			Use:   "forget",
			Short: "Stop trusting the previous CA",
			Long: `forget stops trusting the CA that was replaced, so the certificates that it signed are refused. Renew
the certificates of the nodes and the operator first.`,
			Example: "  acquired cluster authority forget --files DIR",
		}, "Only the new authority counts then.", func(a *pki.Authority) (*pki.Authority, error) {
			return a.Alone(), nil
		}), nil),
	)
}

// changeAuthorityCommand completes cmd so that it applies change to the CA in the cluster directory, and rewrites every
// file that contains the CA.
func changeAuthorityCommand(g *cli.Globals, cmd *cobra.Command, next string, change func(*pki.Authority) (*pki.Authority, error)) *cobra.Command {
	files := cmd.Flags().String("files", "", "the directory that cluster init created")
	cmd.Args = cli.Arguments(0, 0, "no arguments")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *files == "" {
			return cli.Usage("--files is required")
		}
		folder, err := ReadClusterFolder(*files)
		if err != nil {
			return err
		}
		authority, err := change(folder.Authority)
		if err != nil {
			return err
		}
		replaced, err := folder.filesTrusting(*files, authority)
		if err != nil {
			return err
		}
		result := changedAuthority{Expires: authority.Expires().UTC().Format(time.RFC3339), next: next}
		for _, file := range replaced {
			if err := cli.ReplaceFile(file.name, file.content); err != nil {
				return cli.WithHint(err, "run the command again")
			}
			result.Files = append(result.Files, file.name)
		}
		return g.Output.Show(cmd.OutOrStdout(), result)
	}
	return cmd
}

// filesTrusting returns the new content of the files that make the nodes and the operator trust authority. It fails if
// one of their certificates would become untrusted. The CA's private key comes last, so that the old CA stays in effect
// if the caller is interrupted while it writes the files.
func (f *clusterFolder) filesTrusting(folder string, authority *pki.Authority) (replaced []namedFile, err error) {
	mustTrust := func(name string, certificate []byte) error {
		if authority.Trusts(certificate) {
			return nil
		}
		return cli.WithHint(cli.Usage("cannot change the trusted certificate authorities: the certificate in %s would no longer be trusted", name), "acquired cluster renew --files %s", folder)
	}
	for _, c := range f.Nodes {
		certificate, err := cli.ReadInput(nil, c.Path(c.TLS.Certificate))
		if err != nil {
			return nil, err
		}
		if err := mustTrust(c.Path(c.TLS.Certificate), certificate); err != nil {
			return nil, err
		}
		replaced = append(replaced, namedFile{c.Path(c.TLS.CA), authority.CertificatePEM()})
	}
	if operatorPath := filepath.Join(folder, OperatorContextFile); cli.FileExists(operatorPath) {
		c, err := cli.ReadContextFile(operatorPath)
		if err != nil {
			return nil, err
		}
		if err := mustTrust(operatorPath, []byte(c.Certificate)); err != nil {
			return nil, err
		}
		c.CA = string(authority.CertificatePEM())
		content, err := c.Encode()
		if err != nil {
			return nil, err
		}
		replaced = append(replaced, namedFile{operatorPath, content})
	}
	return append(replaced,
		namedFile{filepath.Join(folder, "ca", "ca.crt"), authority.CertificatePEM()},
		namedFile{filepath.Join(folder, "ca", "ca.key"), authority.KeyPEM()}), nil
}

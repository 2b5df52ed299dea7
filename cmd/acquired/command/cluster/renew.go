package cluster

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"al.essio.dev/pkg/shellescape"
	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/proto/fault"
	"acquired/server/transport/pki"
)

// renewedCertificates is the output of `cluster renew`.
type renewedCertificates struct {
	Nodes []renewedNode `json:"nodes"`
	// Context is the path of the operator's context file, if its certificate was renewed too.
	Context string `json:"context,omitempty"`
}

type renewedNode struct {
	ID      string `json:"id"`
	Expires string `json:"expires"`
	// Certificate and Key are the files that were replaced.
	Certificate string `json:"certificate"`
	Key         string `json:"key"`
}

func (r renewedCertificates) Table(w io.Writer) {
	cli.Row(w, "NODE", "EXPIRES", "CERTIFICATE", "KEY")
	for _, n := range r.Nodes {
		cli.Row(w, n.ID, n.Expires, n.Certificate, n.Key)
	}
	if r.Context != "" {
		fmt.Fprintf(w, "\nAlso renewed the certificate in %s\n", r.Context)
	}
	fmt.Fprintf(w, "\nAgents on this machine reload these files within 10 seconds. For an agent on another\nmachine, copy its certificate and key there.\n")
}

func renewCommand(g *cli.Globals) *cobra.Command {
	var files string
	var names []string
	cmd := &cobra.Command{
		Use:   "renew [ID...]",
		Short: "Renew node certificates without a restart",
		Long: `renew replaces the certificates and keys of the given nodes in DIR, the directory from cluster init.
Without ids, it renews all nodes and operator.context. It works offline and requires DIR/ca/ca.key.
Each certificate gets the host in its node's agent.yaml, localhost, and the shared names.
Agents reload changed files within 10 seconds, or immediately on SIGHUP.`,
		Example: "  acquired cluster renew --files DIR",
		Args:    cli.Arguments(0, 256, "ids of nodes"),
		RunE: func(cmd *cobra.Command, ids []string) error {
			if files == "" {
				return cli.Usage("--files is required")
			}
			if names != nil && len(ids) > 0 {
				return cli.Usage("--name changes the certificates of all nodes, so it cannot be combined with ids")
			}
			if err := checkNames(names); err != nil {
				return err
			}
			renewed, err := renewFolder(files, ids, names)
			if err != nil {
				return err
			}
			if len(ids) == 0 && renewed.Context == "" {
				warnOfMissingOperator(cmd.ErrOrStderr(), files)
			}
			return g.Output.Show(cmd.OutOrStdout(), renewed)
		},
	}
	cmd.Flags().StringVar(&files, "files", "", "the directory that cluster init created")
	cmd.Flags().StringSliceVar(&names, "name", nil, `replace the names that all nodes share, such as a load balancer's; "" removes them`)
	return cmd
}

// warnOfMissingOperator says that renew found no operator.context, and how to create one. renew does not create it,
// because the operator may keep it elsewhere on purpose.
func warnOfMissingOperator(w io.Writer, files string) {
	path := filepath.Join(files, OperatorContextFile)
	fmt.Fprintf(w, "warning: %s does not exist, so no operator's certificate was renewed\n", path)
	fmt.Fprintf(w, "hint: acquired identity certificate /user/operator --operator --files %s --context-file %s\n",
		shellescape.Quote(files), shellescape.Quote(path))
}

// renewFolder renews the certificates of the given nodes in a cluster directory or, without ids, those of all nodes and
// the operator. It issues all certificates before it replaces any file. names replaces the shared names, unless it is nil.
func renewFolder(files string, ids, names []string) (renewed renewedCertificates, err error) {
	folder, err := ReadClusterFolder(files)
	if err != nil {
		return renewed, err
	}
	var replaced []namedFile
	if names != nil {
		folder.names = names
	}
	for _, id := range ids {
		if !slices.ContainsFunc(folder.Nodes, func(c AgentConfig) bool { return c.Node == id }) {
			return renewed, cli.WithHint(fault.NotFound.New("%s has no node %q", files, id), "acquired cluster join %s --files %s", id, files)
		}
	}
	for _, c := range folder.Nodes {
		if len(ids) > 0 && !slices.Contains(ids, c.Node) {
			continue
		}
		pair, expires, err := renewNode(c, folder.Authority, folder.names)
		if err != nil {
			return renewed, err
		}
		node := renewedNode{c.Node, expires.UTC().Format(time.RFC3339), c.Path(c.TLS.Certificate), c.Path(c.TLS.Key)}
		replaced = append(replaced, namedFile{node.Key, pair.KeyPEM}, namedFile{node.Certificate, pair.CertificatePEM})
		renewed.Nodes = append(renewed.Nodes, node)
	}
	if operatorPath := filepath.Join(files, OperatorContextFile); len(ids) == 0 && cli.FileExists(operatorPath) {
		content, err := renewOperator(operatorPath, folder.Authority)
		if err != nil {
			return renewed, err
		}
		replaced = append(replaced, namedFile{operatorPath, content})
		renewed.Context = operatorPath
	}
	if names != nil { // last, so that the list never has a name that a failure kept out of the certificates
		replaced = append(replaced, namedFile{filepath.Join(files, namesFile), encodeNames(names)})
	}
	for _, file := range replaced {
		if err := cli.ReplaceFile(file.name, file.content); err != nil {
			return renewed, cli.WithHint(err, "run the command again: a node does not start when its key and its certificate do not match")
		}
	}
	return renewed, nil
}

// renewNode issues a new certificate for a node, and checks that the node's own CA file trusts it.
func renewNode(c AgentConfig, authority *pki.Authority, names []string) (pair pki.Pair, expires time.Time, err error) {
	trusted, err := cli.ReadInput(nil, c.Path(c.TLS.CA))
	if err != nil {
		return pair, expires, err
	}
	now := time.Now()
	if pair, err = authority.IssueNode(c.Node, now, c.certifiedHosts(names)...); err != nil {
		return pair, expires, err
	}
	credentials, err := pki.LoadCredentials(trusted, pair.CertificatePEM, pair.KeyPEM, now)
	if err != nil {
		return pair, expires, cli.Usage("%s does not trust the certificate authority: %w", c.Path(c.TLS.CA), err)
	}
	return pair, credentials.Expires(), nil
}

// renewOperator returns the content of the context file at path, with a new certificate for the same operator.
func renewOperator(path string, authority *pki.Authority) ([]byte, error) {
	c, err := cli.ReadContextFile(path)
	if err != nil {
		return nil, err
	}
	operator, _, err := cli.CertificateOf(c)
	if err != nil {
		return nil, cli.Usage("%s: certificate: %w", path, err)
	}
	pair, err := authority.IssueOperator(operator.Name, time.Now())
	if err != nil {
		return nil, err
	}
	c.Certificate, c.Key = string(pair.CertificatePEM), string(pair.KeyPEM)
	return c.Encode()
}

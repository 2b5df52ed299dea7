package cluster

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"acquired/cmd/acquired/cli"
	"acquired/proto/fault"
	"acquired/server/transport/pki"
)

// This file issues client certificates offline, and writes them to context files.

// IssuedCertificate describes a client certificate, and the context file (a client's connection settings) that holds it.
type IssuedCertificate struct {
	Principal string `json:"principal"`
	Expires   string `json:"expires"`
	// ContextFile holds the certificate and its key.
	ContextFile string `json:"context_file"`
	// Changed is false if --if-not-exists found the file of an earlier run.
	Changed bool `json:"changed" csv:"-"`
}

// Table implements cli.Shape.
func (c IssuedCertificate) Table(w io.Writer) {
	if !c.Changed {
		cli.Row(w, c.ContextFile+" already has a certificate for "+c.Principal+", issued to last until "+c.Expires+"; nothing changed")
		return
	}
	cli.Row(w, "Wrote a certificate for "+c.Principal+" to "+c.ContextFile+", valid until "+c.Expires)
}

// readConnection returns a context with the id, addresses and CA of the cluster in the directory files. It prefers
// operator.context, whose addresses the operator may have edited. Without that file, it uses the nodes' settings.
func readConnection(files string) (cli.ContextFile, error) {
	operatorPath := filepath.Join(files, OperatorContextFile)
	if _, err := os.Lstat(operatorPath); !errors.Is(err, fs.ErrNotExist) {
		return cli.ReadContextFile(operatorPath)
	}
	folder, err := ReadClusterFolder(files)
	if err != nil {
		return cli.ContextFile{}, err
	}
	connection := cli.ContextFile{Cluster: folder.Authority.Cluster(), CA: string(folder.Authority.CertificatePEM())}
	for _, node := range folder.Nodes {
		connection.Addresses = append(connection.Addresses, node.advertisedAddress())
	}
	return connection, nil
}

// WriteCertificate signs a certificate, and writes it to a new context file. files is the cluster directory, which has the CA.
func WriteCertificate(files, principal string, operator bool, contextPath string) (issued IssuedCertificate, err error) {
	folder, err := ReadClusterFolder(files)
	if err != nil {
		return issued, err
	}
	first, err := readConnection(files)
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
	issued = IssuedCertificate{Principal: principal, ContextFile: contextPath, Changed: true}
	if _, issued.Expires, err = cli.DescribeCertificate(c.Certificate); err != nil {
		return issued, err
	}
	return issued, cli.WriteSecret(contextPath, content)
}

// MatchCertificate checks that an existing context file has the certificate that WriteCertificate would issue for the same arguments. It
// accepts an expired certificate, because services renew their certificates without changing the file. It needs
// ca.key only if operator.context is missing.
func MatchCertificate(files, principal string, operator bool, contextPath string) (IssuedCertificate, error) {
	first, err := readConnection(files)
	if err != nil {
		return IssuedCertificate{}, err
	}
	existing, err := cli.ReadContextFile(contextPath)
	if err != nil {
		return IssuedCertificate{}, err
	}
	pair, err := tls.X509KeyPair([]byte(existing.Certificate), []byte(existing.Key))
	if err != nil {
		return IssuedCertificate{}, fault.Exists.New("%s already exists, but does not contain a certificate and its key", contextPath)
	}
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM([]byte(first.CA))
	options := x509.VerifyOptions{Roots: authorities, CurrentTime: pki.IssuedAt(pair.Leaf), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	if _, err := pair.Leaf.Verify(options); err != nil {
		return IssuedCertificate{}, fault.Exists.New("%s exists, but its certificate is not from the CA in %s", contextPath, files)
	}
	holder, err := pki.IdentityOf(pair.Leaf)
	if err != nil {
		return IssuedCertificate{}, err
	}
	wanted := pki.Identity{Cluster: first.Cluster, Role: pki.RolePrincipal, Name: principal}
	if operator {
		wanted.Role, wanted.Name = pki.RoleOperator, strings.TrimPrefix(principal, "/user/")
	}
	if holder != wanted {
		return IssuedCertificate{}, fault.Exists.New("%s exists, but its certificate is for the %s %s, not for the %s %s",
			contextPath, holder.Role, holder.Name, wanted.Role, wanted.Name)
	}
	return IssuedCertificate{Principal: principal, Expires: cli.FormatUnix(pair.Leaf.NotAfter.Unix()), ContextFile: contextPath}, nil
}

// CheckCluster returns an error unless the cluster directory files belongs to the cluster with the given id.
func CheckCluster(files, id string) error {
	folder, err := ReadClusterFolder(files)
	if err != nil {
		return err
	}
	if folder.Authority.Cluster() != id {
		return cli.Usage("the context is for cluster %s, but %s is for cluster %s", id, files, folder.Authority.Cluster())
	}
	return nil
}

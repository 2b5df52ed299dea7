package project

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/help"
	pb "acquired/proto/acquired/v1"
)

// The files of a bundle.
const (
	keyFile         = "key.pem"
	certificateFile = "certificate.pem"
	authoritiesFile = "authorities.pem"
	contextFile     = "acquired.context"
	shellFile       = "credentials.sh"
)

// bundle describes the directory that "project credentials" writes: a member's certificate and access key for a
// project.
type bundle struct {
	Folder    string `json:"folder"`
	Project   string `json:"project"`
	Principal string `json:"principal"`
	AccessKey string `json:"access_key"`
	Serial    string `json:"serial"`
	Expires   string `json:"expires"`
	// Limited is always set: the access key reaches only this project.
	Limited bool `json:"limited"`
}

func (b bundle) Table(w io.Writer) {
	fmt.Fprintf(w, "Wrote credentials for %s to %s\n", b.Project, b.Folder)
	cli.Row(w, "principal", b.Principal)
	cli.Row(w, "access key", b.AccessKey)
	cli.Row(w, "certificate", b.Serial)
	cli.Row(w, "expires", cli.TruncateTime(b.Expires))
}

func credentialsCommand(g *cli.Globals) *cobra.Command {
	var principal, ec2, s3 string
	var days uint32
	cmd := &cobra.Command{
		Use:         "credentials PROJECT DIR",
		Short:       "Create a certificate and an access key for a project, in a new directory",
		Annotations: help.Everyday(),
		Long: `credentials creates a private key, a certificate and an access key, and writes them to DIR:

  ` + shellFile + `    sets the environment variables for AWS and EC2 tools
  ` + keyFile + `, ` + certificateFile + `, ` + authoritiesFile + `
  ` + contextFile + `  the cluster's addresses, without a credential

The access key reaches only this project's drives, jobs and funds.

Each run creates new credentials. The private key never leaves your machine.`,
		Example: "  acquired project credentials /project/physics physics && . physics/" + shellFile,
		Args:    cli.Arguments(2, 2, "PROJECT DIR"),
		RunE: func(cmd *cobra.Command, args []string) error {
			at, err := g.LoadContext()
			if err != nil {
				return err
			}
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				b := bundle{Project: args[0], Folder: args[1], Principal: principal, Limited: true}
				if principal == "" {
					self, err := c.Identity.Whoami(ctx, &pb.WhoamiRequest{})
					if err != nil {
						return nil, err
					}
					b.Principal = self.Principal
				}
				folder, err := filepath.Abs(b.Folder)
				if err != nil {
					return nil, err
				}
				err = cli.MakeFolder(folder, func(building string) error {
					files, err := b.make(ctx, c, days)
					if err != nil {
						return cli.HintVisible(err)
					}
					files[shellFile] += variables(folder, ec2, s3)
					context, err := at.Stranger().Encode()
					if err != nil {
						return err
					}
					files[contextFile] = string(context)
					for name, text := range files {
						if err := cli.WriteSecret(filepath.Join(building, name), []byte(text)); err != nil {
							return err
						}
					}
					return nil
				})
				return &b, err
			})
		},
	}
	argtype.Declare(cmd, argtype.Project, argtype.Text)
	cmd.Flags().StringVar(&principal, "principal", "", "the member to create them for (default: you)")
	argtype.DeclareFlag(cmd.Flags(), "principal", argtype.Principal)
	cmd.Flags().Bool("limited", true, "has no effect: the key is always limited") // the manual of 0.10 lists it
	cmd.Flags().Lookup("limited").Hidden = true
	cmd.Flags().Uint32Var(&days, "days", 30, "validity in days, up to 366")
	cmd.Flags().StringVar(&ec2, "ec2-url", "", "URL of the project's compute service")
	cmd.Flags().StringVar(&s3, "s3-url", "", "URL of the project's object storage")
	return cmd
}

// make generates a private key, and obtains a certificate and an access key from the cluster. It records their
// details in b, and returns the contents of the bundle's files by name.
func (b *bundle) make(ctx context.Context, c *client.Client, days uint32) (map[string]string, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	encoded, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	request, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key)
	if err != nil {
		return nil, err
	}
	certificate, err := c.Project.IssueCertificate(ctx, &pb.IssueCertificateRequest{
		Project: b.Project, Principal: b.Principal, Request: request, LifetimeSeconds: int64(days) * 24 * 60 * 60,
	})
	if err != nil {
		return nil, err
	}
	access, err := c.Identity.CreateAccessKey(ctx, &pb.CreateAccessKeyRequest{
		Principal: b.Principal, Project: b.Project, ExpiresUnixNanos: certificate.ExpiresUnixNanos,
		Under: []string{b.Project}, // a cluster of format 9 does not add this limit itself
	})
	if err != nil {
		return nil, err
	}
	b.AccessKey, b.Serial, b.Expires = access.Id, certificate.Serial, cli.FormatNanos(certificate.ExpiresUnixNanos)
	return map[string]string{
		keyFile:         string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: encoded})),
		certificateFile: certificate.Certificate,
		authoritiesFile: certificate.Authorities,
		shellFile: fmt.Sprintf("# %s in %s, until %s\n", b.Principal, b.Project, b.Expires) +
			export("AWS_ACCESS_KEY_ID", access.Id) + export("AWS_SECRET_ACCESS_KEY", access.Secret) +
			export("EC2_ACCESS_KEY", access.Id+":"+b.Project) + export("EC2_SECRET_KEY", access.Secret),
	}, nil
}

// variables returns the shell lines that export the paths of the key and the certificate, and the service URLs.
func variables(folder, ec2, s3 string) string {
	text := export("EC2_PRIVATE_KEY", filepath.Join(folder, keyFile)) + export("EC2_CERT", filepath.Join(folder, certificateFile))
	if ec2 != "" {
		text += export("AWS_ENDPOINT_URL_EC2", ec2) + export("EC2_URL", ec2)
	}
	if s3 != "" {
		text += export("AWS_ENDPOINT_URL_S3", s3) + export("S3_URL", s3)
	}
	return text
}

// export returns a shell line that exports a variable, with its value quoted.
func export(name, value string) string {
	return "export " + name + "='" + strings.ReplaceAll(value, "'", `'\''`) + "'\n"
}

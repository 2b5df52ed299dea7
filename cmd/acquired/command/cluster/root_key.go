package cluster

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// seededSecrets lists, for help texts, the secrets that derive from one cluster-wide seed. They are all lost if that
// seed is replaced or cannot be decrypted.
const seededSecrets = `  passwords, two-factor and recovery codes, remembered devices
  access keys, project certificates, published links, invitations
  OpenID client secrets, OpenID sessions, ID token keys
  identity source secrets, the SAML key, single sign-on logins in progress
  the mail server password, webhook secrets
  S3 store keys, file transfers in progress`

func replaceRootKeyCommand(g *cli.Globals) *cobra.Command {
	var dryRun, yes bool
	req := &pb.ReplaceRootKeyRequest{}
	cmd := &cobra.Command{
		Use:   "replace-root-key",
		Short: "Rotate the root key that encrypts the cluster's secrets",
		Long: `replace-root-key creates a new root key and re-encrypts the cluster's secrets with it. The root key is
encrypted with the first key in the leader's sealing.key. All nodes must be reachable and have that
key. Credentials stay valid.

After a theft, --end-access-keys also replaces the seed from which other secrets derive. It revokes all:

` + seededSecrets + `

It first lists how many there are and how to replace them, and at a terminal asks for confirmation.`,
		Example: `  acquired cluster replace-root-key
  acquired cluster replace-root-key --end-access-keys --dry-run`,
		Args: cli.Arguments(0, 0, "no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				if dryRun {
					preview, err := previewRootKey(ctx, c, req)
					return cli.Answer{Message: preview.ProtoReflect(), Print: printPreview}, err
				}
				if req.EndAccessKeys || req.ForgetSecrets {
					if err := announceRevocations(cmd, c, req, yes); err != nil {
						return nil, err
					}
				}
				res, err := c.Cluster.ReplaceRootKey(ctx, req)
				return cli.Answer{Message: res.ProtoReflect(), Print: printRootKey}, err
			})
		},
	}
	flags := cmd.Flags()
	flags.BoolVar(&req.EndAccessKeys, "end-access-keys", false, "also revoke all passwords, access keys, links and the other secrets listed above")
	flags.BoolVar(&req.ForgetSecrets, "forget-secrets", false, "discard secrets that no node can decrypt: those listed above, all credentials, "+
		"the document key, external issuers with a shared secret, and the keys of encrypted folders")
	flags.BoolVar(&dryRun, "dry-run", false, "list what would be revoked, and change nothing")
	flags.BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return cmd
}

func previewRootKey(ctx context.Context, c *client.Client, req *pb.ReplaceRootKeyRequest) (*pb.PreviewRootKeyResponse, error) {
	return c.Cluster.PreviewRootKey(ctx, &pb.PreviewRootKeyRequest{ForgetSecrets: req.ForgetSecrets, EndAccessKeys: req.EndAccessKeys})
}

// announceRevocations lists the secrets that the request will revoke. It asks for confirmation only if both input and
// output are a terminal, because existing scripts do not pass --yes.
func announceRevocations(cmd *cobra.Command, c *client.Client, req *pb.ReplaceRootKeyRequest, yes bool) error {
	notes := cmd.ErrOrStderr()
	preview, err := previewRootKey(cmd.Context(), c, req)
	if err != nil || len(preview.Revoked) == 0 {
		return err
	}
	if err := cli.FormatTable.Show(notes, cli.Answer{Message: preview.ProtoReflect(), Print: printPreview}); err != nil {
		return err
	}
	if yes || !cli.CanAsk(cmd) {
		return nil
	}
	return cli.Confirm(cmd.Context(), cmd.InOrStdin(), notes, "nothing was changed")
}

func printPreview(w io.Writer, answer proto.Message) {
	revoked := answer.(*pb.PreviewRootKeyResponse).Revoked
	if len(revoked) == 0 {
		cli.Row(w, "This revokes nothing.")
		return
	}
	cli.Row(w, "THIS REVOKES", "COUNT", "AFTERWARDS")
	for _, r := range revoked {
		switch {
		case r.Count == nil:
			cli.Row(w, r.Kind, "all", r.Remedy)
		case *r.Count == 0:
			cli.Row(w, r.Kind, "0", "-")
		default:
			cli.Row(w, r.Kind, cli.Number(*r.Count), r.Remedy)
		}
	}
}

func printRootKey(w io.Writer, answer proto.Message) {
	printWithIssuers("Replaced the root key", "root_key sealing_key")(w, answer)
	for _, r := range answer.(*pb.ReplaceRootKeyResponse).Revoked {
		if r.GetCount() > 0 {
			cli.Row(w, "revoked", fmt.Sprintf("%s: %d", r.Kind, r.GetCount()))
		}
	}
}

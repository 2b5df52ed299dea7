package identity

import (
	"fmt"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/server/transport/pki"
)

// identityRevokeCommand returns "identity revoke", which warns operators who are about to revoke their own
// certificate. Only certificates record who is an operator, so the cluster cannot tell whether another one exists.
func identityRevokeCommand(g *cli.Globals) *cobra.Command {
	cmd := revokeCredentials.Command(g)
	var revokesOwnCertificate bool
	revokesAll := func() bool {
		loginsOnly, _ := cmd.Flags().GetBool("logins-only")
		return !loginsOnly && !cmd.Flags().Changed("session")
	}
	cli.AskFirst(cmd, func([]string) bool { return !revokesOwnCertificate && revokesAll() })
	revoke := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		current, err := g.LoadContext()
		revokesOwnCertificate = err == nil && g.As == "" && revokesAll() && isOperator(current, args[0])
		if revokesOwnCertificate {
			fmt.Fprintf(cmd.ErrOrStderr(), "You are %s, an operator of cluster %s: this ends your certificate too.\n"+
				"If there is no other operator, only the ca.key of the cluster makes one, by acquired identity certificate.\n", args[0], current.Cluster)
			if yes, _ := cmd.Flags().GetBool("yes"); !yes {
				err = cli.Confirm(cmd.Context(), cmd.InOrStdin(), cmd.ErrOrStderr(), "nothing was revoked")
			}
			if err != nil {
				return err
			}
		}
		return revoke(cmd, args)
	}
	return cmd
}

// isOperator reports whether the context has an operator's certificate for the principal.
func isOperator(c cli.ContextFile, principal string) bool {
	subject, _, certErr := cli.CertificateOf(c)
	path, pathErr := cli.ParsePath(principal)
	return certErr == nil && pathErr == nil && subject.Role == pki.RoleOperator && path == "/user/"+subject.Name
}

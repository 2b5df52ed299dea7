package access

import (
	"fmt"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/server/pki"
)

// identityRevokeCommand warns operators who revoke themselves. Who is an operator only
// certificates say, so nobody knows whether there is another.
func identityRevokeCommand(g *cli.Globals) *cobra.Command {
	cmd := revokeCredentials.Command(g)
	var isOwn bool
	cli.AskFirst(cmd, func([]string) bool { return !isOwn && !cmd.Flags().Changed("session") })
	revoke := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		at, err := g.LoadContext()
		isOwn = err == nil && g.As == "" && !cmd.Flags().Changed("session") && isOperator(at, args[0])
		if isOwn {
			fmt.Fprintf(cmd.ErrOrStderr(), "You are %s, an operator of cluster %s: this ends your certificate too.\n"+
				"If there is no other operator, only the ca.key of the cluster makes one, by acquired identity certificate.\n", args[0], at.Cluster)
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

// isOperator says whether the context is of an operator who is the principal.
func isOperator(at cli.ContextFile, principal string) bool {
	who, _, err := cli.CertificateOf(at)
	p, wrong := cli.ParsePath(principal)
	return err == nil && wrong == nil && who.Role == pki.RoleOperator && p == "/user/"+who.Name
}

package identity

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/textfile"
)

func identityIssuerCommand(g *cli.Globals) *cobra.Command {
	return cli.Noun("issuer", "Manage the external issuers whose tokens (JWTs) the cluster accepts",
		identityIssuerPutCommand(g),
		identityIssuerTryCommand(g),
		identityIssuerAbacusCommand(g),
		removeIssuer.Command(g),
		listIssuers.Command(g),
	)
}

// issuerAlgorithms are the accepted signature algorithms for external tokens.
var issuerAlgorithms = []string{"RS256", "ES256", "EdDSA", "HS256"}

func identityIssuerPutCommand(g *cli.Globals) *cobra.Command {
	request := cli.RequestFlag{Alone: true}
	var scopes []string
	var keyFile, caFile string
	var replace bool
	issuer := &pb.Issuer{}
	cmd := &cobra.Command{
		Use:   "put ISSUER",
		Short: "Trust an external issuer, or change its settings",
		Long: `put makes the cluster accept tokens that have ISSUER as "iss", contain the audience in
"aud", and are signed with one of the keys. Scopes can grant additional roles.

--subject is the path of the principal. {sub} or {email} in it stands for that claim
of the token. A segment of a path has only A-Z, a-z, 0-9 and -._~@+. For claims with
other characters, --match extracts the parts that --subject uses:

  --match 'sub=auth0|{id}' --subject '/user/sso/{id}'
  --match 'sub=system:serviceaccount:{namespace}:{name}' --subject '/workload/k8s/{namespace}/{name}'
  --match 'sub=repo:{org}/{repo}:ref:refs/heads/main' --subject '/workload/ci/{org}/{repo}'

--scope 'abacus.usage.*.write=/role/usage/*/write' grants one role per resource: the part of
the scope that * matches replaces the * in the role. If that role does not exist, none is granted.

A token that does not match is refused. acquired identity issuer try shows which
principal a token maps to, and why.

Without --keys, the nodes fetch the keys by OpenID discovery and follow their rotation, and
--algorithm defaults to RS256. A file of keys is a JWK Set, a JWK or PEM. For HS256 the file is
the secret itself, and only its owner may be able to read it.`,
		Example: "  acquired identity issuer put https://sso.example.org --audience acquired --algorithm RS256 --subject '/user/sso/{sub}' --keys jwks.json --scope jobs=/role/submitter",
		Args:    cli.Arguments(1, 1, "ISSUER"),
		RunE: func(cmd *cobra.Command, args []string) error {
			issuer.Issuer = args[0]
			var err error
			if issuer.Scopes, err = parseScopes(scopes); err != nil {
				return err
			}
			if issuer.Ca, err = readPEM(cmd.InOrStdin(), caFile); err != nil {
				return err
			}
			var keys []byte
			issuer.Discover = !cmd.Flags().Changed("keys")
			switch {
			case issuer.Discover:
				issuer.Algorithm = cmp.Or(issuer.Algorithm, "RS256")
			case issuer.Algorithm == "":
				err = cli.Usage("--keys requires --algorithm")
			default:
				keys, err = readIssuerKeys(cmd.InOrStdin(), keyFile, issuer.Algorithm)
			}
			if err != nil {
				return err
			}
			if issuer.Algorithm == "HS256" && bytes.HasSuffix(keys, []byte("\n")) {
				fmt.Fprintf(cmd.ErrOrStderr(), "note: the line break at the end of %s is part of the secret\n", keyFile)
			}
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				ctx = client.WithRequestID(ctx, request.Resolve())
				answer, err := c.Identity.PutIssuer(ctx, &pb.PutIssuerRequest{Issuer: issuer, Keys: keys, Replace: replace})
				if err != nil {
					return nil, request.Explain(err)
				}
				return cli.Say(cli.Written{Index: answer.Index}, "Saved issuer %s", args[0]), nil
			})
		},
	}
	request.Register(cmd.Flags())
	cmd.Flags().StringVar(&issuer.Audience, "audience", "", `required value in the "aud" claim`)
	cmd.Flags().Var(&cli.Choice[string]{Value: &issuer.Algorithm, Allowed: issuerAlgorithms}, "algorithm", "signature algorithm: "+strings.Join(issuerAlgorithms, ", "))
	cmd.Flags().StringVar(&issuer.Subject, "subject", "", "path of the principal for a token, with claims in braces, such as {sub}")
	cmd.Flags().StringArrayVar(&issuer.Match, "match", nil, "CLAIM=PATTERN: pattern that a claim must match; {NAME} captures a part for --subject; may be repeated")
	cmd.Flags().StringVar(&keyFile, "keys", "", `file of the keys; "-" is standard input (default: fetch them by OpenID discovery)`)
	cmd.Flags().StringVar(&caFile, "ca-file", "", "for discovery: PEM file of the CAs to trust (default: the system's CAs on each node)")
	cmd.Flags().StringArrayVar(&scopes, "scope", nil, "SCOPE=ROLE[,ROLE...]: roles that this scope grants; may be repeated")
	argtype.DeclareFlag(cmd.Flags(), "scope", argtype.KeyedRoles)
	for _, name := range []string{"audience", "subject"} {
		cli.RequireFlag(cmd, name)
	}
	return cli.WithReplace(cmd, &replace, map[string]string{"scopes": "--scope", "ca": "--ca-file"})
}

// parseScopes parses values of the form SCOPE=ROLE[,ROLE...].
func parseScopes(texts []string) ([]*pb.ScopeRoles, error) {
	scopes := make([]*pb.ScopeRoles, len(texts))
	for i, text := range texts {
		scope, roles, ok := strings.Cut(text, "=")
		if !ok || scope == "" {
			return nil, cli.Usage("--scope %q is not SCOPE=ROLE[,ROLE...]", text)
		}
		scopes[i] = &pb.ScopeRoles{Scope: scope}
		for name := range strings.SplitSeq(roles, ",") {
			name = strings.TrimSpace(name)
			if !strings.Contains(name, "*") { // the cluster validates patterns
				p, err := cli.ParsePath(name)
				if err != nil {
					return nil, err
				}
				name = p
			}
			scopes[i].Roles = append(scopes[i].Roles, name)
		}
	}
	return scopes, nil
}

// readIssuerKeys reads an issuer's public keys or, for HS256, its shared secret. A secret is read byte for byte,
// and its file must not be readable by other users.
func readIssuerKeys(in io.Reader, name, algorithm string) (keys []byte, err error) {
	switch {
	case algorithm != "HS256":
		return cli.ReadInput(in, name)
	case name == "-":
		keys, err = io.ReadAll(io.LimitReader(in, cli.MaxSecretSize+1))
		if len(keys) > cli.MaxSecretSize {
			return nil, cli.Usage("the secret on standard input is longer than %d bytes", cli.MaxSecretSize)
		}
	default:
		keys, err = cli.ReadSecretBytes(name)
	}
	if err == nil && textfile.Marked(keys) {
		err = cli.Usage("%s begins with a byte-order mark, and every byte of the file is part of the secret: save it without the mark", name)
	}
	return keys, err
}

func printIssuers(w io.Writer, answer proto.Message) {
	cli.Row(w, "ISSUER", "AUDIENCE", "ALGORITHM", "SUBJECT", "MATCH", "SCOPES")
	for _, issuer := range answer.(*pb.IssuersResponse).Issuers {
		scopes := make([]string, len(issuer.Scopes))
		for i, scope := range issuer.Scopes {
			scopes[i] = scope.Scope + "=" + strings.Join(scope.Roles, ",")
		}
		match := cli.OrDash(cli.OneLine(strings.Join(issuer.Match, " ")))
		scopeList := cli.OrDash(cli.OneLine(strings.Join(scopes, " ")))
		cli.Row(w, cli.OneLine(issuer.Issuer), cli.OneLine(issuer.Audience), issuer.Algorithm, issuer.Subject, match, scopeList)
	}
}

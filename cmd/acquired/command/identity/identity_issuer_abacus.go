package identity

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/command/acl"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
	"acquired/proto/fault"
)

// abacusClient is the principal that every Abacus token maps to. It has no roles of its own: they come from the
// token's scopes.
const abacusClient = "/workload/abacus/client"

// abacusOperations maps the last part of a scope to the operation that it allows.
var abacusOperations = [...]struct{ access, operation string }{{"write", "Meter"}, {"read", "Read"}}

func identityIssuerAbacusCommand(g *cli.Globals) *cobra.Command {
	var keyFile string
	var resources []string
	var replace bool
	issuer := &pb.Issuer{Subject: abacusClient, Match: []string{"sub={client}"}, Scopes: []*pb.ScopeRoles{
		{Scope: "abacus.usage.*.write", Roles: []string{"/role/usage/*/write"}},
		{Scope: "abacus.usage.*.read", Roles: []string{"/role/usage/*/read"}},
		{Scope: "abacus.usage.write", Roles: []string{"/role/abacus/write"}},
		{Scope: "abacus.usage.read", Roles: []string{"/role/abacus/read"}},
		{Scope: "abacus.system.read", Roles: []string{api.MonitoringRole}},
	}}
	cmd := &cobra.Command{
		Use:   "abacus ISSUER",
		Short: "Trust the token issuer of Cloud Foundry Abacus providers",
		Long: `abacus trusts an issuer, and creates the roles and access rules for the scopes of Abacus:

  abacus.usage.NAME.write, abacus.usage.NAME.read   submit and read the usage of /resource/NAME
  abacus.usage.write, abacus.usage.read             the same for every resource that was set up
  abacus.system.read                                read metrics, with authenticate_monitoring

Clients need not be created: all tokens act as ` + abacusClient + `. To add a resource,
run the command again. It replaces the issuer's keys and scopes, and keeps earlier resources.`,
		Example: "  acquired identity issuer abacus https://uaa.example.org --audience abacus --algorithm RS256 --keys uaa.pem --resource /resource/object-storage",
		Args:    cli.Arguments(1, 1, "ISSUER"),
		RunE: func(cmd *cobra.Command, args []string) error {
			issuer.Issuer = args[0]
			keys, err := readIssuerKeys(cmd.InOrStdin(), keyFile, issuer.Algorithm)
			if err != nil {
				return err
			}
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				changes, err := abacusChanges(ctx, c, resources)
				if err == nil && len(changes) > 0 {
					_, err = c.Acl.Change(ctx, acl.ChangesOf(changes...))
				}
				if err != nil {
					return nil, cli.HintVisible(err)
				}
				answer, err := c.Identity.PutIssuer(ctx, &pb.PutIssuerRequest{Issuer: issuer, Keys: keys, Replace: replace})
				if err != nil {
					return nil, cli.WithHint(err, "the roles and access rules are in place: correct this and run the command again")
				}
				return cli.Say(cli.Written{Index: answer.Index}, "Trusted %s: its tokens can submit and read the usage of %s", issuer.Issuer, strings.Join(resources, ", ")), nil
			})
		},
	}
	cmd.Flags().StringVar(&issuer.Audience, "audience", "", `required value in the "aud" claim`)
	cmd.Flags().Var(&cli.Choice[string]{Value: &issuer.Algorithm, Allowed: issuerAlgorithms}, "algorithm", "signature algorithm: "+strings.Join(issuerAlgorithms, ", "))
	cmd.Flags().StringVar(&keyFile, "keys", "", `file of the keys; "-" is standard input`)
	cmd.Flags().StringArrayVar(&resources, "resource", nil, "resource that providers report usage of; may be repeated")
	argtype.DeclareFlag(cmd.Flags(), "resource", argtype.Resource)
	for _, name := range []string{"audience", "algorithm", "keys", "resource"} {
		cli.RequireFlag(cmd, name)
	}
	return cli.WithReplace(cmd, &replace, map[string]string{"ca": "the --ca-file of identity issuer put"})
}

// abacusChanges returns the changes that create the missing principal and roles, and give the roles access to the
// resources. It returns none if everything is already set up.
func abacusChanges(ctx context.Context, c *client.Client, resources []string) (changes []*pb.Change, err error) {
	nodes := []string{abacusClient, api.MonitoringRole}
	for _, text := range resources {
		resource, err := cli.ParsePath(text)
		if err != nil {
			return nil, err
		}
		name := path.Base(resource)
		if path.Dir(resource) != "/resource" || strings.ContainsAny(name, ".~") {
			return nil, cli.WithHint(cli.Usage("%s does not fit the scope pattern: it must be /resource/NAME, without . or ~ in the name", resource),
				"map its scopes with acquired identity issuer put --scope")
		}
		if slices.Contains(nodes, "/role/usage/"+name+"/read") {
			continue // the resource was listed twice
		}
		node, err := c.Acl.Describe(ctx, &pb.DescribeRequest{Path: resource})
		if err != nil {
			return nil, err
		}
		for _, op := range abacusOperations {
			roles := []string{"/role/usage/" + name + "/" + op.access, "/role/abacus/" + op.access}
			isGranted, err := acl.IsGranted(ctx, c, op.operation, resource)
			if err != nil {
				return nil, err
			}
			clauseChanges, err := allowRoles(node, op.operation, roles, isGranted)
			if err != nil {
				return nil, err
			}
			nodes = append(nodes, roles...)
			changes = append(changes, clauseChanges...)
		}
	}
	slices.Sort(nodes)
	var created []*pb.Change
	for _, p := range slices.Compact(nodes) {
		if _, err := c.Acl.Describe(ctx, &pb.DescribeRequest{Path: p}); errors.Is(err, fault.NotFound) {
			created = append(created, acl.CreateChange(p, false, true))
		} else if err != nil {
			return nil, err
		}
	}
	return append(created, changes...), nil
}

// allowRoles returns the changes that allow the roles an operation on a node, without affecting anyone else. A
// caller must satisfy every clause, so it extends an existing clause: adding a second one would lock out the roles
// of the first.
func allowRoles(node *pb.DescribeResponse, operation string, roles []string, isGranted bool) (changes []*pb.Change, err error) {
	nodePath := node.Node.Path
	hasClause := false
	conflict := func(at string) error {
		return cli.WithHint(fault.Conflict.New("cannot give providers access to %[3]s: the access rule (clause) for %[1]s at %[2]s blocks them, and cannot be extended safely", operation, at, nodePath),
			"remove it, or create %s and add them to it", strings.Join(roles, " and "))
	}
	for _, inherited := range node.Inherited {
		clause := inherited.Annotation.GetClause()
		if clause.GetOperation() != operation || clause.Local {
			continue
		}
		hasClause = true
		// An inherited clause must already admit the roles. Extending it would affect other nodes.
		if addRoles(clause, roles) {
			return nil, conflict(inherited.At)
		}
	}
	for _, annotation := range node.Annotations {
		clause := annotation.GetClause()
		if clause.GetOperation() != operation {
			continue
		}
		hasClause = true
		hasOneSet := len(clause.Sets) == 1 && len(clause.Sets[0].Roles) > 0
		if !addRoles(clause, roles) {
			continue
		}
		if !hasOneSet {
			return nil, conflict(nodePath)
		}
		version := int64(annotation.Version)
		annotation.Version = 0
		changes = append(changes, acl.AnnotateChange(nodePath, annotation, version))
	}
	if !hasClause {
		clause := &pb.Clause{Operation: operation, Sets: []*pb.RoleSet{{}}}
		addRoles(clause, roles)
		if isGranted {
			clause.IsDefault = new(true)
		}
		added := &pb.Annotation{Tag: acl.ClauseTag, Content: &pb.Annotation_Clause{Clause: clause}}
		changes = append(changes, acl.AnnotateChange(nodePath, added, 0))
	}
	return changes, nil
}

// addRoles adds the roles to each set of a clause, and reports whether any was missing.
func addRoles(clause *pb.Clause, roles []string) (added bool) {
	for _, set := range clause.Sets {
		for _, role := range roles {
			if !slices.ContainsFunc(set.Roles, func(r *pb.RoleName) bool { return r.Path == role }) {
				set.Roles = append(set.Roles, &pb.RoleName{Path: role})
				added = true
			}
		}
	}
	return added
}

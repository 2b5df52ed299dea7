package acl

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/internal/help"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	vouchFor    = "VouchFor"
	vouchAdvice = "VouchFor on %s lets a role act as anybody there, including admins. To limit it to one directory, see docs/connect/identity-plugin.md"
	unitAdvice  = "%s on %s covers everything there, including what belongs to admins. To give one unit its own administrator, see docs/manage/units.md"
)

func aclAllowCommand(g *cli.Globals) *cobra.Command {
	var request cli.RequestFlag
	var flags clauseFlags
	cmd := &cobra.Command{
		Use:         "allow PATH --op OPERATION --to ROLE[,ROLE...]",
		Short:       "Give a role a permission, without taking any from others",
		Annotations: help.Everyday(),
		Long: `allow adds the role to the path's access rules for the operation, or creates a rule if none applies.
Nobody loses access, and nobody else gains any. It requires cluster format 5.

It is refused if a rule above the path, or one for View, would still keep the role out. Either allow
the role there, or repeat --to to give the permission only to those who also meet that rule.`,
		Example: `  acquired acl allow /user --op Read --to /role/llm
  acquired acl allow /data/physics --op Read --to /role/biology --to /role/member`,
		Args: cli.Arguments(1, 1, "PATH"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if flags.operation == "" || len(flags.to) == 0 {
				return cli.HintHelp(cmd, cli.Usage("--op and --to are required"))
			}
			wanted, err := flags.annotation(time.Now())
			if err != nil {
				return err
			}
			wanted.Tag = "allow"
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				answer, err := SendChange(&request, ctx, c, ChangesOf(AnnotateChange(args[0], wanted, 0)))
				if err != nil {
					return nil, hintAllow(err, flags.to)
				}
				printWarnings(cmd, answer)
				at, _ := cli.ParsePath(args[0]) // the cluster has accepted it
				if advice := siteWideAdvice(wanted.GetClause().Operation, at); advice != "" && !flags.local {
					fmt.Fprintln(cmd.ErrOrStderr(), "warning:", advice)
				}
				saved, may := annotatedBy(answer), "may now"
				if saved.Unique == 0 {
					may = "may already"
				}
				return cli.Say(saved, "%s %s %s %s", strings.Join(flags.to, " with "), may, wanted.GetClause().Operation, args[0]), nil
			})
		},
	}
	request.Register(cmd.Flags())
	flags.registerPermission(cmd)
	cmd.Flags().BoolVar(&flags.local, "local", false, "give the permission only on this path, not below it")
	return cmd
}

// siteWideAdvice names a narrower alternative to a permission that gives power over the whole site, or returns "".
func siteWideAdvice(operation, at string) string {
	holdsPrincipals := at == "/user" || at == "/workload"
	switch {
	case operation == vouchFor && (holdsPrincipals || at == "/"):
		return fmt.Sprintf(vouchAdvice, at)
	case operation == "Admin" && at == "/data",
		slices.Contains([]string{"Write", "Admin", "UseRole", "ApplyRole"}, operation) && (holdsPrincipals || at == "/role"):
		return fmt.Sprintf(unitAdvice, operation, at)
	}
	return ""
}

func hintAllow(err error, to []string) error {
	f, ok := errors.AsType[*fault.Fault](err)
	switch {
	case ok && f.Details["at"] != "" && f.Details["operation"] == vouchFor:
		return cli.WithHint(err, vouchAdvice, f.Details["at"])
	case ok && f.Details["at"] != "":
		if advice := siteWideAdvice(f.Details["operation"], f.Details["at"]); advice != "" {
			return cli.WithHint(err, "%s", advice)
		}
		return cli.WithHint(err, "require that clause's role with another --to, or give %[2]s on ALL of %[1]s: acquired acl allow %[1]s --op %[2]s --to %[3]s",
			f.Details["at"], f.Details["operation"], strings.Join(to, " --to "))
	case ok && strings.HasPrefix(f.Message, "an annotation with tag"): // the refusal of earlier formats
		return cli.WithHint(err, "acl allow requires cluster format 5: run acquired cluster upgrade")
	}
	return err
}

// printWarnings reports whether the response had any.
func printWarnings(cmd *cobra.Command, answer *pb.ChangeResponse) (warned bool) {
	for _, changed := range answer.Changed {
		if changed.Warning != "" {
			fmt.Fprintln(cmd.ErrOrStderr(), "warning:", changed.Warning)
			warned = true
		}
	}
	return warned
}

package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/help"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file implements `cluster upgrade`, which raises the cluster's format: the version of its replicated state and
// rules. An upgrade never changes the access tree, which is the hierarchy of paths and their permissions. Instead it
// prints "steps": shell commands that add what a new cluster would have. A clause is an access rule on a path. It also
// applies to everything below that path, unless it is local.

func upgradeCommand(g *cli.Globals) *cobra.Command {
	var check bool
	cmd := &cobra.Command{
		Use:         "upgrade",
		Short:       "Enable the features of a new release, once all nodes run it",
		Annotations: help.Everyday(),
		Long: `upgrade raises the format of the cluster, which enables the features of a new release.
It fails, and names the nodes, if any node is down or runs an older release. After the
upgrade, older releases cannot run in the cluster.

If the access tree has no auditor role, or was created before projects existed, upgrade
prints the commands that add what it lacks. It never changes permissions itself.

--check changes nothing. It lists what this cluster needs before and after the upgrade,
with the command for each, and refers you to the changelog. Below format 10, run it
while the nodes still run their old release.`,
		Args: cli.Arguments(0, 0, "no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				if check {
					return checkUpgrade(ctx, c)
				}
				return upgrade(ctx, c)
			})
		},
	}
	cmd.Flags().BoolVar(&check, "check", false, "list what the upgrade means for this cluster, and change nothing")
	return cli.AskFirst(cmd, func([]string) bool { return !check })
}

// format4KeepDays is the default retention of usage records in a cluster from before format 5.
const format4KeepDays = 100

// upgraded is the output of `cluster upgrade`.
type upgraded struct {
	Format uint32 `json:"format"`
	// Steps are the shell commands that prepare the access tree for projects.
	Steps []string `json:"steps,omitempty"`
	// AuditorSteps are the commands that add the auditor role.
	AuditorSteps []string `json:"auditor_steps,omitempty"`
	// DefaultsStep is the command that marks the top-level clauses as defaults, which a grant can override.
	DefaultsStep string `json:"defaults_step,omitempty"`
	// EndedCertificates lists the client certificates that the upgrade invalidated. It is nil if there are none.
	EndedCertificates *pb.EndedCertificates `json:"ended_certificates,omitempty" csv:"-"`

	terms *pb.UsageTermsResponse
}

func (u upgraded) Table(w io.Writer) {
	fmt.Fprintf(w, "The cluster is at format %d.\n", u.Format)
	printEndedCertificates(w, u.EndedCertificates)
	if u.terms.GetKeepDays() == format4KeepDays {
		fmt.Fprintf(w, "\nIt deletes usage records %d days after their month closes. To keep them for two years, as new clusters do,\n", format4KeepDays)
		fmt.Fprintf(w, "run: acquired usage set-terms --slack-days %d --keep-days 730\n", u.terms.SlackDays)
	}
	if len(u.Steps) > 0 {
		fmt.Fprintf(w, "\nIts access tree is not ready for projects. To use them, run as an operator:\n\n  %s\n", strings.Join(u.Steps, "\n  "))
	}
	if len(u.AuditorSteps) > 0 {
		fmt.Fprintf(w, "\nTo add a role for auditors, run as an operator:\n\n  %s\n", strings.Join(u.AuditorSteps, "\n  "))
	}
	if u.DefaultsStep != "" {
		fmt.Fprintf(w, "\nGrants only pass clauses that are marked as defaults. Unless one of these must bind everybody, run:\n\n  %s\n", u.DefaultsStep)
	}
}

func upgrade(ctx context.Context, c *client.Client) (upgraded, error) {
	res, err := c.Cluster.Upgrade(ctx, &pb.UpgradeRequest{})
	if err != nil {
		return upgraded{}, err
	}
	if res.Format < system.Format { // an older leader reports success for the formats that it knows
		status, err := c.Cluster.Status(ctx, &pb.StatusRequest{})
		if err != nil {
			return upgraded{}, err
		}
		return upgraded{}, fault.Conflict.New("the cluster is still at format %d, not %d: its leader, %s, runs an older release and must be upgraded first", res.Format, system.Format, status.Leader)
	}
	result := upgraded{Format: res.Format, EndedCertificates: res.EndedCertificates}
	if result.Steps, err = projectSteps(ctx, c); err == nil {
		result.AuditorSteps, err = auditorSteps(ctx, c)
	}
	if err == nil {
		result.DefaultsStep, err = defaultsStep(ctx, c, len(result.Steps) > 0)
	}
	if err != nil {
		return upgraded{}, fault.In(fmt.Sprintf("the cluster is at format %d, but its access tree could not be checked", res.Format), err)
	}
	result.terms, _ = c.Usage.Terms(ctx, &pb.UsageTermsRequest{}) // a failure only loses the advice
	return result, nil
}

// projectSteps returns the commands that prepare an access tree for projects. A tree of format 1
// lacks /project, /resource and the roles that projects use. It also has an Admin clause on "/"
// that applies everywhere, and would keep managers from administering their own projects.
func projectSteps(ctx context.Context, c *client.Client) (steps []string, err error) {
	root, err := c.Acl.Describe(ctx, &pb.DescribeRequest{Path: "/"})
	if err != nil {
		return nil, err
	}
	adminClauses := slices.DeleteFunc(root.Annotations, func(a *pb.Annotation) bool { return a.GetClause().GetOperation() != "Admin" })
	if len(adminClauses) == 0 {
		return nil, nil // no tree was loaded yet
	}
	inherited := slices.DeleteFunc(slices.Clone(adminClauses), func(a *pb.Annotation) bool { return a.GetClause().Local })
	topDirectories := []string{"/account", "/data", "/queue", "/role", "/user", "/workload", "/resource"}
	roles := []string{"/role/cloudadmin", "/role/itsec", "/role/developer", "/role/netadmin", "/role/sysadmin"}
	nodes := make(map[string]*pb.DescribeResponse)
	for _, path := range slices.Concat(topDirectories, roles, []string{"/project"}) {
		if nodes[path], err = c.Acl.Describe(ctx, &pb.DescribeRequest{Path: path}); err != nil && !errors.Is(err, fault.NotFound) {
			return nil, err
		}
	}
	missing := func(path string) bool { return nodes[path].GetNode() == nil }
	if len(inherited) == 0 && !missing("/project") {
		return nil, nil
	}

	add := func(format string, args ...any) { steps = append(steps, "acquired acl "+fmt.Sprintf(format, args...)) }
	for _, path := range append(topDirectories, "/project") {
		if missing(path) {
			add("mkdir %s", path)
		}
	}
	for _, role := range roles {
		if missing(role) {
			add("create %s", role)
		}
	}
	// All clauses along a path must be met, so a copy on each directory permits exactly what the
	// clause on "/" did.
	for _, top := range topDirectories {
		for _, a := range inherited {
			add("clause %s --op Admin%s", top, clauseFlags(a))
		}
	}
	// Give the administrators access to /resource and /project, unless a clause for the operation is already there.
	for _, want := range []struct{ path, operation, local string }{
		{"/resource", "Read", " --local"}, {"/resource", "Write", ""}, {"/resource", "Admin", ""},
		{"/project", "Read", " --local"}, {"/project", "Write", " --local"}, {"/project", "Admin", " --local"},
	} {
		if slices.ContainsFunc(nodes[want.path].GetAnnotations(), func(a *pb.Annotation) bool { return a.GetClause().GetOperation() == want.operation }) {
			continue
		}
		for _, a := range adminClauses {
			step := fmt.Sprintf("clause %s --op %s%s%s", want.path, want.operation, clauseFlags(a), want.local)
			if !slices.Contains(steps, "acquired acl "+step) {
				add("%s", step)
			}
		}
	}
	// Make the clauses on "/" local last. That way nobody is locked out in between, and if the operator stops halfway,
	// the next run of upgrade still finds the remaining steps.
	for _, a := range inherited {
		add("clause / --op Admin%s --local --unique %d", clauseFlags(a), a.Unique)
	}
	return steps, nil
}

// clauseFlags returns the flags of `acl clause` that reproduce a clause's roles, default mark and validity period.
func clauseFlags(a *pb.Annotation) (flags string) {
	clause := a.GetClause()
	if len(clause.Sets) == 0 {
		flags = " --everyone"
	}
	for _, set := range clause.Sets {
		if len(set.Roles) == 0 {
			flags = " --nobody"
			break
		}
		var roles []string
		for _, role := range set.Roles {
			roles = append(roles, role.Path)
		}
		flags += " --to " + strings.Join(roles, ",")
	}
	if clause.GetIsDefault() {
		flags += " --default"
	}
	if a.StartUnixNanos != 0 {
		flags += " --start " + cli.FormatNanos(a.StartUnixNanos)
	}
	if a.EndUnixNanos != 0 {
		flags += " --end " + cli.FormatNanos(a.EndUnixNanos) + " --end-widens"
	}
	return flags
}

package acl

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
)

const (
	// maxDefaultWarnings is how many default clauses one command warns of.
	maxDefaultWarnings = 10
	// maxNamedGrants is how many grants one warning names.
	maxNamedGrants = 5
	// maxListedPaths is for how many paths one command asks the cluster for grants.
	maxListedPaths = 200
)

// warnOfGrantsAbove warns if the changes write a default clause (an access rule that grants bypass) below an existing
// or planned grant. The author may expect the clause to make a directory private, but the holders of the inherited
// grant keep their access.
func warnOfGrantsAbove(ctx context.Context, c *client.Client, cmd *cobra.Command, changes []*pb.Change) {
	grants := newPlannedGrants(c, changes)
	warned := 0
	for _, change := range changes {
		clause := change.GetAnnotate().GetAnnotation().GetClause()
		p, err := path.Parse(change.GetAnnotate().GetPath())
		if err != nil || !clause.GetIsDefault() || p == path.Root {
			continue
		}
		if len(grants.listed) == maxListedPaths {
			cli.Warn(cmd, fmt.Sprintf("only the defaults on the first %d paths were checked for grants above them: see acquired permission list", maxListedPaths))
			return
		}
		passing, err := grants.above(ctx, p, clause.Operation)
		switch {
		case err != nil:
			cli.Warn(cmd, fmt.Sprintf("the grants above %s bypass its default clauses, but could not be listed: %v", p, err))
			return
		case len(passing) == 0:
			continue
		case warned == maxDefaultWarnings:
			cli.Warn(cmd, `more default clauses than those listed are bypassed by grants on parent paths: see "acquired permission list"`)
			return
		}
		warned++
		cli.Warn(cmd, fmt.Sprintf("these grants above %s still bypass its default clause for %s: %s. To keep their holders out, move the grants further down, or use a clause that is not a default",
			p, clause.Operation, nameGrants(passing, p)))
	}
}

func nameGrants(grants []grantKey, p path.Path) string {
	var names []string
	for _, grant := range grants[:min(len(grants), maxNamedGrants)] {
		names = append(names, fmt.Sprintf("to %s on %s", grant.to, grant.path))
	}
	if more := len(grants) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("and %d more (acquired permission list %s --inherited)", more, p))
	}
	return strings.Join(names, ", ")
}

type grantKey struct{ path, operation, to string }

// plannedGrants finds the grants that a cluster will have after some changes.
type plannedGrants struct {
	client    *client.Client
	isCreated map[path.Path]bool
	added     map[path.Path][]grantKey
	// isReplaced has the grants that the changes revoke or write.
	isReplaced map[grantKey]bool
	// listed caches the grants and denials that apply to each existing node before the changes.
	listed map[path.Path][]Permission
}

func newPlannedGrants(c *client.Client, changes []*pb.Change) *plannedGrants {
	g := &plannedGrants{
		client: c, isCreated: map[path.Path]bool{}, added: map[path.Path][]grantKey{},
		isReplaced: map[grantKey]bool{}, listed: map[path.Path][]Permission{},
	}
	for _, change := range changes {
		var replaced []grantKey
		switch change := change.Change.(type) {
		case *pb.Change_Create:
			g.isCreated[path.Path(change.Create.Path)] = true
		case *pb.Change_Revoke:
			replaced = grantKeys(change.Revoke.Path, change.Revoke.Operations, change.Revoke.To)
		case *pb.Change_Grant:
			replaced = grantKeys(change.Grant.Path, change.Grant.Operations, change.Grant.To)
			at := path.Path(change.Grant.Path)
			g.added[at] = append(g.added[at], replaced...)
		}
		for _, key := range replaced {
			g.isReplaced[key] = true
		}
	}
	return g
}

func grantKeys(p string, operations, subjects []string) (keys []grantKey) {
	for _, operation := range operations {
		for _, to := range subjects {
			keys = append(keys, grantKey{p, operation, subjectText(to)})
		}
	}
	return keys
}

// above returns the grants of an operation on the directories above a path.
func (g *plannedGrants) above(ctx context.Context, p path.Path, operation string) (grants []grantKey, err error) {
	existing, err := g.applyingToday(ctx, p)
	if err != nil {
		return nil, err
	}
	for _, one := range existing {
		key := grantKey{one.Path, one.Operation, one.To}
		if !one.Denied && one.Path != string(p) && !g.isReplaced[key] {
			grants = append(grants, key)
		}
	}
	for directory := range p.Parent().Ancestors() {
		grants = append(grants, g.added[directory]...)
	}
	return slices.DeleteFunc(grants, func(grant grantKey) bool { return grant.operation != operation }), nil
}

// applyingToday returns the grants and denials that apply to a path before the changes. For a node that is yet to be
// created, it asks about the nearest existing ancestor.
func (g *plannedGrants) applyingToday(ctx context.Context, p path.Path) (_ []Permission, err error) {
	for g.isCreated[p] {
		p = p.Parent()
	}
	if _, ok := g.listed[p]; !ok {
		g.listed[p], _, err = ListPermissions(ctx, g.client, &cli.ListFlags{}, &pb.ListPermissionsRequest{Path: string(p), Inherited: true})
	}
	return g.listed[p], err
}

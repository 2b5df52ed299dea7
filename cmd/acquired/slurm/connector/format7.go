package connector

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"acquired/cmd/acquired/importer/imported"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// The connector of format 7 gave a new member the Priority and extra QOS that all earlier users had. It kept no
// record of that, so these functions infer it from the order of Slurm's association ids.

// reportCopiedPrivileges names the members who may have such a copy. It leaves out those whom an import found in Slurm.
func (r *round) reportCopiedPrivileges(ctx context.Context, ids AssociationIDs) error {
	for _, p := range r.layout.projects {
		if !r.saved.isManaged(p.account) {
			continue
		}
		copied := r.accounts.copiedPrivileges(p.account, ids)
		if len(copied) == 0 {
			continue
		}
		node, err := r.client.Acl.Describe(ctx, &pb.DescribeRequest{Path: p.Path})
		if err != nil && !errors.Is(err, fault.NotFound) && !errors.Is(err, fault.Denied) {
			return err
		}
		recorded := imported.ParseLists(node.GetAnnotations(), imported.AssociationsTag)
		for user, privileges := range copied {
			wasImported := slices.ContainsFunc(ids.Of(p.account, user), func(id string) bool { return recorded.Has(r.cluster, id) })
			if _, isMember := p.members[user]; isMember && !wasImported {
				r.layout.problem("%s in %s has %s, which an earlier connector may have copied from other users: remove that, or move it to the account",
					user, p.account, strings.Join(privileges, " and "))
			}
		}
	}
	return nil
}

// copiedPrivileges returns, by user, the privileges that all earlier users of an account have too. The first
// user is compared with those of the account above. What users have there themselves is no copy.
func (all accounts) copiedPrivileges(name string, ids AssociationIDs) map[string][]string {
	users := all.usersByAge(name, ids)
	if len(users) == 0 {
		return nil
	}
	defaults := all.defaultsFor(name)
	shared := privilegesOf(all[name].users[users[0]], defaults)
	if len(shared) == 0 {
		return nil
	}
	above := all.usersAbove(name, ids)
	copied := make(map[string][]string)
	for i, user := range users {
		shared = intersect(shared, privilegesOf(all[name].users[user], defaults))
		suspect := without(shared, privilegesOf(above[user], defaults))
		if i == 0 {
			suspect = heldByAll(above, suspect, defaults)
		}
		if len(suspect) > 0 {
			copied[user] = suspect
		}
	}
	return copied
}

// heldByAll returns those of some privileges that all users have, or nil if there are no users.
func heldByAll(users map[string][]*association, privileges []string, defaults limits) []string {
	if len(users) == 0 {
		return nil
	}
	for _, associations := range users {
		privileges = intersect(privileges, privilegesOf(associations, defaults))
	}
	return privileges
}

// usersAbove returns the users that Slurm has in the nearest account above that has any, except root.
func (all accounts) usersAbove(name string, ids AssociationIDs) map[string][]*association {
	for _, above := range all.lineage(name)[1:] {
		users := maps.Clone(all[above].users)
		maps.DeleteFunc(users, func(user string, _ []*association) bool { return len(ids.Of(above, user)) == 0 })
		if len(users) > 0 && above != "root" {
			return users
		}
	}
	return nil
}

// usersByAge returns the users that Slurm has in an account, in the order in which they were added.
func (all accounts) usersByAge(name string, ids AssociationIDs) []string {
	if all[name] == nil {
		return nil
	}
	firstID := make(map[string]int)
	for user := range all[name].users {
		for _, text := range ids.Of(name, user) {
			id, _ := strconv.Atoi(text)
			firstID[user] = min(id, cmp.Or(firstID[user], math.MaxInt))
		}
	}
	return slices.SortedFunc(maps.Keys(firstID), func(a, b string) int { return cmp.Compare(firstID[a], firstID[b]) })
}

// privilegesOf returns the Priority and the extra QOS of a user's associations, as a message names them.
func privilegesOf(associations []*association, defaults limits) (privileges []string) {
	for _, a := range associations {
		if priority := a.others["Priority"]; priority != "" && magnitude(priority) > magnitude(defaults["Priority"]) {
			privileges = append(privileges, "Priority="+priority)
		}
		for _, name := range a.others.extraQOS(defaults) {
			privileges = append(privileges, "the QOS "+name)
		}
	}
	slices.Sort(privileges)
	return slices.Compact(privileges)
}

func intersect(a, b []string) []string { return without(a, without(a, b)) }

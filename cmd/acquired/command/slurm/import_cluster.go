package slurm

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/importer/imported"
	"acquired/cmd/acquired/importer/portal"
)

// An import gives access only to the Slurm cluster that it reads. It confines projects and members to a cluster with
// the annotation imported.OnlyTag, so that the connectors of other clusters do not add them.

// otherCluster returns another cluster that a project is on, or "". It prefers the first on which it has an account.
func (im *importer) otherCluster(project string) (cluster string) {
	for _, a := range im.allAccounts.Accounts {
		if a.Project != project || strings.EqualFold(a.Cluster, im.cluster) {
			continue
		}
		if a.Account != "" {
			return a.Cluster
		}
		cluster = a.Cluster
	}
	return cluster
}

// confineProject keeps the connectors of other clusters from adding an account for a new project.
func (im *importer) confineProject(ctx context.Context, project string) error {
	if im.DryRun {
		return nil
	}
	lists := imported.Lists{}
	lists.Add(im.cluster, imported.All)
	return lists.Store(ctx, im.client, project, imported.OnlyTag)
}

// confineMembers handles a project that is also on another cluster. It confines the new members to this cluster. On the
// first import, it also confines existing members who are not users of the account to the other cluster. It must run
// before the members are added and the account is bound, because a running connector acts on both.
func (im *importer) confineMembers(ctx context.Context, result *importedAccount, users []string, r *roster) error {
	r.confined = imported.ParseLists(r.annotations, imported.OnlyTag)
	other := im.otherCluster(result.Project)
	if other == "" {
		return nil
	}
	joining, err := im.joiningMembers(ctx, result, users, r)
	if err != nil {
		return err
	}
	var absent []string
	if im.isFirstImport(result.Account, users, r) && !portal.DecidesMembers(r.annotations) {
		absent = im.absentMembers(result.Project, users, r)
	}
	r.confined.Add(im.cluster, joining...)
	r.confined.Add(other, absent...)
	if !im.DryRun {
		if err := r.confined.Store(ctx, im.client, result.Project, imported.OnlyTag); err != nil {
			return err
		}
	}
	im.confined += len(joining)
	result.KeptOff = absent
	return nil
}

// isFirstImport reports whether an account has been neither imported nor managed yet. Later, a member whom
// the account lacks may only be waiting for the connector.
func (im *importer) isFirstImport(account string, users []string, r *roster) bool {
	hasImportedUsers := len(r.associations[strings.ToLower(im.cluster)]) > 0
	if hasImportedUsers || im.managed[account] {
		return false
	}
	// An account may have been bound by hand. Without users, its binding is the only trace of an earlier import.
	return len(users) > 0 || im.bound[account] == ""
}

// joiningMembers returns the principals that the import will add to a project.
func (im *importer) joiningMembers(ctx context.Context, result *importedAccount, users []string, r *roster) (joining []string, err error) {
	for _, user := range users {
		principal, err := im.principalOf(user)
		if err != nil || im.isMember(user, r) { // importUser reports the error
			continue
		}
		reason, err := im.whyLeftOut(ctx, result, principal, r)
		if err != nil {
			return nil, err
		}
		if reason == "" {
			joining = append(joining, principal)
		}
	}
	return joining, nil
}

// absentMembers returns the people in a project who are not among an account's users. It leaves out people whom an
// annotation already restricts, because a second restriction would lock them out of both clusters, or outlast a
// portal's restriction.
func (im *importer) absentMembers(project string, users []string, r *roster) (absent []string) {
	present := im.candidatesFor(users)
	for _, principal := range r.members {
		isRestricted := len(r.confined.ClustersNaming(principal)) > 0 || im.noJobs[project].Has(im.cluster, principal)
		if strings.HasPrefix(principal, "/user/") && !present[principal] && !isRestricted {
			absent = append(absent, principal)
		}
	}
	return absent
}

// candidatesFor returns the principals that some Slurm users could be.
func (im *importer) candidatesFor(users []string) map[string]bool {
	principals := make(map[string]bool)
	for _, user := range users {
		for _, principal := range im.names.Candidates(user) {
			principals[principal] = true
		}
	}
	return principals
}

func (im *importer) isConfinedElsewhere(principal string, r *roster) bool {
	return slices.ContainsFunc(r.confined.ClustersNaming(principal), func(cluster string) bool {
		return cluster != imported.All && !strings.EqualFold(cluster, im.cluster)
	})
}

func (im *importer) printConfined(w io.Writer) {
	if im.confined > 0 {
		fmt.Fprintf(w, "The annotation %s limits %s to the cluster %s\n", imported.OnlyTag, cli.Count(im.confined, "new member"), im.cluster)
	}
	for _, a := range im.Accounts {
		if len(a.KeptOff) > 0 {
			fmt.Fprintf(w, "The annotation %s keeps these members of %s off the cluster %s: %s\n",
				imported.OnlyTag, cli.Printable(a.Project), im.cluster, cli.Printable(strings.Join(a.KeptOff, ", ")))
			fmt.Fprintln(w, "To admit one of them, add the user to the account with sacctmgr")
		}
	}
}

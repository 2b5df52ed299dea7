package portal

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"acquired/cmd/acquired/importer/award"
	"acquired/cmd/acquired/slurm/accountmap"
	"acquired/proto/fault"
)

// resolveAccounts replaces each row's project name, which may be a Slurm account, with the project's path.
func (p *planner) resolveAccounts(ctx context.Context, projects, others []row) (err error) {
	p.accounts, err = accountmap.Read(ctx, p.client, accountmap.AllClusters)
	if err != nil {
		return err
	}
	p.namesakes, err = accountmap.ReadNamesakes(ctx, p.client)
	if err != nil {
		return err
	}
	listed := listedProjects(projects, p.accounts)
	// The first row with a name resolves it, so that the name means the same project in all files.
	resolved := make(map[string]string)
	for _, r := range slices.Concat(projects, others) {
		name := r.Cells["project"]
		if projectPath(r) == "" {
			continue
		}
		if resolved[name] == "" {
			resolved[name], err = p.resolveAccount(ctx, r, listed)
			if err != nil {
				return err
			}
		}
		r.Cells["project"] = resolved[name]
	}
	return nil
}

// resolveAccount returns the path of a row's project. In an export, an account that an administrator has bound
// takes precedence, because the connector uses that binding. Otherwise a project with exactly that name does,
// even if a row has yet to create it.
func (p *planner) resolveAccount(ctx context.Context, r row, listed map[string]bool) (string, error) {
	name, literal := r.Cells["project"], projectPath(r)
	existing, err := p.find(ctx, literal)
	if isFatal(ctx, err) {
		return "", err
	}
	if err != nil { // planning reports it for the row
		return literal, nil
	}
	var owners []string
	if !listed[literal] {
		owners = p.accounts.Projects(accountmap.AllClusters, name)
	}
	if r.isExported() && len(owners) == 1 && p.isBound(name) {
		return p.preferBound(r, owners[0], existing), nil
	}
	if r.isExported() && len(owners) == 0 {
		owners = p.namesakes.Of(name)
	}
	if existing != nil || len(owners) == 0 {
		return literal, nil
	}
	if len(owners) > 1 {
		return "", fault.Invalid.New("%s, line %d: the Slurm account %s could be %s: write the project's path",
			r.file, r.Line, name, strings.Join(owners, " or "))
	}
	return owners[0], nil
}

// isBound reports whether an administrator has bound a Slurm account to a project.
func (p *planner) isBound(account string) bool {
	for _, a := range p.accounts.Accounts {
		if a.BoundBy == "administrator" && strings.EqualFold(a.Account, account) {
			return true
		}
	}
	return false
}

// preferBound chooses between owner, the project that a row's account is bound to, and a project with the
// account's name. It returns owner, unless an earlier import has funded the other.
func (p *planner) preferBound(r row, owner string, namesake *project) string {
	chosen := owner
	if namesake != nil && namesake.path != owner {
		if slices.ContainsFunc(namesake.allocations, award.FromPortal) {
			chosen = namesake.path
		}
		p.Warnings = append(p.Warnings, fmt.Sprintf("%s:%d: the Slurm account %s belongs to %s, not %s; the rows go to %s unless you write a path",
			r.file, r.Line, r.Cells["project"], owner, namesake.path, chosen))
	}
	p.foundByAccount[chosen] = chosen == owner
	return chosen
}

// listedProjects returns the paths of the rows of --projects whose names are not assigned Slurm accounts. It
// ignores accounts that a manager could have chosen, because that manager could otherwise take the allocations
// of a project that is about to be created.
func listedProjects(rows []row, accounts *accountmap.Map) map[string]bool {
	assigned := make(map[string]bool)
	for _, a := range accounts.Accounts {
		if a.BoundBy == "administrator" || a.Account == accountmap.DefaultAccount(a.Project) {
			assigned[a.Account] = true
		}
	}
	listed := make(map[string]bool)
	for _, r := range rows {
		if !assigned[strings.ToLower(r.Cells["project"])] {
			listed[projectPath(r)] = true
		}
	}
	return listed
}

package console

import (
	"html"
	"path"
	"strings"
)

// The account of an allocation is named by a number, such as allocation-10, so pages add the allocation's project.

// allocationLink matches a link to such an account. Users' text cannot match, because it is escaped.
var allocationLink = lazyRegexp(`<a href="/accounts(/[^"?]*/allocation-\d+)">.*?</a>`)

// projectOfAccount returns the project whose allocation an account holds, or "" if there is none that the user can see.
func (v *visit) projectOfAccount(account string) string {
	id, isAllocation := strings.CutPrefix(path.Base(account), "allocation-")
	if !isAllocation {
		return ""
	}
	a, _ := v.allocationByID(id) // the account's own name will do
	if a.GetAccount() != account {
		return ""
	}
	return a.Project
}

// nameAllocationLinks adds the project to each link to an allocation's account.
func (v *visit) nameAllocationLinks(page string) string {
	projects := make(map[string]string)
	return allocationLink().ReplaceAllStringFunc(page, func(link string) string {
		account := "/account" + html.UnescapeString(allocationLink().FindStringSubmatch(link)[1])
		project, isKnown := projects[account]
		if !isKnown {
			project = strings.TrimPrefix(v.projectOfAccount(account), "/project/")
			projects[account] = project
		}
		if project == "" {
			return link
		}
		return link + " <small>of " + html.EscapeString(project) + "</small>"
	})
}

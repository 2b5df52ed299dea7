package person

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	pb "acquired/proto/acquired/v1"
)

// The warnings in this file are shown after a change that has already succeeded. The functions therefore return no
// error: if a query fails, the warning is empty.

// DisabledWarning returns a warning if the user who is to manage a project is disabled, and otherwise "".
func DisabledWarning(ctx context.Context, people pb.PeopleClient, principal string) string {
	if principal == "" {
		return ""
	}
	matches, err := Match(ctx, people, []string{principal})
	if err != nil || !matches[0].Person.GetDisabled() {
		return ""
	}
	user := matches[0].Person
	return "the user " + cmp.Or(user.DisplayName, user.Login) + " is disabled, and cannot log in to manage the project"
}

// DisabledAmong returns a warning that names the disabled users among the given paths and logins, or "" if there
// are none. It skips a name that ends in a remark, such as "(removed)".
func DisabledAmong(ctx context.Context, people pb.PeopleClient, names ...string) string {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == "" || strings.HasSuffix(name, ")") })
	slices.Sort(names)
	matches, _ := Match(ctx, people, slices.Compact(names))
	var disabled []string
	for _, match := range matches {
		if match.Person.GetDisabled() && !slices.Contains(disabled, Describe(match.Person)) {
			disabled = append(disabled, Describe(match.Person))
		}
	}
	switch len(disabled) {
	case 0:
		return ""
	case 1:
		return "the user " + disabled[0] + " is disabled, and cannot log in"
	}
	return "these users are disabled, and cannot log in: " + strings.Join(disabled, ", ")
}

// ManagerWarning returns a warning that names the projects that a disabled user still manages, or "".
func ManagerWarning(ctx context.Context, projects pb.ProjectClient, principal string) string {
	// A principal has at most 256 roles, so one page has all its projects.
	res, _ := projects.Projects(ctx, &pb.ProjectsRequest{Member: principal, Limit: 1000})
	var managed []string
	for _, p := range res.GetProjects() {
		if p.Manager == principal {
			managed = append(managed, p.Path)
		}
	}
	if len(managed) == 0 {
		return ""
	}
	return "the user still manages " + someOf(managed) + ": name another manager"
}

// AddressWarning returns a warning if users other than principal have the same e-mail address, and otherwise "".
func AddressWarning(ctx context.Context, people pb.PeopleClient, principal, address string) string {
	if address == "" {
		return ""
	}
	matches, err := Match(ctx, people, []string{address})
	if err != nil || matches[0].Reason != "ambiguous" {
		return ""
	}
	var others []string
	for _, p := range matches[0].Candidates {
		if p.Path != principal {
			others = append(others, Describe(p))
		}
	}
	return "the address " + address + " also belongs to " + someOf(others) + ", so it no longer names one person in forms and class lists"
}

// someOf lists the first few names, and counts the rest.
func someOf(names []string) string {
	const most = 5
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return strings.Join(names[:most], ", ") + " and " + strconv.Itoa(len(names)-most) + " more"
}

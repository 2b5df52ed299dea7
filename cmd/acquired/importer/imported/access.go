package imported

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"acquired/cmd/acquired/cli"
)

// An AccessChange lists the projects through which a Unix user gains, loses and keeps access to a cluster.
type AccessChange struct {
	User  string   `json:"user"`
	Gains []string `json:"gains,omitempty"`
	Loses []string `json:"loses,omitempty"`
	// Keeps is set only with Loses.
	Keeps []string `json:"keeps,omitempty"`
}

// Access has the projects in which each Unix user can submit jobs.
type Access map[string][]string

// Add records that a user can submit jobs in a project.
func (a Access) Add(user, project string) {
	user = strings.ToLower(user)
	if position, found := slices.BinarySearch(a[user], project); !found {
		a[user] = slices.Insert(a[user], position, project)
	}
}

// CompareAccess returns the users whose access differs, sorted by name.
func CompareAccess(before, after Access) (changes []AccessChange) {
	users := slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after))
	slices.Sort(users)
	for _, user := range slices.Compact(users) {
		change := AccessChange{User: user, Gains: without(after[user], before[user]), Loses: without(before[user], after[user])}
		if len(change.Loses) > 0 {
			change.Keeps = without(before[user], change.Loses)
		}
		if len(change.Gains) > 0 || len(change.Loses) > 0 {
			changes = append(changes, change)
		}
	}
	return changes
}

func without(projects, others []string) []string {
	return slices.DeleteFunc(slices.Clone(projects), func(project string) bool { return slices.Contains(others, project) })
}

// PrintAccess prints a line for each user who gains access, and then for each who loses some.
func PrintAccess(w io.Writer, changes []AccessChange) {
	for _, c := range changes {
		if len(c.Gains) > 0 {
			fmt.Fprintf(w, "%s gains access through %s\n", cli.Printable(c.User), strings.Join(c.Gains, ", "))
		}
	}
	for _, c := range changes {
		if len(c.Loses) == 0 {
			continue
		}
		remaining := "no other project"
		if others := slices.Concat(c.Keeps, c.Gains); len(others) > 0 {
			remaining = strings.Join(others, ", ")
		}
		fmt.Fprintf(w, "%s loses access through %s, and has %s\n", cli.Printable(c.User), strings.Join(c.Loses, ", "), remaining)
	}
}

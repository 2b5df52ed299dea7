// Package unixname decides which principal a Unix user is, for the Slurm connector and both importers.
//
// A Unix user matches the principal who has been assigned that Unix name. Failing that, it matches the only principal
// without a Unix name whose path ends in the user's name, so ada matches /user/uni/ada. Letter case is ignored.
// A guest must be assigned a name.
package unixname

import (
	"cmp"
	"context"
	"path"
	"strings"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Index has principals by the Unix names that they have or could get. The zero value is empty.
type Index struct {
	// holders maps a lower-case Unix name to its principal, and names maps a principal to its Unix name. unnamed lists
	// the principals without a Unix name, by the last segment of their path in lower case.
	holders map[string]string
	unnamed map[string][]string
	names   map[string]string
	// disabled and directory are set only by Read.
	directory string
	disabled  map[string]bool
}

// Read indexes all principals who have a Unix name, and the others in a directory.
func Read(ctx context.Context, c *client.Client, directory string) (*Index, error) {
	index := &Index{directory: directory, disabled: make(map[string]bool)}
	for page, err := range client.Pages(ctx, c.Identity.Principals, &pb.PrincipalsRequest{Limit: 1000}) {
		if err != nil {
			return nil, err
		}
		for _, p := range page.Principals {
			index.disabled[p.Path] = p.Disabled
			if p.UnixName != "" || strings.HasPrefix(p.Path, directory+"/") {
				index.Add(p.Path, p.UnixName)
			}
		}
	}
	return index, nil
}

// Add records a principal with its Unix name, which may be empty.
func (x *Index) Add(principal, name string) {
	if x.names == nil {
		x.holders = make(map[string]string)
		x.unnamed = make(map[string][]string)
		x.names = make(map[string]string)
	}
	if name == "" {
		login := strings.ToLower(path.Base(principal))
		x.unnamed[login] = append(x.unnamed[login], principal)
		return
	}
	x.holders[strings.ToLower(name)] = principal
	x.names[principal] = name
}

// NameOf returns the Unix name that a principal has or could get, in lower case.
func (x *Index) NameOf(principal string) string {
	return strings.ToLower(cmp.Or(x.names[principal], path.Base(principal)))
}

// HasName reports whether a principal's Unix name is stored.
func (x *Index) HasName(principal string) bool { return x.names[principal] != "" }

// IsGuest reports whether a principal is in an identity provider's directory of guests. Guests can choose their own
// logins, so their paths say nothing about Unix users.
func IsGuest(principal string) bool { return strings.HasSuffix(path.Dir(principal), "-guests") }

func (x *Index) isUnnamedGuest(principal string) bool {
	return IsGuest(principal) && !x.HasName(principal)
}

// CanSubmit reports whether a membership gives a principal access to Slurm: it is an enabled user who has or can get
// a Unix name, and nobody else has that name.
func (x *Index) CanSubmit(principal string) bool {
	if x.isUnnamedGuest(principal) {
		return false
	}
	holder := x.holders[x.NameOf(principal)]
	return strings.HasPrefix(principal, "/user/") && !x.disabled[principal] && (holder == "" || holder == principal)
}

// Candidates returns the principals that a Unix user could be.
func (x *Index) Candidates(user string) []string {
	user = strings.ToLower(user)
	if holder := x.holders[user]; holder != "" {
		return []string{holder}
	}
	return x.unnamed[user]
}

// Find returns the principal of a Unix user, or "" if there is none. It returns an error if there are several
// candidates. It also refuses to match a guest by login alone, because guests can choose their own logins.
func (x *Index) Find(user string) (string, error) {
	candidates := x.Candidates(user)
	switch len(candidates) {
	case 0:
		return "", nil
	case 1:
		// An import that was told to keep Slurm's users in such a directory must find them there again.
		if x.isUnnamedGuest(candidates[0]) && path.Dir(candidates[0]) != x.directory {
			return "", fault.Conflict.New(`cannot match the Unix user %[2]s to the guest %[1]s, because guests can choose their own login: assign it with "acquired identity set-unix-name"`, candidates[0], user)
		}
		return candidates[0], nil
	}
	return "", fault.Conflict.New(`the Unix user %s could be %s: choose one with "acquired identity set-unix-name PRINCIPAL %s"`,
		user, strings.Join(candidates, " or "), user)
}

// FindOr is Find with a principal to fall back on, which must not have another Unix name.
func (x *Index) FindOr(user, fallback string) (string, error) {
	principal, err := x.Find(user)
	if err != nil || principal != "" {
		return principal, err
	}
	if name := x.NameOf(fallback); !strings.EqualFold(name, user) {
		return "", fault.Conflict.New(`%s has the Unix name %s, not %s: assign that name to another principal with "acquired identity set-unix-name"`, fallback, name, user)
	}
	return fallback, nil
}

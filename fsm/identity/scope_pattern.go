package identity

import (
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// An external token issuer maps OAuth scopes to roles. This file lets one mapping cover many scopes through a
// wildcard. For example, if "abacus.usage.*.write" maps to "/role/usage/*/write", a token with the scope
// "abacus.usage.lab.write" holds /role/usage/lab/write.

// star is the wildcard. It matches one dot-separated part of a scope, which then replaces the star in the role. If
// the role has no star, a star in the scope is an ordinary character.
const star = "*"

// isPattern reports whether a role contains the wildcard, which no real path can.
func isPattern(role path.Path) bool { return strings.Contains(string(role), star) }

// parseRole parses the role or role pattern that a scope maps to.
func parseRole(scope, name string) (path.Path, error) {
	before, after, ok := strings.Cut(name, "/"+star)
	if !ok {
		return path.Parse(name)
	}
	folder, err := path.Parse(before)
	// Validate the pattern as a path, with "x" in place of the star.
	example, exampleErr := path.Parse(before + "/x" + after)
	switch {
	case err != nil || exampleErr != nil || after != "" && after[0] != '/':
		return "", fault.Invalid.New("invalid role pattern %.80q: it must be a path in which %s stands for one whole segment", name, star)
	case stars(scope) != 1:
		return "", fault.Invalid.New("scope %.80q gives the role pattern %.80q, so exactly one dot-separated part of the scope must also be %s", scope, name, star)
	}
	return folder + "/" + star + example[len(folder)+len("/x"):], nil
}

// stars returns how many dot-separated parts of a scope are the wildcard.
func stars(scope string) (n int) {
	for part := range strings.SplitSeq(scope, ".") {
		if part == star {
			n++
		}
	}
	return n
}

// needFor returns the permission that is required to map a scope to a role. For a pattern, that is ApplyRole on the
// directory above the star, which contains every role that the pattern can produce.
func needFor(role path.Path) command.Need {
	folder, _, _ := strings.Cut(string(role), "/"+star)
	return command.Need{Operation: command.ApplyRole, Path: path.Path(folder)}
}

// patternRoles returns the roles that the issuer's patterns produce for a scope. Patterns do not apply to a scope
// that has its own mapping. Project roles and roles that do not exist are left out.
func (i *Issuer) patternRoles(r kv.Reader, scope string) (names []string) {
	if slices.ContainsFunc(i.Scopes, func(s Scope) bool { return s.Name == scope }) {
		return nil
	}
	for _, s := range i.Scopes {
		part, ok := matchStar(s.Name, scope)
		if !ok {
			continue
		}
		for _, role := range s.Roles {
			if !isPattern(role) {
				continue
			}
			p, err := path.Parse(strings.Replace(string(role), star, part, 1))
			if err == nil && !tree.ProjectRoles.Covers(p) && tree.Find(r, p) != nil {
				names = append(names, string(p))
			}
		}
	}
	return names
}

// matchStar matches a scope against a pattern, and returns the part that the star matched. That part must not be
// empty or contain a slash, because it becomes one segment of a path.
func matchStar(pattern, scope string) (part string, ok bool) {
	want, got := strings.Split(pattern, "."), strings.Split(scope, ".")
	if len(want) != len(got) {
		return "", false
	}
	for n := range want {
		switch {
		case want[n] == star && !strings.Contains(got[n], "/"):
			part = got[n]
		case want[n] != got[n]:
			return "", false
		}
	}
	return part, part != ""
}

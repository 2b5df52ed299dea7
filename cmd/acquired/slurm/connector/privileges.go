package connector

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// A privilege is a Slurm setting of a user that goes beyond the account's. New members do not inherit privileges, even
// if all users have them: an account can have a single user, whose privilege may be a personal exception.

// dropPrivileges removes the Priority, limits and QOS that exceed an account's defaults. Grp limits stay:
// those of the account apply as well, so a user's can only restrict.
func (l limits) dropPrivileges(defaults limits) {
	if !l.hasLowerPriority(defaults) {
		delete(l, "Priority")
	}
	maps.DeleteFunc(l, func(name, value string) bool {
		return strings.HasPrefix(name, "Max") && defaults[name] != "" && magnitude(value) > magnitude(defaults[name])
	})
	l.dropExtraQOS(defaults)
}

// hasLowerPriority reports whether a user's Priority is below the account's, which makes it a restriction.
func (l limits) hasLowerPriority(defaults limits) bool {
	return l["Priority"] != "" && magnitude(l["Priority"]) < magnitude(defaults["Priority"])
}

// extraQOS returns the QOS that a user has and the account lacks. If the user has none of the account's, the
// list confines the user, and nothing in it is extra.
func (l limits) extraQOS(defaults limits) []string {
	ofUser := splitQOS(resolveQOS(defaults["QOS"], l["QOS"]))
	extra := without(ofUser, splitQOS(defaults["QOS"]))
	if len(extra) == len(ofUser) {
		return nil
	}
	return extra
}

func (l limits) dropExtraQOS(defaults limits) {
	extra := l.extraQOS(defaults)
	items := slices.DeleteFunc(splitQOS(l["QOS"]), func(item string) bool { return slices.Contains(extra, strings.TrimPrefix(item, "+")) })
	l["QOS"] = strings.Join(items, ",")
	// A copy of the account's list would not follow the account when it gets another QOS.
	if len(items) == 0 || len(extra) > 0 && hasSameItems(items, splitQOS(defaults["QOS"])) {
		delete(l, "QOS")
	}
	if !slices.Contains(extra, l["DefaultQOS"]) {
		return
	}
	delete(l, "DefaultQOS")
	// Without a default in the list, Slurm refuses the user, or every job that names no QOS.
	remaining := splitQOS(resolveQOS(defaults["QOS"], l["QOS"]))
	if !slices.Contains(remaining, cmp.Or(defaults["DefaultQOS"], "normal")) {
		l["DefaultQOS"] = remaining[0]
	}
}

func hasSameItems(a, b []string) bool { return len(without(a, b)) == 0 && len(without(b, a)) == 0 }

func without(items, others []string) []string {
	return slices.DeleteFunc(slices.Clone(items), func(item string) bool { return slices.Contains(others, item) })
}

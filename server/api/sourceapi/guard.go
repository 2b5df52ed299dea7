package sourceapi

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/server/auth/idp"
)

// This file protects users from losing access because of an incomplete LDAP search. A search can succeed and still
// miss entries, for example when the bind DN has lost a permission. If many users would lose access because entries
// or groups are absent, the sync holds those changes back until an admin confirms them with --force. It does the same
// for every loss caused by a group that has vanished or become empty. Changes that an entry states explicitly, such
// as a lock, an end date or new keys, always apply.

// fewLosses is the largest number of users whose loss of access never counts as a mass loss.
const fewLosses = 5

// isMany reports whether a loss affects both more than fewLosses users and more than a tenth of all users.
func isMany(losing, all int) bool { return losing > fewLosses && losing*10 > all }

// losses collects the access that an unguarded sync would remove because entries or groups are absent. A grant is a
// project membership or a role.
type losses struct {
	// active counts the enabled users before the sync, and holders those with a grant from the source.
	active, holders int
	// missing counts the users who would be disabled because their entry is gone. missingHolders counts the missing
	// users who have a grant.
	missing, missingHolders int
	// revoked has one element for each enabled user who would lose grants: the affected projects and roles.
	revoked [][]string
	// emptied has the groups that have vanished or lost all their members.
	emptied []emptiedGroup
	// unadmitted counts the users who would be disabled only because they are in no required group.
	unadmitted int
}

// held is the part of a sync that is held back until an admin confirms it with --force.
type held struct {
	// missing is set if users without an entry stay enabled.
	missing bool
	// unadmitted is set if users in no required group stay enabled.
	unadmitted bool
	// grants are the projects and roles that nobody loses.
	grants map[string]bool
	// reason explains the hold to the admin. It is empty if nothing is held back.
	reason string
}

func (l *losses) isEmpty() bool { return l.missing == 0 && l.unadmitted == 0 && len(l.revoked) == 0 }

// emptiedRequired returns the emptied groups that are required.
func (l *losses) emptiedRequired() (groups []emptiedGroup) {
	for _, group := range l.emptied {
		if group.required {
			groups = append(groups, group)
		}
	}
	return groups
}

// emptiedGiving returns the emptied groups that map to any of the targets, which are projects and roles.
func (l *losses) emptiedGiving(targets map[string]bool) (groups []emptiedGroup) {
	for _, group := range l.emptied {
		if slices.ContainsFunc(group.targets, func(target string) bool { return targets[target] }) {
			groups = append(groups, group)
		}
	}
	return groups
}

// noteLoss records the access that one account would lose. wasHolder is set if the account had a grant before the sync.
func (l *losses) noteLoss(want *statev1.SourceUser, o source.Outcome, wasHolder bool) {
	if want.Gone && o.Disabled {
		l.missing++
		if wasHolder {
			l.missingHolders++
		}
	}
	if !want.Locked && len(o.Revoked) > 0 {
		var targets []string
		for _, target := range o.Revoked {
			targets = append(targets, string(target))
		}
		l.revoked = append(l.revoked, targets)
	}
}

// suspicious returns the losses to hold back. mapped has the projects and roles for which a group was found.
func (l *losses) suspicious(content directoryContent, mapped map[string]bool) held {
	var h held
	var reasons []string
	users := content.users
	noUsers := !slices.ContainsFunc(users, func(u idp.User) bool { return u.ID != "" })
	// Missing users stay enabled if they are many, if the search found no usable entry, or if a fallback server was
	// read, which may not have received new entries yet.
	if isMany(l.missing, l.active) || isMany(l.missingHolders, l.holders) || noUsers && l.missing > 0 {
		h.missing = true
		reasons = append(reasons, fmt.Sprintf("%d of %d users would lose access because their entries are missing", l.missing, l.active))
	} else if content.fallback != "" && l.missing > 0 {
		h.missing = true
		reasons = append(reasons, fmt.Sprintf("%d of %d users would lose access because their entries are missing on the fallback server %s", l.missing, l.active, content.fallback))
	}
	h.unadmitted = h.missing
	if groups := l.emptiedRequired(); len(groups) > 0 && l.unadmitted > 0 {
		h.unadmitted = true
		reasons = append(reasons, fmt.Sprintf("%d of %d users would lose access because %s", l.unadmitted, l.active, describeEmptied(groups)))
	}
	noMembers := !slices.ContainsFunc(users, func(u idp.User) bool { return len(u.Memberships) > 0 })
	h.grants = l.suspiciousGrants(mapped, noMembers)
	if len(h.grants) > 0 {
		losing := l.countLosing(func(target string) bool { return h.grants[target] })
		targets := slices.Sorted(maps.Keys(h.grants))
		what := targets[0]
		if len(targets) > 1 {
			what += fmt.Sprintf(" and %d more", len(targets)-1)
		}
		if groups := l.emptiedGiving(h.grants); len(groups) > 0 {
			what += " (" + describeEmptied(groups) + ")"
		}
		reasons = append(reasons, fmt.Sprintf("%d of %d users with memberships or roles would lose access to %s", losing, l.holders, what))
	}
	h.reason = strings.Join(reasons, ", and ")
	return h
}

// suspiciousGrants returns the projects and roles whose removals are held back. noMembers means that the search found
// no user in any group, in which case all removals are held back.
func (l *losses) suspiciousGrants(mapped map[string]bool, noMembers bool) map[string]bool {
	losers := make(map[string]int)
	for _, targets := range l.revoked {
		for _, target := range targets {
			losers[target]++
		}
	}
	isMassLoss := isMany(len(l.revoked), l.holders)
	suspects := make(map[string]bool)
	for target, count := range losers {
		large, vanished := count > fewLosses, !mapped[target]
		// A target is suspect if two of these three hold: it loses more than fewLosses users, no group maps to it,
		// and the sync as a whole is a mass loss.
		if (large && vanished) || (isMassLoss && (large || vanished)) {
			suspects[target] = true
		}
	}
	// A grant does not record its group, so hold back every removal from the targets of an emptied group.
	for _, group := range l.emptied {
		for _, target := range group.targets {
			if losers[target] > 0 {
				suspects[target] = true
			}
		}
	}
	// The remaining removals apply, unless together they are also a mass loss.
	rest := l.countLosing(func(target string) bool { return !suspects[target] })
	if noMembers || isMany(rest, l.holders) {
		for target := range losers {
			suspects[target] = true
		}
	}
	return suspects
}

// countLosing returns how many users would lose one of the chosen projects and roles.
func (l *losses) countLosing(chosen func(target string) bool) (count int) {
	for _, targets := range l.revoked {
		if slices.ContainsFunc(targets, chosen) {
			count++
		}
	}
	return count
}

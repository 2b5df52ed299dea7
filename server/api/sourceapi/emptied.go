package sourceapi

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/server/auth/idp"
)

// This file detects LDAP groups that have vanished or lost all their members. Such a group may only have been
// renamed, and ending a membership cannot be undone, so the sync holds back the removals (see guard.go). To detect
// the change, each sync remembers the groups through which members have access. A group that has always been empty,
// or whose loss an admin has confirmed, is not remembered and holds nothing back.
//
// A remembered group is stored as a pin: a record that maps a name to the DN of a group. The pin points to the mapped
// or required group that gives the access. Its name is that group's DN, or "INNER > OUTER" if the members are in the
// group INNER, which is nested in the group OUTER that gives the access.

// nestedIn separates the two DNs in the name of a pin. It cannot occur in a canonical DN, where > is escaped.
const nestedIn = " > "

// maxDNKey is the longest result of dnKey, chosen so that two keys fit in the name of a pin. Real DNs can be longer,
// because a canonical DN uses six bytes for each Cyrillic letter.
const maxDNKey = 250

// dnKey returns a DN in lower case. The end of a long one is replaced by a hash, so that it still looks like a DN.
func dnKey(dn string) string {
	key := strings.ToLower(dn)
	if len(key) <= maxDNKey {
		return key
	}
	sum := sha256.Sum256([]byte(key))
	suffix := ",sha256=" + hex.EncodeToString(sum[:16])
	return key[:maxDNKey-len(suffix)] + suffix
}

// groupAccess is what a group gives its members.
type groupAccess struct {
	// targets are the projects and roles that it maps to.
	targets []string
	// required is set if it is one of the required groups.
	required bool
}

func (a groupAccess) isEmpty() bool { return !a.required && len(a.targets) == 0 }

// emptiedGroup is a group that has vanished or lost all its members, with the access that they had through it.
type emptiedGroup struct {
	dn string
	groupAccess
}

// findEmptiedGroups returns the remembered groups that are missing or empty, and remembers the groups that have
// members. Call it after readGroups, which decides which group each name refers to.
func (p *syncPlan) findEmptiedGroups(content directoryContent) (emptied []emptiedGroup) {
	hasMembers := make(map[string]bool)
	for _, user := range content.users {
		for _, group := range user.Memberships {
			hasMembers[dnKey(group.DN)] = true
		}
	}
	remembered, namesByDN := p.readPins()
	presentNames := namesStillHeld(content.groups, namesByDN)
	current := make(map[string]bool)
	for _, group := range content.groups {
		if !hasMembers[dnKey(group.DN)] {
			continue
		}
		for _, pin := range pinsOfMembers(group) {
			if p.accessOf(pin.Dn, presentNames).isEmpty() {
				continue
			}
			current[pin.Name] = true
			if p.source.PinnedGroup(p.tx, pin.Name) == nil {
				p.pin(pin)
			}
		}
	}
	for _, pin := range remembered {
		if current[pin.Name] {
			continue
		}
		// A nested group that still has members was removed from its outer group on purpose, so it does not count. A
		// directly mapped group counts even if it has members, because it has then lost its mapped name.
		dn, _, isNested := strings.Cut(pin.Name, nestedIn)
		if !isNested || !hasMembers[dn] {
			emptied = append(emptied, emptiedGroup{dn, p.accessOf(pin.Dn, namesByDN)})
		}
		// Forget the group, unless changes are held back: the next sync must then hold the same changes back.
		if p.hold.reason == "" {
			p.pin(&statev1.SourceGroup{Name: pin.Name})
		}
	}
	return emptied
}

// readPins returns the two kinds of pins: the remembered groups, and the pinned names by lower-case DN.
func (p *syncPlan) readPins() (remembered []*statev1.SourceGroup, namesByDN map[string][]string) {
	namesByDN = make(map[string][]string)
	for _, name := range slices.Collect(p.source.PinnedNames(p.tx)) {
		pin := p.source.PinnedGroup(p.tx, name)
		if source.IsDN(name) {
			remembered = append(remembered, pin)
			continue
		}
		dn := strings.ToLower(pin.Dn)
		namesByDN[dn] = append(namesByDN[dn], name)
	}
	return remembered, namesByDN
}

// namesStillHeld filters namesByDN down to the names that each group still has in the directory.
func namesStillHeld(groups []*idp.Group, namesByDN map[string][]string) map[string][]string {
	held := make(map[string][]string)
	for _, group := range groups {
		dn := strings.ToLower(group.DN)
		for _, name := range group.Names {
			if slices.Contains(namesByDN[dn], strings.ToLower(name.Text)) {
				held[dn] = append(held[dn], name.Text)
			}
		}
	}
	return held
}

// pinsOfMembers returns a pin for a group, and one for each group that contains it.
func pinsOfMembers(group *idp.Group) []*statev1.SourceGroup {
	pins := []*statev1.SourceGroup{{Name: dnKey(group.DN), Dn: group.DN}}
	for _, outer := range group.Within {
		pins = append(pins, &statev1.SourceGroup{Name: dnKey(group.DN) + nestedIn + dnKey(outer), Dn: outer})
	}
	return pins
}

// accessOf returns what a group gives through its DN and its names. The group need not exist.
func (p *syncPlan) accessOf(dn string, namesByDN map[string][]string) (access groupAccess) {
	names := append([]string{dn}, namesByDN[strings.ToLower(dn)]...)
	// Pinned names are in lower case, and a name that several groups share has no pin.
	ownName := idp.NameInDN(dn)
	if pin := p.pinned(ownName); pin == nil || strings.EqualFold(pin.Dn, dn) {
		names = append(names, ownName)
	}
	for _, name := range names {
		found, _ := p.mapper.Map(p.tx, name)
		access.targets = union(access.targets, found)
		access.required = access.required || p.isRequired(name)
	}
	return access
}

// describeEmptied names the first of some groups, and counts the rest.
func describeEmptied(groups []emptiedGroup) string {
	dns := make(map[string]bool)
	for _, group := range groups {
		dns[group.dn] = true
	}
	first := clipText(groups[0].dn)
	if len(dns) == 1 {
		return "the group " + first + " is missing, empty or renamed"
	}
	return fmt.Sprintf("the group %s and %d more are missing, empty or renamed", first, len(dns)-1)
}

package accessfile

import (
	"slices"

	"acquired/fsm/tree"
)

// This file keeps a load away from the data of identity sources. An identity source, such as an LDAP directory, creates
// users and syncs their items: roles, SSH keys, e-mail addresses and display names.

// An identity source writes at most one annotation with each of these tags.
const (
	tagEmail       = "email"
	tagDisplayName = "display-name"
)

// withoutSourced returns a node's items in the file (wanted) and in the cluster (left), except those that an
// identity source manages. If a load wrote such an item, no sync would ever remove it.
func (p *planner) withoutSourced(n *Node, have *clusterNode) (wanted, left []item) {
	var managed []item
	for _, h := range have.items {
		if h.source != "" {
			managed = append(managed, h)
		} else {
			left = append(left, h)
		}
	}
	isInFile := make([]bool, len(managed))
	for _, want := range n.items() {
		if at := slices.IndexFunc(managed, func(h item) bool { return sameContent(&want, &h) }); at >= 0 {
			isInFile[at] = true
			continue
		}
		same := slices.IndexFunc(left, func(h item) bool { return sameContent(&want, &h) })
		switch {
		case want.source != "" && same >= 0: // the source no longer manages it
			left = slices.Delete(left, same, same+1)
		case want.source != "":
			p.skippedForSource.add(n.Path, want.text)
		// No source manages this node.
		case have.link == nil:
			wanted = append(wanted, want)
		// The cluster has the same item, and no source manages it. The cluster's number takes precedence.
		case same >= 0:
			if want.tag != tagRole && want.unique != 0 {
				want.unique, want.pb.Unique = left[same].unique, left[same].unique
			}
			wanted = append(wanted, want)
		default:
			if reason := reasonToSkip(n, &want, have, managed); reason != "" {
				p.note(n.Path, "the "+want.text+" is left out: "+reason)
				continue
			}
			if want.unique != 0 && isSourceTag(want.tag) { // the source may have taken its number
				want.unique, want.pb.Unique = 0, 0
			}
			wanted = append(wanted, want)
		}
	}
	for i := range managed {
		if p.mode == Replace && !isInFile[i] {
			p.keptForSource.add(n.Path, managed[i].text)
		}
	}
	return wanted, left
}

func isSourceTag(tag string) bool {
	return tag == tree.TagSSHKey || tag == tagEmail || tag == tagDisplayName
}

// reasonToSkip returns the reason why an item from the file must not be added to a user that an identity source
// manages, or "" if it may be added. If the file names no source for the user, it was dumped by an older release, so
// any of its items may have come from the source.
func reasonToSkip(n *Node, want *item, have *clusterNode, managed []item) string {
	source := "identity source " + have.link.Source
	collides := slices.ContainsFunc(managed, func(h item) bool {
		return h.tag == want.tag && h.tag != tree.TagSSHKey && h.role == want.role
	})
	switch {
	case collides:
		return source + " manages it"
	case n.Source != "":
		return ""
	case want.tag == tagRole && slices.Contains(have.link.Withdrawn, string(want.role)):
		return source + " has withdrawn it; to give it anyway, use role grant"
	case want.unique != 0 && isSourceTag(want.tag):
		return source + " may have removed it since the dump; to add it anyway, remove its unique from the file"
	}
	return ""
}

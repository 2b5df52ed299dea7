package universe

import (
	"slices"

	"acquired/fsm/tree"
)

// The tags of which an identity source writes one annotation.
const (
	tagEmail       = "email"
	tagDisplayName = "display-name"
)

// withoutSourced returns the items of a node in the file and in the cluster, except those that an
// identity source manages. What a load wrote in a source's place, no sync would ever remove.
func (p *planner) withoutSourced(n *Node, have *had) (wanted, left []item) {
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
		case want.source != "" && same >= 0: // the source has let go of it since
			left = slices.Delete(left, same, same+1)
		case want.source != "":
			p.skippedForSource.add(n.Path, want.text)
		case have.link == nil:
			wanted = append(wanted, want)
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

// reasonToSkip says why a source's user does not get an unmarked item that it lacks, or returns "".
// A dump that does not mark the user is of an older release, and does not say who wrote what.
func reasonToSkip(n *Node, want *item, have *had, managed []item) string {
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

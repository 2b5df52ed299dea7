package source

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/tree"
)

// This file updates links during a restore. A link ties a principal to an account at an identity source. r.Backup
// is the state that is being restored, r.Cluster is the state that it replaces, and tx starts as a copy of the
// backup. r.SharedIndex is 0 if the two states have no history in common.

// restoreLinks links each restored principal to the accounts that it has in the cluster, because an identifier may
// have been unlinked or reassigned since the backup. The link's grants and texts stay as in the backup.
func restoreLinks(tx *command.Tx, r *command.Restore) {
	var updated []link
	for saved := range links.All(r.Backup) {
		current, ok := currentLink(r, saved)
		if !ok {
			current = withoutReassigned(r, saved)
		}
		if ids := saved.identifiers(); len(ids) > 0 {
			r.Count(linkKind, slices.Contains(current.identifiers(), ids[0]))
		}
		// A principal that the source disabled after the backup stays disabled. Keep the later time, so that the
		// source knows that it may enable the principal again.
		disabledAt := max(saved.disabledAt, current.disabledAt)
		if current.id != saved.id || disabledAt != saved.disabledAt || !current.known.equal(&saved.known) {
			links.Delete(tx.Tx, saved.linkKey)
			saved.id, saved.known, saved.disabledAt = current.id, current.known, disabledAt
			updated = append(updated, saved)
		}
	}
	// Copy the links that were created after the backup. Without them, a principal would look unused, and any
	// account with its name could take it over.
	for current := range links.All(r.Cluster) {
		n := current.principal.Find(r.Backup)
		if n != nil && tree.Counterpart(r, n) != nil && !slices.ContainsFunc(linksOf(r.Backup, n), current.hasSameSource) {
			current.principal, current.grants, current.texts = tree.RefTo(r.Backup, n.Path), nil, nil
			updated = append(updated, current)
		}
	}
	// Store the updated links, and take their identifiers away from any other link that has them.
	for _, l := range updated {
		for _, id := range l.identifiers() {
			if other, taken := findLink(tx, linkKey{l.directory, l.kind, id}); taken {
				other.dropIdentifier(tx, id)
			}
		}
		links.Put(tx.Tx, l)
	}
}

func (l link) hasSameSource(other link) bool {
	return l.directory == other.directory && l.kind == other.kind && (l.kind == LDAP || l.source == other.source)
}

// currentLink returns the cluster's link for the same principal and source as a link in the backup.
func currentLink(r *command.Restore, saved link) (link, bool) {
	n := saved.principal.Find(r.Backup)
	if n == nil {
		return link{}, false
	}
	all := linksOf(r.Cluster, tree.Counterpart(r, n))
	i := slices.IndexFunc(all, func(l link) bool { return l.linkKey == saved.linkKey })
	if i < 0 {
		i = slices.IndexFunc(all, saved.hasSameSource)
	}
	if i < 0 {
		return link{}, false
	}
	return all[i], true
}

// withoutReassigned is for a link in the backup that the cluster lacks. It returns the link without the identifiers
// that have since been reassigned to somebody else.
func withoutReassigned(r *command.Restore, saved link) link {
	ids := saved.identifiers()
	kept := slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
		other, taken := findLink(r.Cluster, linkKey{saved.directory, saved.kind, id})
		return taken && r.SharedIndex > 0 && slices.Contains(other.known.reassignable, id)
	})
	if len(kept) < len(ids) {
		saved.setIdentifiers(kept)
	}
	return saved
}

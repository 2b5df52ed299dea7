package drive

import (
	"iter"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	pb "acquired/proto/acquired/v1"
)

// This file finds the files that a restore would show to more people: through a public link, or by moving them back to
// another drive.

// RepublishedLinks describes the public links that serve a file in the restored state that they do not serve in the
// cluster, because it has been removed, replaced or moved away, or because the link is inactive.
func RepublishedLinks(r *command.Restore, restored kv.Reader) iter.Seq[*pb.RestoredAccess] {
	return func(yield func(*pb.RestoredAccess) bool) {
		if !identity.SameSeed(restored, r.Backup) { // no link's URL works any more
			return
		}
		for saved := range shares.All(restored) {
			current, isKnown := shares.Get(r.Cluster, saved.id)
			if !isKnown || !saved.isLink() {
				continue
			}
			chain, d, serves := saved.servesFiles(restored, r.Record.Time)
			if !serves {
				continue
			}
			note := "would serve files that were removed or replaced"
			if _, _, served := current.servesFiles(r.Cluster, r.Record.Time); !served {
				note = "had stopped working"
			} else if saved.version != none || hasAllFiles(r.Cluster, restored, chain.last()) {
				continue
			}
			id := saved.id.String()
			if !yield(&pb.RestoredAccess{Path: d.pathOf(chain), What: "link " + id, Note: note, Command: []string{"drive", "unshare", id}}) {
				return
			}
		}
	}
}

// servesFiles is like resolve, but reports whether files can be downloaded through the share.
func (s *share) servesFiles(r kv.Reader, now int64) (chain ancestorChain, d drive, serves bool) {
	chain, d, inactive := s.resolve(r, now)
	return chain, d, inactive == "" && s.allows(r, now, &d, command.Read)
}

// hasAllFiles reports whether each file at or below an item of the restored state is also there in the cluster, with
// the same content.
func hasAllFiles(cluster, restored kv.Reader, top *item) bool {
	isThere := func(_ string, saved *item) bool {
		if saved.folder {
			return true
		}
		current, exists := itemsByID.Find(cluster, saved.id)
		return exists && current.current.sha256 == saved.current.sha256 && loadChain(cluster, current).indexOf(top.id) >= 0
	}
	if !top.folder {
		return isThere("", top)
	}
	return walkFolder(restored, top.id, "", "", true, isThere)
}

// MovedItem is a file or folder that a restore moves back to another drive.
type MovedItem struct {
	// Path and Drive are those after the restore.
	Path  string
	Drive path.Path
	// CurrentDrive has the item before the restore, possibly in its trash.
	CurrentDrive path.Path
}

// MovedItems returns the files and folders that are in another drive in the cluster than in the restored state. It
// leaves out the contents of such a folder, and folders that have become drives.
func MovedItems(cluster, restored kv.Reader) iter.Seq[MovedItem] {
	return func(yield func(MovedItem) bool) {
		for saved := range items.All(restored) {
			if same, ok := items.Get(cluster, itemKey{saved.parent, saved.name}); ok && same.id == saved.id {
				continue
			}
			current, exists := itemsByID.Find(cluster, saved.id)
			if !exists || current.parent == saved.parent || current.drive != none {
				continue
			}
			chain := loadChain(restored, saved)
			to, isRestored := chain.driveOf(restored)
			from, isCurrent := loadChain(cluster, current).driveOf(cluster)
			if isRestored && isCurrent && to.root != from.root && !yield(MovedItem{to.pathOf(chain), to.path, from.path}) {
				return
			}
		}
	}
}

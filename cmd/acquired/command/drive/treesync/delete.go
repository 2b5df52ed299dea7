package treesync

import (
	"cmp"
	"context"
	"path"
	"slices"

	"golang.org/x/text/unicode/norm"

	pb "acquired/proto/acquired/v1"
)

// This file implements --delete. An extra is a stored file or folder that has no local counterpart. Extras are
// collected during the walk, and moved to the trash after the uploads.

// deleteBatch is the number of removals in one request. It stays within the cluster's work limit for a request, even in
// the deepest folders.
const deleteBatch = 200

// passExtras advances the listing up to the relative path before. With Delete, it records each stored file or folder on
// the way as an extra, unless it matches one of the local entries.
func (w *walk) passExtras(ctx context.Context, remote *listing, before string, entries []entry) error {
	for {
		stored, err := remote.takeBefore(ctx, before)
		switch {
		case stored == nil:
			return err
		case !w.Delete || accountsFor(entries, stored):
			remote.skipContents(stored)
		default:
			if _, err := w.noteExtra(ctx, remote, stored); err != nil {
				return err
			}
		}
	}
}

// accountsFor reports whether a stored file or folder matches a local entry, whose name may have another
// Unicode form. An entry that is skipped protects both the file and the folder of its name.
func accountsFor(entries []entry, stored *pb.DriveFile) bool {
	name := norm.NFC.String(stored.Name)
	find := func(key string) (int, bool) {
		return slices.BinarySearchFunc(entries, key, func(e entry, key string) int { return cmp.Compare(e.key(), key) })
	}
	for i, _ := find(name); i < len(entries) && entries[i].key() == name; i++ {
		if !stored.Folder || entries[i].problem != nil {
			return true
		}
	}
	_, isDirectory := find(name + "/")
	return stored.Folder && isDirectory
}

// noteExtra records a file or folder for deletion, but spares excluded names and the folders that contain them. It
// reports whether the whole file or folder will be deleted.
func (w *walk) noteExtra(ctx context.Context, remote *listing, stored *pb.DriveFile) (whole bool, err error) {
	if w.excludes(stored.Name) {
		remote.skipContents(stored)
		return false, nil
	}
	noted, whole := len(w.extras), true
	for stored.Folder && len(w.Exclude) > 0 {
		child, err := remote.takeBefore(ctx, endOf(remote.relative(stored)))
		if err != nil {
			return false, err
		}
		if child == nil {
			break
		}
		childGoes, err := w.noteExtra(ctx, remote, child)
		if err != nil {
			return false, err
		}
		whole = whole && childGoes
	}
	if whole { // replace the children by the folder, which becomes one entry in the trash
		remote.skipContents(stored)
		w.extras = append(w.extras[:noted], stored)
	}
	return whole, nil
}

// keepSkipped cancels the deletion of extras that are at, above or below the path of a skipped upload. Otherwise a file
// could be deleted although the folder that replaces it was not uploaded, or the reverse.
func (r *run) keepSkipped() {
	skipped, aboveSkipped := make(map[string]bool), make(map[string]bool)
	for _, at := range r.notUploaded {
		at = norm.NFC.String(at)
		skipped[at] = true
		for parent := path.Dir(at); len(parent) > 1; parent = path.Dir(parent) {
			aboveSkipped[parent] = true
		}
	}
	r.extras = slices.DeleteFunc(r.extras, func(extra *pb.DriveFile) bool {
		at := path.Clean(norm.NFC.String(extra.Path))
		keep := aboveSkipped[at]
		for ; len(at) > 1 && !keep; at = path.Dir(at) {
			keep = skipped[at]
		}
		return keep
	})
}

func (r *run) deleteExtras(ctx context.Context) error {
	r.keepSkipped()
	for batch := range slices.Chunk(r.extras, deleteBatch) {
		req := &pb.DriveOpRequest{}
		var files uint64
		for _, extra := range batch {
			req.Steps = append(req.Steps, &pb.FileStep{Step: &pb.FileStep_Remove{Remove: extra.Path}})
			if files += extra.Files; !extra.Folder {
				files++
			}
			if r.DryRun {
				r.plan("delete", extra.Path)
			}
		}
		if !r.DryRun {
			if _, err := r.api.Op(ctx, req); err != nil {
				return err
			}
		}
		r.result.Deleted += files
	}
	return nil
}

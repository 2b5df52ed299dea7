package treesync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"acquired/client/drive"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file handles name clashes. A drive can hold a file and a folder with the same name, but a local directory or a
// mount cannot. So if an upload creates such a pair, the stored one is renamed (displaced) to NAME.old1 or similar,
// unless Delete removes it. A root is a local file or directory that the user has asked to upload.

// displace records that a stored file or folder must be renamed to make way for the local entry e, and reports whether
// to upload e. A symbolic link that leads out of the uploaded directory holds no data, so it never displaces a folder.
func (w *walk) displace(stored *pb.DriveFile, e entry) bool {
	if stored.Folder && e.isLink() && w.leadsOut(e) {
		w.warn(e.source, "this symbolic link was not stored, because the folder "+stored.Path+" has its name: use --follow-links, or remove that folder")
		return false
	}
	w.displaced[stored.Path] = stored
	return true
}

// renameDisplaced renames the displaced files and folders after the uploads. If a rename is refused, it warns, and the
// file and the folder keep sharing their name.
func (r *run) renameDisplaced(ctx context.Context) error {
	for _, from := range slices.Sorted(maps.Keys(r.displaced)) {
		at := path.Clean(from)
		to, err := r.findOldName(ctx, at)
		if err != nil {
			return err
		}
		if r.DryRun {
			r.warn(from, "a file and a folder would have this name, so the stored one would be renamed to "+path.Base(to))
			continue
		}
		successor, err := r.statKind(ctx, at, !r.displaced[from].Folder)
		if err != nil {
			return err
		}
		if successor == nil { // the upload was skipped, so there is no clash
			continue
		}
		move := &pb.FileStep{Step: &pb.FileStep_Move{Move: &pb.MoveFile{From: from, To: to}}}
		if _, err := r.api.Op(ctx, &pb.DriveOpRequest{Steps: []*pb.FileStep{move}}); err != nil {
			r.warn(from, "a file and a folder have this name, and the older one could not be renamed: "+err.Error())
			continue
		}
		r.warn(from, "a file and a folder had this name, so the older one was renamed to "+path.Base(to))
	}
	return ctx.Err()
}

// findOldName returns the first free path of AT.old1, AT.old2 and so on.
func (r *run) findOldName(ctx context.Context, at string) (string, error) {
	for n := 1; ; n++ {
		candidate := fmt.Sprint(at, ".old", n)
		file, fileErr := r.statKind(ctx, candidate, false)
		folder, folderErr := r.statKind(ctx, candidate, true)
		if file == nil && folder == nil {
			return candidate, cmp.Or(fileErr, folderErr)
		}
	}
}

// statKind returns the folder at a path if folder is set, and otherwise the file, or nil if there is none. It also
// returns nil if the lookup is denied or invalid, and leaves it to the upload to report that.
func (r *run) statKind(ctx context.Context, at string, folder bool) (*pb.DriveFile, error) {
	if folder {
		at += "/"
	}
	stored, err := r.api.Stat(ctx, &pb.StatFileRequest{Path: at})
	switch {
	case errors.Is(err, fault.NotFound), errors.Is(err, fault.Denied), errors.Is(err, fault.Invalid):
		return nil, nil
	case err != nil || stored.Folder != folder:
		return nil, err
	}
	return stored, nil
}

// findClash returns the stored file that has the name of a new local directory e, or the stored folder that has the
// name of a new local file e. It returns nil if there is none, or if Delete will remove it.
func (w *walk) findClash(ctx context.Context, e entry, siblings []entry, at string, remote *listing, prefix string) (*pb.DriveFile, error) {
	deletes := w.Delete && !accountsFor(siblings, &pb.DriveFile{Name: e.name, Folder: !e.isDir()})
	// Delete always removes a file, but is certain to remove a folder only if no names are excluded. A folder that is
	// not stored yet has nothing to clash with.
	if deletes && (e.isDir() || len(w.Exclude) == 0) || remote.folder == "" {
		return nil, nil
	}
	if !e.isDir() && !remote.mayHaveAhead(prefix+e.key()+"/") {
		return nil, nil
	}
	other, err := w.statKind(ctx, at, !e.isDir())
	if other == nil || !deletes {
		return other, err
	}
	for stored, err := range drive.Below(ctx, w.api, other.Path) {
		if err != nil || w.excludes(stored.Name) { // Delete keeps an excluded name, and therefore the folder
			return other, err
		}
	}
	return nil, nil
}

// mayHaveAhead reports whether the rest of the listing may contain a relative path, judging by the current page.
func (l *listing) mayHaveAhead(relative string) bool {
	i, found := slices.BinarySearchFunc(l.page, relative, func(f *pb.DriveFile, relative string) int {
		return cmp.Compare(l.relative(f), relative)
	})
	return found || i == len(l.page) && l.more
}

// findRootClash is findClash for a root. It ignores Delete, which removes nothing outside the roots.
func (r *run) findRootClash(ctx context.Context, e entry, at string) (*pb.DriveFile, error) {
	around, err := r.describeParent(ctx, path.Dir(at))
	if err != nil || around.blockedBy != nil {
		return around.blockedBy, err
	}
	if !e.isDir() && around.listed && !around.folders[path.Base(at)] {
		return nil, nil
	}
	other, err := r.statKind(ctx, at, !e.isDir())
	if other == nil {
		return nil, err
	}
	if same, err := r.statKind(ctx, at, e.isDir()); same != nil || err != nil { // the pair exists already
		return nil, err
	}
	return other, nil
}

// parentFolder caches facts about a folder into which roots are uploaded. With thousands of files as roots, that saves
// a call for each file.
type parentFolder struct {
	// blockedBy is a stored file that has the name of this folder, or of a missing folder above it.
	blockedBy *pb.DriveFile
	// listed is set if folders is complete, with the names of all subfolders.
	listed  bool
	folders map[string]bool
}

func (r *run) describeParent(ctx context.Context, at string) (parentFolder, error) {
	parent, known := r.parents[at]
	if known || at == "/" || at == "." {
		return parent, nil
	}
	folder, err := r.statKind(ctx, at, true)
	switch {
	case err != nil:
	case folder != nil:
		parent, err = r.listFolders(ctx, folder)
	default:
		parent.listed = true
		parent.blockedBy, err = r.findFileAbove(ctx, at)
	}
	r.parents[at] = parent
	return parent, err
}

// listFolders collects the names of a folder's subfolders. It reads fewer pages than there are roots, because beyond
// that it is cheaper to look up each root.
func (r *run) listFolders(ctx context.Context, folder *pb.DriveFile) (parentFolder, error) {
	parent := parentFolder{folders: make(map[string]bool)}
	req := &pb.ListFilesRequest{Path: folder.Path, Limit: 1000}
	for pages := 1; pages < len(r.Roots) && !parent.listed; pages++ {
		page, err := r.api.List(ctx, req)
		if err != nil {
			return parent, err
		}
		for _, stored := range page.Files {
			if stored.Folder {
				parent.folders[stored.Name] = true
			}
		}
		req.Cursor, parent.listed = page.Cursor, page.Cursor == ""
	}
	return parent, nil
}

// findFileAbove returns the file that has the name of a missing folder, or of a missing folder above it.
func (r *run) findFileAbove(ctx context.Context, missing string) (*pb.DriveFile, error) {
	for at := missing; strings.LastIndexByte(at, '/') > 0; at = path.Dir(at) {
		if file, err := r.statKind(ctx, at, false); file != nil || err != nil {
			return file, err
		}
		if above, err := r.statKind(ctx, path.Dir(at), true); above != nil || err != nil {
			return nil, err
		}
	}
	return nil, nil
}

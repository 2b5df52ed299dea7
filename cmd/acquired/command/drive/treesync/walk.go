package treesync

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"

	"golang.org/x/text/unicode/norm"

	"acquired/client/drive"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file walks each root (a local source and its destination) alongside the listing of the stored files. An inner
// drive is a separate drive below the destination. Listings omit inner drives, so they are looked up separately.

// minLookedUp is the size from which asking the cluster about one file is faster than reading the file.
const minLookedUp = 1 << 20

func (r *run) walkRoots(ctx context.Context) error {
	for _, root := range r.Roots {
		if err := r.walkRoot(ctx, root); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) walkRoot(ctx context.Context, root Root) error {
	e := r.inspectRoot(root)
	if problem := cmp.Or(checkName(path.Base(root.Path)), e.problem); problem != nil {
		return r.skip(root.Source, &fs.PathError{Op: "upload", Path: root.Source, Err: problem})
	}
	if r.DryRun {
		if err := r.checkDestination(ctx, root.Path); err != nil {
			return err
		}
	}
	if target, err := os.Readlink(root.Source); err == nil && !r.FollowLinks && !e.isLink() {
		r.warn(root.Source, "this symbolic link was followed to "+target+", because it is the only source")
	}
	w := &walk{run: r, root: root}
	if e.isDir() {
		var err error
		if w.innerDrives, err = drive.InnerDrives(ctx, r.api, root.Path); err != nil {
			return err
		}
		w.realRoot = realPath(root.Source)
	}
	switch other, err := r.findRootClash(ctx, e, root.Path); {
	case err != nil:
		return err
	case other != nil && !w.displace(other, e):
		return nil
	}
	if err := w.visitUnlisted(ctx, e, root.Path); err != nil {
		return err
	}
	for _, inner := range w.innerDrives {
		if r.Delete && !r.excludes(path.Base(inner.Path)) {
			r.warn(inner.Path, "this inner drive has no local directory, and --delete leaves it alone")
		}
	}
	return nil
}

// walk visits one root.
type walk struct {
	*run
	root     Root
	realRoot string
	// innerDrives are the drives below the root that the walk has not reached yet.
	innerDrives []*pb.DriveInfo
	// above are the directories that the walk is inside of.
	above []fs.FileInfo
}

// lookUp returns what is stored at a path. It returns nil if there is nothing, or if the caller may only add files.
func (w *walk) lookUp(ctx context.Context, at string) (*pb.DriveFile, error) {
	stored, err := w.api.Stat(ctx, &pb.StatFileRequest{Path: at})
	switch {
	case errors.Is(err, fault.Denied) && w.Delete && at == w.root.Path+"/":
		return nil, fault.In("--delete must list the folder", err)
	case errors.Is(err, fault.Invalid) && len(w.above) > 0: // the upload is refused too, and skipped
		return nil, nil
	case errors.Is(err, fault.NotFound), errors.Is(err, fault.Denied):
		return nil, nil
	}
	return stored, err
}

// visitUnlisted handles an entry that is not in a listing, but may be stored all the same.
func (w *walk) visitUnlisted(ctx context.Context, e entry, at string) error {
	if !e.isDir() {
		// A small file goes straight to the upload, because a lookup would take longer than reading it.
		if e.info.Size() < minLookedUp && !w.DryRun && !e.isLink() {
			return w.visitFile(e, at, nil)
		}
		stored, err := w.lookUp(ctx, at)
		if err != nil {
			return err
		}
		if stored.GetFolder() {
			stored = nil
		}
		return w.visitFile(e, at, stored)
	}
	stored, err := w.lookUp(ctx, at+"/")
	if err != nil {
		return err
	}
	if stored == nil {
		return w.visitDirectory(ctx, e, at, nil, &listing{})
	}
	return w.visitDirectory(ctx, e, at, stored, newListing(w.api, stored.Path))
}

// visitDirectory uploads a directory to the path at. stored is the existing folder there, or nil. If the folder exists,
// its contents must come next in the listing remote.
func (w *walk) visitDirectory(ctx context.Context, directory entry, at string, stored *pb.DriveFile, remote *listing) error {
	entries, err := w.readDirectory(directory.source)
	if isAmong(directory.info, w.above) {
		err = errors.New("symbolic link loop: it points to a directory that contains it")
	}
	if err != nil {
		remote.skipContents(stored)
		return w.skip(directory.source, err)
	}
	w.above = append(w.above, directory.info)
	defer func() { w.above = w.above[:len(w.above)-1] }()

	// Uploading a file creates its folders, so only a directory with nothing to upload is created explicitly.
	if stored == nil && !slices.ContainsFunc(entries, func(e entry) bool { return e.problem == nil }) {
		if err := w.upload(drive.Upload{Path: at}, directory, nil); err != nil {
			return err
		}
	}
	prefix := ""
	if stored == nil {
		remote = &listing{}
	} else {
		prefix = remote.relative(stored)
	}
	for _, e := range entries {
		if err := w.passExtras(ctx, remote, prefix+e.key(), entries); err != nil {
			return err
		}
		if err := w.visit(ctx, e, entries, at+"/"+e.name, remote, prefix); err != nil {
			return err
		}
	}
	return cmp.Or(ctx.Err(), w.passExtras(ctx, remote, endOf(prefix), entries))
}

func (w *walk) visit(ctx context.Context, e entry, siblings []entry, at string, remote *listing, prefix string) error {
	if e.problem != nil {
		return w.skip(e.source, e.problem)
	}
	stored, err := remote.take(ctx, prefix+e.key())
	if err != nil {
		return err
	}
	if stored == nil {
		switch other, err := w.findClash(ctx, e, siblings, at, remote, prefix); {
		case err != nil:
			return err
		case other != nil && w.Delete && accountsFor(siblings, other): // the next run would delete it under a new name
			return w.skipUpload(drive.Upload{Source: e.source, Path: at}, fault.Exists.New("the name is taken by %s, which is kept because its local file was skipped", other.Path))
		case other != nil && !w.displace(other, e):
			return nil
		}
	}
	// Before format 4, a name may have been stored in another Unicode form, which the listing has elsewhere.
	hasOtherForm := !norm.NFD.IsNormalString(e.name) && remote.folder != ""
	switch {
	case stored == nil && (e.isDir() && w.enterInnerDrive(at) || hasOtherForm):
		return w.visitUnlisted(ctx, e, at)
	case e.isDir():
		return w.visitDirectory(ctx, e, at, stored, remote)
	}
	return w.visitFile(e, at, stored)
}

// enterInnerDrive reports whether a path is that of an inner drive, which listings leave out.
func (w *walk) enterInnerDrive(at string) bool {
	i := slices.IndexFunc(w.innerDrives, func(d *pb.DriveInfo) bool { return d.Path == at })
	if i >= 0 {
		w.innerDrives = slices.Delete(w.innerDrives, i, i+1)
	}
	return i >= 0
}

func (w *walk) visitFile(e entry, at string, stored *pb.DriveFile) error {
	u := drive.Upload{Source: e.source, Path: at, Symlink: e.isLink(), New: w.New, IfVersion: w.IfVersion}
	if e.isLink() && w.leadsOut(e) {
		if stored != nil && !stored.Symlink { // an upload that followed the link may have stored the only lasting copy
			return w.skipUpload(u, errors.New("this symbolic link leads out of the directory, and would replace a stored file: use --follow-links, or remove that file"))
		}
		if err := w.reportLinkOut(e); err != nil {
			return err
		}
	}
	switch {
	case w.New && stored != nil:
		return w.skip(e.source, fault.Exists.New("%s already exists", at).With("path", at))
	case w.IfVersion == "" && w.isUnchanged(e, stored):
		w.result.Unchanged++
		if w.Transfer.Progress != nil {
			w.Transfer.Progress(e.info.Size())
		}
		return nil
	}
	return w.upload(u, e, stored)
}

// mayHaveContent reports whether an intact stored file has the type and size of a local file, so that only their hashes
// can tell them apart.
func mayHaveContent(e entry, stored *pb.DriveFile) bool {
	return stored != nil && !stored.Damaged && stored.Symlink == e.isLink() && stored.Size == uint64(e.info.Size())
}

// isUnchanged decides without reading a file.
func (w *walk) isUnchanged(e entry, stored *pb.DriveFile) bool {
	if !mayHaveContent(e, stored) {
		return false
	}
	if e.isLink() { // compare the targets, because a download does not restore a link's modification time
		sum, err := e.sha256()
		return err == nil && sum == stored.Sha256
	}
	if w.Checksum || e.mayBeRewrittenSince(stored.CreatedUnixNanos) {
		return false
	}
	return stored.ModifiedUnixNanos == e.info.ModTime().UnixNano() && stored.Executable == e.isExecutable()
}

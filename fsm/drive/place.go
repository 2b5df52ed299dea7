package drive

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/proto/fault"
)

// People restrict a folder by moving it to another drive, and publish a cleaned file by moving it out of one. Neither
// must expose what they have removed or replaced. But a trash entry stays behind when its folder moves, and older
// versions move with their file. So each records its place: a trash entry its folder, and an older version the drive
// in which it was replaced. Reading it also requires Read on the drive that has this place now. If the place is gone,
// its rules are unknown, and Admin is required instead.

// placeFormat is the first format in which trash entries and older versions record their place.
const placeFormat = 11

// checkMayRead checks that the caller may read the last item of a chain, which is in d or in its trash.
func (a *Access) checkMayRead(d *drive, chain ancestorChain) error {
	if err := a.checkPermission(command.Read, d.path); err != nil {
		return err
	}
	if chain.inTrash() && !a.mayReadTrashed(d, chain) {
		return fault.NotFound.New("the file is not in the trash of %s", d.path)
	}
	return nil
}

// mayReadTrashed reports whether the caller, who may Read d, may read an item in its trash.
func (a *Access) mayReadTrashed(d *drive, chain ancestorChain) bool {
	return a.mayReadFormerDrive(d, chain.relativePath()) && a.mayReadFormerFolder(d, &chain[1])
}

// mayReadFormerFolder reports whether the caller, who may Read d, may read the folder from which one of its trash
// entries was removed. That folder can be in a trash itself. A chain of more such removals than a path has levels
// counts as gone.
func (a *Access) mayReadFormerFolder(d *drive, entry *item) bool {
	for range maxDepth + 1 {
		if entry.removal.folder == none {
			return true
		}
		folder, present, exists := findItem(a.r, entry.removal.folder)
		if !exists {
			break
		}
		switch {
		case present.root != d.root && a.checkPermission(command.Read, present.path) != nil:
			return false
		case !folder.inTrash():
			return true
		case !a.mayReadFormerDrive(&present, folder.relativePath()):
			return false
		}
		d, entry = &present, &folder[1]
	}
	return a.checkPermission(command.Admin, d.path) == nil
}

// isFolderElsewhere reports whether the folder of an entry in d's trash is gone, or in a drive other than d and
// the destination of a restore. The entry's former path then no longer has the rules that protect it.
func isFolderElsewhere(r kv.Reader, entry *item, d, destination *drive) bool {
	for range maxDepth + 1 {
		if entry.removal.folder == none {
			return false
		}
		folder, present, exists := findItem(r, entry.removal.folder)
		switch {
		case !exists, present.root != d.root && present.root != destination.root:
			return true
		case !folder.inTrash():
			return false
		}
		entry = &folder[1]
	}
	return true
}

// driveOfReplacement returns the replacedIn of an older version, and none for any other id. The read is not metered,
// because the commands before placeFormat did not make it.
func driveOfReplacement(r kv.Reader, version command.ID) (replacedIn command.ID) {
	if version == none {
		return none
	}
	kv.MeterOf(r).Uncounted(func() {
		older, _ := olderVersionsByID.Find(r, version)
		replacedIn = older.replacedIn
	})
	return replacedIn
}

// isOtherThan reports whether a version is known to have been replaced in a drive other than d.
func (d *drive) isOtherThan(replacedIn command.ID) bool {
	return replacedIn != none && replacedIn != d.root
}

// needForReplacedIn returns the additional permission for reading a version of a file in d that was replaced in
// another drive.
func (d *drive) needForReplacedIn(r kv.Reader, replacedIn command.ID) command.Need {
	if other, exists := drives.Get(r, replacedIn); exists {
		return command.Need{Operation: command.Read, Path: other.path}
	}
	return command.Need{Operation: command.Admin, Path: d.path}
}

// mayReadReplacedIn reports whether the caller, who may read a file in d, may read those of its versions that were
// replaced in a drive.
func (a *Access) mayReadReplacedIn(d *drive, replacedIn command.ID) bool {
	if !d.isOtherThan(replacedIn) {
		return true
	}
	need := d.needForReplacedIn(a.r, replacedIn)
	return a.checkPermission(need.Operation, need.Path) == nil
}

// mayReadVersion reports whether the caller, who may read a file in d, may read one of its versions.
func (a *Access) mayReadVersion(d *drive, version command.ID) bool {
	return a.mayReadReplacedIn(d, driveOfReplacement(a.r, version))
}

// checkMayReadVersion is like mayReadVersion, for a caller who already knows that the version exists. The refusal
// does not name the other drive, which may be hidden.
func (a *Access) checkMayReadVersion(d *drive, version command.ID) error {
	if a.mayReadVersion(d, version) {
		return nil
	}
	return fault.Denied.New("version %s was replaced in another drive: reading it requires Read on that drive, or Admin on the file's drive if that drive was removed", version).
		With("version", version.String())
}

// hasBackerForVersion reports whether one of the backers of a share in d may read the version that it names, if any.
func (s *share) hasBackerForVersion(r kv.Reader, now int64, d *drive) bool {
	replacedIn := driveOfReplacement(r, s.version)
	if !d.isOtherThan(replacedIn) {
		return true
	}
	need := d.needForReplacedIn(r, replacedIn)
	return slices.ContainsFunc(s.backers, func(b backer) bool {
		return b.hasPermissions(r, now, d.path, command.Read, s.sharingPermission()) && b.hasPermissions(r, now, need.Path, need.Operation)
	})
}

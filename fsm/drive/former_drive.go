package drive

import (
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// A folder can become a drive with stricter rules, but what was removed from it earlier stays in the trash of the outer
// drive. Such an item therefore also requires Read on its former drive: the one that now has its former path.
// This also covers a drive that was created where a removed folder used to be, which no id in place.go leads to.

// formerDriveFormat is the first format in which commands check the former drive. Queries always do.
const formerDriveFormat = 10

// mayReadFormerDrive reports whether the caller, who may Read d, may see what was removed from a path relative to d.
func (a *Access) mayReadFormerDrive(d *drive, formerPath string) bool {
	if a.ignoresFormerDrives {
		return true
	}
	former := d.innermostAt(a.r, formerPath)
	return former == d.path || a.checkPermission(command.Read, former) == nil
}

// mayReadWholeEntry is like mayReadFormerDrive, for a trash entry and everything in it. The subfolders of a removed
// folder can have former drives of their own.
func (a *Access) mayReadWholeEntry(d *drive, entry *item) bool {
	if a.ignoresFormerDrives {
		return true
	}
	if !a.mayReadFormerDrive(d, entry.removal.path) {
		return false
	}
	// Only a top-level folder can become a drive, so no drive lies below a path that is not a drive itself.
	former := d.innermostAt(a.r, entry.removal.path)
	isNowADrive := string(former)+"/" == string(d.path)+"/"+entry.removal.path
	return !isNowADrive || a.mayReadInnerDrives(former, entry)
}

// mayReadInnerDrives reports whether the caller may Read each drive below at for which a folder has a counterpart.
func (a *Access) mayReadInnerDrives(at path.Path, folder *item) bool {
	for inner := range tree.Children(a.r, at, "") {
		subfolder, ok := items.Get(a.r, itemKey{folder.id, inner.Path.Base() + "/"})
		if !ok {
			continue
		}
		if a.checkPermission(command.Read, inner.Path) != nil || !a.mayReadInnerDrives(inner.Path, &subfolder) {
			return false
		}
	}
	return true
}

// innermostAt returns the path of the innermost drive that has a path relative to d, whether or not it is visible.
// Its reads are not metered: it usually makes one, and the charge for reading the item covers that.
func (d *drive) innermostAt(r kv.Reader, relative string) path.Path {
	innermost := d.path
	kv.MeterOf(r).Uncounted(func() {
		for name := range strings.SplitSeq(strings.TrimSuffix(relative, "/"), "/") {
			next := innermost + "/" + path.Path(name)
			if _, ok := drivesByPath.Find(r, next); !ok {
				return
			}
			innermost = next
		}
	})
	return innermost
}

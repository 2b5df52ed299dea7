package drive

import (
	"acquired/fsm/core/command"
	"acquired/fsm/identity"
)

// Users can access their own uploads without a permission check. These functions stop an access key that is
// restricted to certain paths from using that to reach uploads in other drives.

func (a *Access) isUploadWithinKeyLimits(upload *Upload) bool {
	limits := identity.LimitsOf(a.r, a.caller)
	if !limits.HasPaths() {
		return true
	}
	d, ok := drives.Get(a.r, upload.drive)
	return ok && limits.Covers(a.r, d.path)
}

func (a *Access) isVersionWithinKeyLimits(id command.ID) bool {
	limits := identity.LimitsOf(a.r, a.caller)
	if !limits.HasPaths() {
		return true
	}
	_, _, d, ok := findVersion(a.r, id)
	return ok && limits.Covers(a.r, d.path)
}

package drive

import (
	"acquired/fsm/command"
	"acquired/fsm/identity"
)

// Users reach their own uploads without a permission check. These functions keep an access key that is
// limited to paths from reaching those in other drives.

func (a *Access) isUploadWithinKeyLimits(u *Upload) bool {
	limits := identity.LimitsOf(a.r, a.caller)
	if !limits.HasPaths() {
		return true
	}
	d, ok := drives.Get(a.r, u.drive)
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

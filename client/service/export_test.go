package service

// FillReleases uses up the limit on background releases, until free is called.
func FillReleases() (free func()) {
	before := releases
	releases = make(cleanups)
	return func() { releases = before }
}

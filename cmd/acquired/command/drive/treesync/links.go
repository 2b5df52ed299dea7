package treesync

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// leadsOut reports whether a symbolic link's target is outside the upload. A link inside a directory is compared with
// that directory's root. A link that the user named directly is compared with all roots.
func (w *walk) leadsOut(link entry) bool {
	target := realPath(link.source)
	if w.realRoot != "" {
		return !w.includes(w.realRoot, target)
	}
	return !slices.ContainsFunc(w.Roots, func(root Root) bool {
		info, err := os.Lstat(root.Source)
		return err == nil && info.Mode()&fs.ModeSymlink == 0 && w.includes(realPath(root.Source), target)
	})
}

// includes reports whether an upload of top includes target. Both are real paths.
func (c *Config) includes(top, target string) bool {
	below, isInside := strings.CutPrefix(target+"/", strings.TrimSuffix(top, "/")+"/")
	names := strings.FieldsFunc(below, func(r rune) bool { return r == '/' })
	return top != "" && isInside && !slices.ContainsFunc(names, c.excludes)
}

// reportLinkOut warns that a link is stored without its target. If the target is a file, its content also counts as
// skipped, so that a script does not assume that it was archived. The link is not followed, because anybody who may
// write to the directory could have put it there, and the drive's readers may not be allowed to read the target.
func (w *walk) reportLinkOut(link entry) error {
	target, _ := os.Readlink(link.source)
	w.warn(link.source, "only the symbolic link is stored: its target "+target+" leads out of the directory")
	info, err := os.Stat(link.source)
	if w.KeepLinks || err == nil && !info.Mode().IsRegular() || leadsToInstalledSoftware(link.source) {
		return nil
	}
	return w.skip(link.source, fmt.Errorf("the content of %s is not stored: choose --follow-links or --keep-links", target))
}

// softwareDirectories belong to the system's packages, and hold nobody's data.
var softwareDirectories = []string{"/bin/", "/sbin/", "/lib/", "/lib64/", "/usr/bin/", "/usr/sbin/", "/usr/lib/", "/usr/lib64/", "/usr/local/bin/"}

// leadsToInstalledSoftware reports whether a link's target is a program or library of the system, or the
// interpreter of a Python virtual environment. Such a link is what the user wants to keep.
func leadsToInstalledSoftware(link string) bool {
	target := realPath(link)
	if slices.ContainsFunc(softwareDirectories, func(directory string) bool { return strings.HasPrefix(target, directory) }) {
		return true
	}
	directory, _ := filepath.Split(link)
	_, err := os.Stat(directory + "../pyvenv.cfg")
	return err == nil && filepath.Base(realPath(directory)) == "bin" && target == realPath(directory+"python")
}

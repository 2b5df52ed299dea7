package drive

import (
	"slices"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// DriveNames lists the children of a directory or drive that are drives which the caller may View, or contain such
// drives. It returns nil for any other path.
func DriveNames(v *command.ReadView, text string) (names []string) {
	top, err := path.Parse(text)
	if err != nil || string(top) != text || !tree.Drives.Covers(top) {
		return nil
	}
	a := AccessOf(v)
	for n := range tree.DescendantsBut(v, top, "", acl.BarrenFor(v, command.View)) {
		name, _, _ := strings.Cut(string(n.Path[len(top)+1:]), "/")
		if len(names) > 0 && names[len(names)-1] == name {
			continue
		}
		if _, ok := drivesByPath.Find(v, n.Path); ok && a.checkPermission(command.View, n.Path) == nil {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// IsRoot reports whether a path is a whole drive or share that the caller may Read.
func (a *Access) IsRoot(text string) bool {
	p, err := a.locate(text, command.Read)
	return err == nil && len(p.names) == 0
}

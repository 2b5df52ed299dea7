package notify

import (
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
)

// NameOf returns a principal as people know it: "Ada Lovelace (al123)", or its login if it has no display
// name. The caller must check that its reader may View the principal.
func NameOf(r kv.Reader, p path.Path, now int64) string {
	if name, _ := ContactOf(r, p, now); name != "" && isOneLine(name) {
		return name + " (" + p.Base() + ")"
	}
	return p.Base()
}

// ownNameNumber is the number of a display name that a principal has given itself. As part of the
// annotation, the mark follows it through renames, exports and restores.
const ownNameNumber = 1000

// ChoseOwnName reports whether a principal has set its display name itself, so that nobody vouches for it.
func ChoseOwnName(r kv.Reader, p path.Path, now int64) bool {
	for _, text := range tree.Texts(r, p) {
		if text.Tag == tagDisplayName && text.InForce(now) {
			return text.Unique == ownNameNumber
		}
	}
	return false
}

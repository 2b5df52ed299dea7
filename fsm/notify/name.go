package notify

import (
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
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

// ownNameNumber is the annotation number that marks a display name as chosen by the principal itself. The mark is
// part of the annotation, so it survives renames, exports and restores.
const ownNameNumber = 1000

// ChoseOwnName reports whether a principal has set its own display name, which means that no admin has confirmed
// it.
func ChoseOwnName(r kv.Reader, p path.Path, now int64) bool {
	for _, text := range tree.Texts(r, p) {
		if text.Tag == tagDisplayName && text.InForce(now) {
			return text.Unique == ownNameNumber
		}
	}
	return false
}

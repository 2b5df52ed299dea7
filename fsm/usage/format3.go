package usage

import (
	"acquired/fsm/command"
	"acquired/fsm/path"
	"acquired/fsm/tree"
)

func onRemoveFormat3(tx *command.Tx, p path.Path) {
	if tx.Format >= 3 && tree.IsProject(p) {
		retireProject(tx, p)
	}
}

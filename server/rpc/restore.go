package rpc

import (
	"acquired/fsm/core/command"
	"acquired/fsm/system"
)

// LastRestore returns the index of the most recent restore in this node's state, or 0.
func LastRestore(b Backend) uint64 {
	v := b.View(command.Caller{})
	defer v.Close()
	last, _ := system.LastRestore(v)
	return last.Index
}

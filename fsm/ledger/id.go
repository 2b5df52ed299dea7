package ledger

import (
	"math"

	"acquired/fsm/core/command"
)

// The ids of journal entries, audit lines and other records sort in order of creation.

// next returns the id that follows id. The largest id is returned unchanged.
func next(id command.ID) command.ID {
	switch {
	case id.Counter < math.MaxUint32:
		id.Counter++
	case id.Index < math.MaxUint64:
		id = command.ID{Index: id.Index + 1}
	}
	return id
}

// previous returns the id that precedes id. The zero id, which no entry has, is returned unchanged.
func previous(id command.ID) command.ID {
	switch {
	case id.Counter > 0:
		id.Counter--
	case id.Index > 0:
		id = endOf(id.Index - 1)
	}
	return id
}

// endOf returns an id that sorts after all records created at a log index.
func endOf(index uint64) command.ID { return command.ID{Index: index, Counter: math.MaxUint32} }

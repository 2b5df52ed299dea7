package system

import "acquired/fsm/core/kv"

// Schema lists the tables of the package.
var Schema kv.Schema

// format never gains a field, because every earlier release must be able to read the number.
type format struct {
	number uint32
}

func (r *format) fields(f kv.Fields) kv.Fields { return f.Uint32(&r.number) }

const theFormat = kv.StringKey("format")

var formats = kv.NewHashed(&Schema, "system/format", (*format).fields,
	func(format) kv.StringKey { return theFormat }, kv.Resident).
	HoldsFormat(func(f *format) uint32 { return f.number }, Format)

// fenceFormat is the first format whose state has a record in fences.
const fenceFormat = 10

// fences keeps the releases up to format 9 from opening a later state. They do not compare formats, but they stop at
// a table that they do not know. Its only record has fenceFormat.
var fences = kv.NewTable(&Schema, "system/fence", (*format).fields,
	func(format) kv.StringKey { return theFormat }, 0).Since(fenceFormat)

// setFormat stores the format of the state.
func setFormat(tx *kv.Tx, number uint32) {
	formats.Put(tx, format{number: number})
	fences.Put(tx, format{number: fenceFormat})
}

type removedNode struct {
	id string
	// index is the log index at which the node was removed.
	index uint64
}

func (n *removedNode) fields(f kv.Fields) kv.Fields { return f.Text(&n.id).Uint(&n.index) }

var removed = kv.NewTable(&Schema, "system/removed", (*removedNode).fields,
	func(n removedNode) kv.StringKey { return kv.StringKey(n.id) }, kv.Resident)

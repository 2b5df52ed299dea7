package kv

import "encoding/binary"

// An undo turns the bytes of a record back into what they were before a change. Its first byte is one
// of the kinds below, which are stored.
type undo []byte

const (
	// undoAbsent says that there was no record.
	undoAbsent = iota
	// undoWhole is followed by the record.
	undoWhole
	// undoPatch is followed by three lengths, and by the bytes that differ. The record was: the first
	// bytes of the later one, one other byte, the next bytes of the later one, the remaining other
	// bytes, and the last bytes of the later one. That fits a list with one more element, or one less:
	// the single byte is its length.
	undoPatch
)

// newUndo returns the undo that leads from after to before; nil is no record.
func newUndo(before, after []byte, whole bool) undo {
	head := commonPrefix(before, after)
	if whole || head == len(before) || head == len(after) {
		return wholeUndo(before)
	}
	middle := commonPrefix(before[head+1:], after[head+1:])
	rest := head + 1 + middle
	tail := commonSuffix(before[rest:], after[rest:])

	u := undo{undoPatch}
	for _, length := range [...]int{head, middle, tail} {
		u = binary.AppendUvarint(u, uint64(length))
	}
	u = append(u, before[head])
	return append(u, before[rest:len(before)-tail]...)
}

// wholeUndo returns an undo that needs no later record.
func wholeUndo(before []byte) undo {
	if before == nil {
		return undo{undoAbsent}
	}
	u := make(undo, 0, 1+len(before))
	return append(append(u, undoWhole), before...)
}

// needsLater reports whether apply reads the later record.
func (u undo) needsLater() bool { return u[0] == undoPatch }

// apply returns the earlier record, or nil if there was none. It may use room, which must not overlap
// after, and the result never overlaps u.
func (u undo) apply(room, after []byte) []byte {
	if room == nil {
		room = []byte{}
	}
	switch u[0] {
	case undoAbsent:
		return nil
	case undoWhole:
		return append(room[:0], u[1:]...)
	}
	var lengths [3]int
	differing := u[1:]
	for i := range lengths {
		length, size := binary.Uvarint(differing)
		lengths[i], differing = int(length), differing[size:]
	}
	head, middle, tail := lengths[0], lengths[1], lengths[2]
	if head+1+middle+tail > len(after) {
		panic("state: the history of a record is damaged")
	}
	before := append(room[:0], after[:head+1+middle]...)
	before[head] = differing[0]
	before = append(before, differing[1:]...)
	return append(before, after[len(after)-tail:]...)
}

func commonPrefix(a, b []byte) (n int) {
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

func commonSuffix(a, b []byte) (n int) {
	for n < len(a) && n < len(b) && a[len(a)-1-n] == b[len(b)-1-n] {
		n++
	}
	return n
}

package kv

import "encoding/binary"

// An undo converts an encoded record back to its value before a change. Its first byte is one of the kinds
// below. They are stored, so their values must not change.
type undo []byte

const (
	// undoAbsent says that there was no record.
	undoAbsent = iota
	// undoWhole is followed by the record.
	undoWhole
	// undoPatch is followed by three lengths (head, middle and tail) and by the bytes that differ. The earlier
	// record consists of: the later record's head, one differing byte, the later record's middle, the other
	// differing bytes, and the later record's tail. This suits a list that gains or loses an element, where the
	// single byte is the list's length.
	undoPatch
)

// newUndo returns the undo that converts after to before. Nil means no record. If whole is set, the undo is
// never a patch.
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

// apply returns the earlier record, or nil if there was none. It may reuse buffer, which must not overlap
// after. The result never overlaps u.
func (u undo) apply(buffer, after []byte) []byte {
	if buffer == nil {
		buffer = []byte{}
	}
	switch u[0] {
	case undoAbsent:
		return nil
	case undoWhole:
		return append(buffer[:0], u[1:]...)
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
	before := append(buffer[:0], after[:head+1+middle]...)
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

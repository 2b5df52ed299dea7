package tree

import (
	"acquired/fsm/core/kv"
	"acquired/proto/fault"
)

// Header holds the fields that all annotations share. An annotation is a clause, an applied role or a text
// that is attached to a node.
type Header struct {
	// Unique is the annotation's number, which identifies it among those with the same node and tag.
	Unique uint64
	// Version increases with each write, and lets clients make their writes conditional.
	Version uint64
	// Start and End are the log times, in Unix nanoseconds, at which the annotation takes effect and
	// expires. Zero means no limit.
	Start, End int64
}

// Fields encodes or decodes the header. It is a [kv.Layout].
func (h *Header) Fields(f kv.Fields) kv.Fields {
	return f.Uint(&h.Unique, &h.Version).Int(&h.Start, &h.End)
}

// InForce reports whether the annotation has started and not yet expired at the given log time.
func (h Header) InForce(now int64) bool { return h.Start <= now && !h.Ended(now) }

// Ended reports whether the annotation has expired at the given log time.
func (h Header) Ended(now int64) bool { return h.End != 0 && h.End <= now }

// Boundary returns the first log time after now at which the annotation starts or expires. ok is false if
// there is none.
func (h Header) Boundary(now int64) (at int64, ok bool) {
	switch {
	case h.Start > now:
		return h.Start, true
	case h.End > now:
		return h.End, true
	}
	return 0, false
}

// Limits of annotations.
const (
	// MaxUnique is the highest annotation number. It is JavaScript's largest safe integer.
	MaxUnique = 1<<53 - 1
	// MaxAnnotations is the maximum number of clauses on a node, and separately of texts. Before format 5,
	// it also limits applied roles.
	MaxAnnotations = 256
	// MaxAppliedRoles is the maximum number of roles applied to a node. Managing a project uses two.
	MaxAppliedRoles = 2048
)

// AnyVersion is the value of ifVersion that makes a write unconditional.
const AnyVersion = -1

// Write checks the precondition for writing an annotation, and returns h with its new version. existing is
// the header of the annotation to replace, or nil. ifVersion is one of:
//
//   - 0: the annotation must not exist
//   - a positive number: the annotation must exist, with that version
//   - AnyVersion: there is no precondition
func Write(existing *Header, h Header, ifVersion int64) (Header, error) {
	switch {
	case existing == nil && ifVersion > 0:
		return h, fault.Conflict.New("version mismatch: the request expects version %d, but the annotation does not exist", ifVersion)
	case existing == nil:
		h.Version = 1
		return h, nil
	case ifVersion == 0:
		return h, fault.Exists.New("the annotation already exists, at version %d", existing.Version)
	case ifVersion > 0 && uint64(ifVersion) != existing.Version:
		return h, fault.Conflict.New("version mismatch: the request expects version %d, but the annotation is at version %d", ifVersion, existing.Version)
	}
	h.Version = existing.Version + 1
	return h, nil
}

// CheckRemoval checks the precondition for removing an annotation: a positive ifVersion must match its
// version. Unlike in Write, 0 matches any version.
func CheckRemoval(existing Header, ifVersion int64) error {
	if ifVersion > 0 && uint64(ifVersion) != existing.Version {
		return fault.Conflict.New("version mismatch: the request expects version %d, but the annotation is at version %d", ifVersion, existing.Version)
	}
	return nil
}

// CheckTimes refuses a negative time, and an end that is set but not after the start.
func CheckTimes(start, end int64) error {
	if start < 0 || end < 0 {
		return fault.Invalid.New("invalid start %d or end %d: times are in nanoseconds since 1970, and must not be negative", start, end)
	}
	if end != 0 && end <= start {
		return fault.Invalid.New("the end, %d, must be after the start, %d", end, start)
	}
	return nil
}

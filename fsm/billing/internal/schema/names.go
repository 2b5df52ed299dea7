package schema

import (
	"acquired/fsm/core/input"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// ParseProject reads the path of a project.
func ParseProject(s string) (path.Path, error) { return path.ParseBelow(tree.Projects, "project", s) }

// ParseResource reads the path of a resource.
func ParseResource(s string) (path.Path, error) {
	return path.ParseBelow(tree.Resources, "resource", s)
}

// CheckName refuses an invalid name of a plan, a metric or a measure.
func CheckName(what, s string) error {
	ok := len(s) >= 1 && len(s) <= MaxName
	for i := range len(s) {
		ok = ok && input.IsIDByte(s[i])
	}
	if !ok {
		return fault.Invalid.New("%s %s is not a valid name: use 1 to %d characters from A-Z, a-z, 0-9 and ._~:/@+-", what, fault.Quote(s), MaxName)
	}
	return nil
}

// CheckLabel rejects a text that is too short or too long, or that has control characters.
func CheckLabel(what, s string, minLength int) error {
	if len(s) < minLength || len(s) > MaxLabel {
		return fault.Invalid.New("%s must be %[3]d to %[4]d bytes long, but has %[2]d bytes", what, len(s), minLength, MaxLabel)
	}
	for _, r := range s {
		if r < ' ' || r == 0x7f || r >= 0x80 && r < 0xa0 {
			return fault.Invalid.New("%s %s must not contain control characters", what, fault.Quote(s))
		}
	}
	return nil
}

// CheckReason refuses a reason for a refund that is empty, too long or has control characters.
func CheckReason(reason string) error { return CheckLabel("reason", reason, 1) }

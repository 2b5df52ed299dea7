package tree

import "strings"

// A placeholder is a text annotation in an old dump of the tree. It stands for an access rule that the command line
// which wrote the dump did not know. Loading a dump converts its placeholders, and the cluster stores none.
const (
	// DenialPlaceholder is the tag of a placeholder for one denial.
	DenialPlaceholder = "denial-of-format-7"
	// GrantsPlaceholder is the tag that marks a node whose grants the dump omits.
	GrantsPlaceholder = "grants-of-format-7"
)

// IsClausePlaceholder reports whether a tag marks a placeholder for a clause, such as clause-of-format-3.
func IsClausePlaceholder(tag string) bool {
	format, hasPrefix := strings.CutPrefix(tag, "clause-of-format-")
	return hasPrefix && format != "" && strings.Trim(format, "0123456789") == ""
}

// IsPlaceholder reports whether a tag marks any kind of placeholder.
func IsPlaceholder(tag string) bool {
	return tag == DenialPlaceholder || tag == GrantsPlaceholder || IsClausePlaceholder(tag)
}

package award

import (
	"cmp"
	"slices"
	"strings"

	"acquired/fsm/usage"
	pb "acquired/proto/acquired/v1"
)

// ImportedText returns the text that an import gave an allocation, even if somebody has edited it since.
func ImportedText(a *pb.ProjectAllocation) string {
	return usage.ParseImportNote(cmp.Or(a.ImportedAs, a.Description)).Text
}

// Texts returns those by which a portal's row finds an allocation: the imported and the present one.
func Texts(a *pb.ProjectAllocation) []string {
	return slices.Compact([]string{ImportedText(a), noteOf(a).Text})
}

// shortened cuts the text of a description that has become too long for the figures after it.
func shortened(description string) string {
	note := usage.ParseImportNote(description)
	excess := len(description) - MaxDescription
	if excess <= 0 || excess > len(note.Text) {
		return description
	}
	note.Text = strings.TrimSpace(strings.ToValidUTF8(note.Text[:len(note.Text)-excess], ""))
	return note.String()
}

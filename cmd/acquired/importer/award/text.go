package award

import (
	"cmp"
	"slices"
	"strings"

	"acquired/fsm/billing"
	pb "acquired/proto/acquired/v1"
)

// ImportedText returns the text that an import gave an allocation, even if somebody has edited it since.
func ImportedText(a *pb.ProjectAllocation) string {
	return billing.ParseImportNote(cmp.Or(a.ImportedAs, a.Description)).Text
}

// Texts returns the descriptions by which a portal's row can match an allocation: the imported and the current
// one.
func Texts(a *pb.ProjectAllocation) []string {
	return slices.Compact([]string{ImportedText(a), noteOf(a).Text})
}

// shortened truncates a description's free text, so that the figures after it fit within MaxDescription.
func shortened(description string) string {
	note := billing.ParseImportNote(description)
	excess := len(description) - MaxDescription
	if excess <= 0 || excess > len(note.Text) {
		return description
	}
	note.Text = strings.TrimSpace(strings.ToValidUTF8(note.Text[:len(note.Text)-excess], ""))
	return note.String()
}

package console

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/files/formfile"
)

const (
	// maxNamedUploads limits the names in one sentence about an upload.
	maxNamedUploads = 3
	// maxRefusalBytes is the part of maxWarningBytes for refused files. The rest is for the other warnings.
	maxRefusalBytes = 700
)

const quoteWarning = `Browsers send " and %22 in a name alike, and both are stored as ". To keep %22, rename the file`

// uploadNotice confirms the files that were stored.
func uploadNotice(stored []string, isComplete bool) string {
	switch {
	case len(stored) == 0:
		return ""
	case !isComplete:
		return "Uploaded " + someNames(stored) + "."
	case len(stored) == 1:
		return "Uploaded " + stored[0] + "."
	}
	return fmt.Sprintf("Uploaded %d files.", len(stored))
}

// reportReplaced continues the notice of an upload that has replaced files, which are given as they were. For a single
// one, it offers the way back.
func (v *visit) reportReplaced(ctx context.Context, replaced []*pb.DriveFile) string {
	if len(replaced) == 0 {
		return ""
	}
	first := replaced[0]
	what := someNames([]string{first.Name})
	if len(replaced) > 1 {
		what += fmt.Sprintf(" and %d more", len(replaced)-1)
	}
	// A drive can be set to keep no older versions, and the recipient of a share cannot see them.
	if _, err := v.drive.Stat(ctx, &pb.StatFileRequest{Path: first.Path, Version: first.Version}); err != nil || shareID(first.Path) != "" {
		return " Replaced " + what + "."
	}
	if len(replaced) > 1 {
		return " Replaced " + what + "; the earlier versions are kept, under Versions on each file's page."
	}
	v.offerUndoForm("restore-version", "path", first.Path, "version", first.Version)
	return " Replaced " + what + "; the earlier version is kept."
}

// uploadWarnings explains the refused files, and the error that stopped the upload, which may be nil.
func (v *visit) uploadWarnings(outcome formfile.Outcome, stop error) []string {
	var warnings []string
	if _, isFault := errors.AsType[*fault.Fault](stop); isFault {
		warnings = append(warnings, fault.Message(stop))
	} else if stop != nil {
		v.site.Log.Error("upload", slog.Any("error", stop))
		warnings = append(warnings, "the upload stopped with an internal error: see the node's log for details")
	}
	room := maxRefusalBytes - len(strings.Join(warnings, ""))
	warnings = append(warnings, refusalWarnings(outcome.Refused, room)...)
	if slices.ContainsFunc(outcome.Stored, func(name string) bool { return strings.Contains(name, `"`) }) {
		warnings = append(warnings, quoteWarning)
	}
	return warnings
}

// refusalWarnings returns a warning for each reason. It only counts the files whose warning exceeds room, in bytes.
func refusalWarnings(refused []formfile.Refusal, room int) (warnings []string) {
	var reasons []string
	names := make(map[string][]string)
	for _, file := range refused {
		reason := fault.Message(file.Err)
		if names[reason] == nil {
			reasons = append(reasons, reason)
		}
		names[reason] = append(names[reason], file.Name)
	}
	others := 0
	for _, reason := range reasons {
		warning := "Not uploaded: " + someNames(names[reason]) + ". " + sentence(reason)
		if len(warning) > room && len(warnings) > 0 {
			others += len(names[reason])
			continue
		}
		room -= len(warning)
		warnings = append(warnings, warning)
	}
	if others > 0 {
		warnings = append(warnings, fmt.Sprintf("Other files that were not uploaded: %d", others))
	}
	return warnings
}

// unescapeQuotes removes the backslashes that quoting puts before printable characters.
var unescapeQuotes = strings.NewReplacer(`\"`, `"`, `\\`, `\`)

// someNames quotes the first few names, and counts the rest.
func someNames(names []string) string {
	var quoted []string
	for _, name := range names[:min(len(names), maxNamedUploads)] {
		quoted = append(quoted, unescapeQuotes.Replace(fault.Quote(name)))
	}
	if more := len(names) - len(quoted); more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(quoted, ", "), more)
	}
	return strings.Join(quoted, ", ")
}

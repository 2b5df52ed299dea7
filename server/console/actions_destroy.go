package console

import (
	"fmt"
	"path"
	"strings"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/textfile"
)

// This file defines the forms that delete files for good, and describes what they would delete.

var destroyActions = map[string]action{
	"empty-trash": {
		title: "Empty the trash of {path}", call: pb.Drive_EmptyTrash_FullMethodName, allowed: requires("Admin", "path"), button: "Empty the trash",
		inputs:  []input{ofFile},
		facts:   func(v *visit, vs values) ([]field, error) { return v.trashFacts(vs["path"]) },
		warning: "Everything that is in the trash now is deleted, whoever moved it there, and its space is freed. This cannot be undone.",
		done:    "Emptied the trash.", next: func(vs values) string { return trashPage(vs["path"]) },
	},
	"remove-from-trash": {
		title: "Delete {path} for good", call: pb.Drive_Destroy_FullMethodName, allowed: mayDestroyIn("drive"), button: "Delete for good",
		// The entry's path may lead into an inner drive, which has another trash.
		inputs: []input{{as: "path", fixed: true}, {field: "path", as: "drive", fixed: true}, {field: "id", fixed: true}},
		facts:  func(v *visit, vs values) ([]field, error) { return v.trashEntryFacts(vs["drive"], vs["id"]) },
		warning: "This entry of the trash is erased with all its versions, and not even a backup brings it back. " +
			"Copies elsewhere stay. This cannot be undone.",
		done: "Deleted {path} for good.", next: func(vs values) string { return trashPage(vs["drive"]) },
	},
	"remove-version": {
		title: "Delete a version of {path}", call: pb.Drive_Destroy_FullMethodName, allowed: mayDestroyIn("path"), button: "Delete for good",
		inputs: []input{ofFile, {field: "version", fixed: true}}, facts: versionFacts, detour: warnOfCurrentVersion,
		warning: "This version is erased with its shares, and not even a backup brings it back. " +
			"Other versions and copies elsewhere stay. This cannot be undone.",
		done: "Deleted the version for good.", next: toFile,
	},
}

// mayDestroyIn returns a check for Admin on the drive of the path in an input, and on the drive's parent.
func mayDestroyIn(input string) func(*visit, values) (bool, error) {
	return func(v *visit, vs values) (bool, error) {
		drive, err := v.driveOf(vs[input])
		if drive == nil {
			return false, err
		}
		if administers, err := v.can("Admin", drive.Path); !administers {
			return false, err
		}
		return v.can("Admin", path.Dir(drive.Path))
	}
}

func (v *visit) trashOf(drive string) fetchFunc[*pb.TrashEntry] {
	return func(cursor string, limit uint32) ([]*pb.TrashEntry, string, error) {
		res, err := v.drive.Trash(v.Context(), &pb.DrivePageRequest{Path: drive, Cursor: cursor, Limit: limit})
		return res.GetEntries(), res.GetCursor(), err
	}
}

// maxNamedEntries limits the entries of a trash that a form or a request names.
const maxNamedEntries = 10

// trashFacts returns the size of a drive's trash, and its newest entries.
func (v *visit) trashFacts(drivePath string) ([]field, error) {
	drive, err := v.drive.Describe(v.Context(), &pb.DrivePathRequest{Path: drivePath})
	if err != nil {
		return nil, err
	}
	facts := []field{{"Size", textfile.FormatSize(drive.TrashBytes)}}
	entries, isComplete, err := fetchUpTo(maxFetches, v.trashOf(drive.Path))
	if err != nil {
		return facts, err
	}
	if !isComplete {
		return append(facts, field{"Contents", "too many items to list"}), nil
	}
	named := min(len(entries), maxNamedEntries)
	for i := range named {
		entry := entries[len(entries)-1-i]
		facts = append(facts, field{strings.TrimPrefix(entry.Path, drive.Path+"/"), v.describeTrashEntry(entry)})
	}
	if older := len(entries) - named; older > 0 {
		facts = append(facts, field{"Removed earlier", countItems(older)})
	}
	return facts, nil
}

func (v *visit) describeTrashEntry(e *pb.TrashEntry) string {
	return fmt.Sprintf("%s, removed on %s by %s", textfile.FormatSize(e.Size), timeText(e.RemovedUnixNanos), v.nameOf(e.By))
}

// trashEntryFacts describes one entry. It returns no facts if the trash is too large to find it.
func (v *visit) trashEntryFacts(drive, id string) ([]field, error) {
	entries, isComplete, err := fetchUpTo(maxFetches, v.trashOf(drive))
	for _, entry := range entries {
		if entry.Id == id {
			return []field{{entry.Path, v.describeTrashEntry(entry)}}, nil
		}
	}
	if err == nil && isComplete {
		return nil, outdated("this is no longer in the trash, or you cannot see it")
	}
	return nil, err
}

// versionFacts says how large the version of a form is, and when it was uploaded.
func versionFacts(v *visit, vs values) ([]field, error) {
	file, err := v.drive.Stat(v.Context(), &pb.StatFileRequest{Path: vs["path"], Version: vs["version"]})
	if isInvalid(err) { // submitting the form reports it
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if file.Folder {
		return sizeFacts(file), nil
	}
	return append(sizeFacts(file), field{"Uploaded", timeText(file.CreatedUnixNanos)}, field{"Version", file.Version}), nil
}

// warnOfCurrentVersion points out that an older version has been restored since its link was shown.
func warnOfCurrentVersion(v *visit, vs values) *detour {
	file, _ := v.drive.Stat(v.Context(), &pb.StatFileRequest{Path: vs["path"]}) // submitting the form reports an error
	if file.GetVersion() != vs["version"] {
		return nil
	}
	return &detour{"This is the file's current version.", "See its versions", filePage(vs["path"])}
}

// describeDeletion tells the approver what a command would delete for good. It ignores other commands.
func (v *visit) describeDeletion(command proto.Message) (about requestedFiles, err error) {
	switch c := command.(type) {
	case *pb.EmptyTrashRequest:
		about.Caution = "Approval deletes everything in this trash, whoever moved it there. This cannot be undone."
		about.Facts, err = v.trashFacts(c.Path)
	case *pb.DestroyFileRequest:
		about.Caution = "Approval erases this for good, and not even a backup brings it back. This cannot be undone."
		if c.Id != "" {
			about.Facts, err = v.trashEntryFacts(c.Path, c.Id)
		} else {
			about.Facts, err = versionFacts(v, values{"path": c.Path, "version": c.Version})
		}
	}
	if isHidden(err) || isInvalid(err) {
		about.Caution += " You cannot see what it would delete, or that is gone."
		return about, nil
	}
	return about, err
}

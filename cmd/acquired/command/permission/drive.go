package permission

import (
	"errors"
	"slices"
	"strings"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A grant on a drive gives nothing to people outside the drive's project, and files cannot have grants at all. This
// file recognizes both mistakes, and suggests the equivalent "drive share" command.

const drivesPrefix = "/drive/"

// driveWarning returns advice to use a share if a grant on a drive has no effect, and "" otherwise.
// The cluster reports that only in the text of its warnings. Matching the text is safe, because a command's
// response is replicated, and therefore never changes.
func driveWarning(grant *pb.GrantPermissionRequest, warnings []string) string {
	const lead = "a grant on a drive gives nothing to people outside its project. Add them as members, or share the files: "
	if !strings.HasPrefix(grant.GetPath(), drivesPrefix) || !canBeShared(grant) {
		return ""
	}
	for _, warning := range warnings {
		switch {
		case strings.Contains(warning, "does not give access by itself") && strings.HasSuffix(warning, "marked as defaults"):
			return lead + shareCommand(grant.Path, grant)
		case strings.Contains(warning, "a local clause blocks it"): // the grant is on /drive/PROJECT, not on one drive
			return lead + shareCommand("PATH", grant)
		}
	}
	return ""
}

// canBeShared reports whether a share can stand in for a grant. For View alone, it would give more than was asked.
func canBeShared(grant *pb.GrantPermissionRequest) bool {
	return slices.Contains(grant.Operations, "Read") || slices.Contains(grant.Operations, "Write")
}

// shareCommand returns the command that shares a path on the terms of a grant.
func shareCommand(path string, grant *pb.GrantPermissionRequest) string {
	command := "acquired drive share " + path
	for _, subject := range grant.To {
		if subject == everyone { // a share cannot name everyone
			subject = "WHO"
		}
		command += " --with " + subject
	}
	reads := slices.Contains(grant.Operations, "Read")
	writes := slices.Contains(grant.Operations, "Write")
	switch {
	case writes && reads:
		command += " --write"
	case writes:
		command += " --drop"
	}
	return command + cli.Expand("[ --expires {end}]", grant.ProtoReflect())
}

// hintFile suggests a share if a grant failed because its path was not found, and the path may be a file or folder in a
// drive. Files and folders are not nodes of the access tree. hintFile does not check that the file exists.
func hintFile(grant *pb.GrantPermissionRequest, err error) error {
	refusal, ok := errors.AsType[*fault.Fault](err)
	if !ok || refusal.Kind != fault.NotFound || refusal.Details["path"] != grant.GetPath() || !mayBeFile(grant.GetPath()) || !canBeShared(grant) {
		return err
	}
	return cli.WithHint(err, "a file or folder in a drive cannot have grants; to share one: %s", shareCommand(grant.Path, grant))
}

// mayBeFile reports whether a path is deeper than /drive/PROJECT/NAME.
func mayBeFile(path string) bool {
	return strings.HasPrefix(path, drivesPrefix) && strings.Count(path, "/") > 3
}

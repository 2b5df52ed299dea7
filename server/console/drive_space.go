package console

import (
	"context"
	"fmt"
	"strconv"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/textfile"
)

// storageResources is the directory of the resources that count the bytes of drives.
const storageResources = "/resource/storage"

// explainLackOfSpace rewords the refusal to store what is needed at a path if a drive or a storage quota is full, and says
// what takes up the space. It returns other errors as they are.
func (v *visit) explainLackOfSpace(ctx context.Context, err error, path, needed string) error {
	refusal := formRefusal(err)
	if refusal == nil || refusal.Kind != fault.Insufficient {
		return err
	}
	isDriveFull := refusal.Details["limit"] == "size"
	if !isDriveFull && !isAtOrBelow(refusal.Details["resource"], storageResources) {
		return err
	}
	drive, _ := v.driveAt(ctx, path) // the recipient of a share cannot see it
	message := "there is not enough space for " + needed
	limit, badLimit := strconv.ParseUint(refusal.Details["max"], 10, 64)
	used, badUsed := strconv.ParseUint(refusal.Details["used"], 10, 64)
	switch {
	case isDriveFull && drive != nil:
		limit = drive.Settings.GetSizeBytes()
		used = usedBytes(drive)
		message += fmt.Sprintf(": the drive uses %s of its %s", textfile.FormatSize(used), textfile.FormatSize(limit))
	case badLimit == nil && badUsed == nil:
		message += fmt.Sprintf(": the project uses %s of its quota of %s", textfile.FormatSize(used), textfile.FormatSize(limit))
	}
	administers := false
	if drive != nil {
		res, _ := v.acl.Check(ctx, &pb.CheckRequest{Operation: "Admin", Path: drive.Path}) // a member's advice suits anybody
		administers = res.GetAllowed()
	}
	return fault.Insufficient.New("%s. %s", message, spaceAdvice(drive, administers))
}

func usedBytes(d *pb.DriveInfo) uint64 {
	return d.CurrentBytes + d.OlderBytes + d.TrashBytes + d.UploadBytes
}

// spaceAdvice says what counts besides the files that a drive shows. The drive may be nil.
func spaceAdvice(drive *pb.DriveInfo, administers bool) string {
	if drive.GetTrashBytes() == 0 && drive.GetOlderBytes() == 0 {
		return "Files in the trash and older versions count too. A manager of the project can free space, or ask for more"
	}
	advice := fmt.Sprintf("This drive's trash (%s) and older versions (%s) count too",
		textfile.FormatSize(drive.TrashBytes), textfile.FormatSize(drive.OlderBytes))
	switch {
	case drive.TrashBytes == 0:
		return advice
	case administers:
		return advice + ". To free space, choose Trash at the top of the drive, and empty it"
	}
	return advice + ". Only a manager can free that space: choose Trash at the top of the drive, then Ask to empty the trash"
}

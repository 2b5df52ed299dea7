package console

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

// A share cannot be changed. To stop sharing with one recipient or to change the last day, a transaction replaces the
// share by another.

// isReplaceable reports whether a share has several recipients, and can be copied.
func isReplaceable(s *pb.DriveShare) bool { return len(s.With) > 1 && isCopyable(s) }

// isCopyable reports whether a copy of a share would give its recipients exactly what they have now.
func isCopyable(s *pb.DriveShare) bool {
	worksFully := s.Inactive == "" && len(s.Suspended) == 0
	isKnownFully := shareID(s.Path) == "" && !slices.ContainsFunc(s.With, isHiddenName)
	return len(s.With) > 0 && worksFully && isKnownFully
}

// canStopForOne reports whether to offer the user that for a share. The API still decides.
func (v *visit) canStopForOne(s *pb.DriveShare, administersDrive bool) bool {
	return isReplaceable(s) && (administersDrive || slices.Contains(s.Backers, v.Me.Principal))
}

// canChangeLastDay is like canStopForOne. A link is left out, because its copy would have another URL.
func (v *visit) canChangeLastDay(s *pb.DriveShare, administersDrive bool) bool {
	return isCopyable(s) && (administersDrive || slices.Contains(s.Backers, v.Me.Principal))
}

var extendShareAction = action{
	title: "Change the last day of a share", call: pb.Drive_Share_FullMethodName, button: "Change last day",
	intro:  "The recipients get a new share from you, so their bookmarks and mounts of it stop working. They find it under Shared with you.",
	inputs: []input{{as: "id", fixed: true}, {as: "path", fixed: true}, expiry},
	facts:  shareFacts, initial: lastDayOfShare, perform: extendShare, next: toAccessPage,
}

func lastDayOfShare(v *visit, vs values) (values, error) {
	s, _, err := v.shareToEnd(vs["path"], vs["id"])
	if s.GetExpiresUnixNanos() == 0 {
		return nil, err
	}
	return values{"expires": dateInput(s.ExpiresUnixNanos - 1)}, nil
}

func extendShare(v *visit, vs values, req proto.Message) (confirmation, error) {
	old, _, err := v.shareToEnd(vs["path"], vs["id"])
	if err != nil {
		return confirmation{}, err
	}
	if old == nil || !isCopyable(old) {
		return confirmation{}, outdated(shareHasChanged)
	}
	end := req.(*pb.CreateShareRequest).ExpiresUnixNanos
	if end == old.ExpiresUnixNanos {
		return confirmation{done: "Nothing was changed."}, nil
	}
	if err := v.replaceShare(old, old.With, end); err != nil {
		return confirmation{}, err
	}
	if end == 0 {
		return confirmation{done: "The share now lasts until you end it."}, nil
	}
	return confirmation{done: "The share now lasts until " + accessEnd(end) + "."}, nil
}

const shareHasChanged = "this share has changed or ended, or you cannot see it: look at Who has access again"

// replaceShare ends a share and creates its copy with the given recipients and end, or does neither.
func (v *visit) replaceShare(old *pb.DriveShare, with []string, end int64) error {
	tx := client.NewTransaction(v.Caller)
	_, _ = tx.Drive.EndShare(v.Context(), &pb.EndShareRequest{Id: old.Id}) // commit reports the errors of steps
	_, _ = tx.Drive.Share(v.Context(), &pb.CreateShareRequest{
		Path: old.Path, Version: old.Version, Permissions: old.Permissions, ExpiresUnixNanos: end, With: with,
	})
	return v.commit(tx)
}

var removeRecipientAction = action{
	title: "Stop sharing with {recipient}", call: pb.Drive_EndShare_FullMethodName, button: "Stop sharing",
	// path is the file or folder from whose page the user came.
	inputs: []input{{field: "id", fixed: true}, {as: "path", fixed: true}, {as: "recipient", fixed: true, kind: subjectKind}},
	facts:  recipientFacts, detour: wholeShareDetour, perform: removeRecipient,
	warning: "This share stops working for {recipient} at once.",
	next:    toAccessPage,
}

// recipientRemoval is the subject of that form.
type recipientRemoval struct {
	share            *pb.DriveShare
	drive, recipient string
	others           []string
}

func (v *visit) recipientRemoval(vs values) (removal recipientRemoval, err error) {
	removal.recipient = vs["recipient"]
	if removal.share, removal.drive, err = v.shareToEnd(vs["path"], vs["id"]); err != nil {
		return removal, err
	}
	if !slices.Contains(removal.share.GetWith(), removal.recipient) || !isReplaceable(removal.share) {
		return removal, outdated(shareHasChanged)
	}
	removal.others = slices.DeleteFunc(slices.Clone(removal.share.With), func(name string) bool { return name == removal.recipient })
	return removal, nil
}

func recipientFacts(v *visit, vs values) ([]field, error) {
	removal, err := v.recipientRemoval(vs)
	if err != nil {
		return nil, err
	}
	return []field{
		{"Shared", removal.share.Path},
		{"Stays shared with", v.recipientsText(removal.others)},
		{"Note", "They get a new share from you, so their bookmarks and mounts of it stop working. They find it under Shared with you."},
	}, nil
}

func wholeShareDetour(v *visit, vs values) *detour {
	removal, err := v.recipientRemoval(vs)
	if err != nil { // recipientFacts reports it
		return nil
	}
	text := fmt.Sprintf("This share has %d recipients.", len(removal.share.With))
	return &detour{text, "Stop sharing with all of them", formAddress("end-share", "id", removal.share.Id, "path", vs["path"])}
}

func removeRecipient(v *visit, vs values, _ proto.Message) (confirmation, error) {
	removal, err := v.recipientRemoval(vs)
	if err != nil {
		return confirmation{}, err
	}
	old := removal.share
	if err := v.replaceShare(old, removal.others, old.ExpiresUnixNanos); err != nil {
		return confirmation{}, err
	}
	return confirmation{
		done:     fmt.Sprintf("Stopped sharing %s with %s.", old.Path, v.nameOf(removal.recipient)),
		warnings: v.remainingAccess(old.Path, []string{removal.recipient}),
	}, nil
}

// remainingAccess says how the former recipients of a share can still open its file or folder.
func (v *visit) remainingAccess(path string, former []string) (warnings []string) {
	const unknown = "other ways in could not be checked: see Who has access"
	drive, err := v.driveOf(path)
	if err != nil {
		return []string{unknown}
	}
	readers := slices.DeleteFunc(slices.Clone(former), func(recipient string) bool { return drive == nil || !v.readsDrive(recipient, drive) })
	if len(readers) > 0 {
		warnings = append(warnings, "it is still open to "+v.recipientsText(readers)+", who can open the whole drive: see Through the drive, below")
	}
	remaining, err := v.sharesCovering(path)
	if err != nil && !isHidden(err) {
		return append(warnings, unknown)
	}
	for _, s := range remaining {
		switch common := commonRecipients(former, s); {
		case !shareAllows(s, "Read"):
		case s.Link:
			warnings = append(warnings, "it is still open to anyone who has the public link to "+s.Path)
		case len(common) > 0:
			warnings = append(warnings, "it is still open to "+v.recipientsText(common)+" through another share of "+s.Path)
		}
	}
	return warnings
}

// readsDrive reports whether a recipient needs no share to read a drive. If the user may not check that, it goes by
// membership of the drive's project.
func (v *visit) readsDrive(recipient string, drive *pb.DriveInfo) bool {
	if isGroup(recipient) {
		return recipient == drive.Project
	}
	checked, err := v.acl.Check(v.Context(), &pb.CheckRequest{Principal: recipient, Operation: "Read", Path: drive.Path})
	if err == nil {
		return checked.Allowed
	}
	member, _ := v.membership(drive.Project, recipient) // Who has access says that it can be incomplete
	return member != nil
}

package console

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file defines the forms that give and end access to one file or folder.

var expiry = input{field: "expires_unix_nanos", label: "Last day", help: "In UTC. Without one, it lasts until you end it.", inclusive: true, optional: true}

var shareActions = map[string]action{
	"share-file": {
		title: "Share {path}", call: pb.Drive_Share_FullMethodName, facts: fileFacts, allowed: mayInDrive("Share"), button: "Share",
		inputs: []input{
			ofFile, {field: "with", label: "With", help: "People, or the path of a role. They can read it.", kind: peopleKind, optional: true},
			{field: "with", as: "projects", label: "Projects", help: "Short names, such as climate, separated by commas. All their members can read it.", under: "/project", optional: true},
			expiry,
		},
		prepare: checkRecipients,
		answer:  confirmShare, next: toFile,
	},
	"publish-file": {
		title: "Create a public link", call: pb.Drive_Share_FullMethodName, facts: fileFacts, allowed: mayInDrive("Publish"), button: "Create link",
		inputs: []input{ofFile, expiry},
		prepare: func(_ *visit, m proto.Message) error {
			m.(*pb.CreateShareRequest).Link = true
			return nil
		},
		warning: "Anybody who has the link can read {path} without logging in.",
		done:    "To see the link again or to end it, choose Who has access.", next: toFile,
		secrets: func(v *visit, m proto.Message) ([]field, error) {
			link, err := v.drive.Link(v.Context(), &pb.DriveLinkRequest{Id: m.(*pb.DriveShare).Id})
			return []field{{"Link", link.GetUrl()}}, err
		},
	},
	"end-share": {
		title: "Stop sharing", call: pb.Drive_EndShare_FullMethodName, button: "Stop sharing",
		// path is the file or folder from whose page the user came.
		inputs:  []input{{field: "id", fixed: true, kind: endingShareKind}, {as: "path", fixed: true, optional: true}},
		allowed: mayEndShare, facts: shareFacts, detour: widerShareDetour, send: endShare, answer: confirmEndedShare,
		warning: "{id} stops working at once, for everybody who uses it.",
		next:    toAccessPage,
	},
	"remove-recipient": removeRecipientAction,
	"extend-share":     extendShareAction,
	"adopt-share": {
		title: "Share again", call: pb.Drive_AdoptShare_FullMethodName, button: "Share again",
		inputs: []input{{field: "id", fixed: true, kind: endingShareKind}, {as: "path", fixed: true, optional: true}}, facts: shareFacts,
		warning: "{id} works again at once, at its old address, for as long as you may share these files.",
		done:    "{id} now works with your permissions.", next: toAccessPage,
	},
	"separate-folder": {
		title: "Make {path} a drive", call: pb.Drive_Create_FullMethodName, facts: fileFacts, allowed: mayInDrive("Admin"), button: "Make it a drive",
		inputs: []input{ofFile, {field: "keep_shares", label: "Keep the shares and links of this folder and its contents"}},
		warning: "The folder keeps its path and its files, and gets grants and denials of its own. " +
			"Shares and links of the outer drive stop opening it, and that drive's zip leaves it out. You cannot undo this in the console.",
		send: separateFolder, done: "{path} is now a drive.", next: toAccessPage,
	},
}

func toAccessPage(vs values) string {
	if vs["path"] == "" {
		return "/files/"
	}
	return accessPage(vs["path"])
}

func separateFolder(v *visit, req proto.Message) (proto.Message, error) {
	res, err := v.drive.Create(v.once(), req.(*pb.CreateDriveRequest))
	return res, askToKeepShares(err, "a share or public link would still open these files in their new drive", "Who has access")
}

// checkRecipients refuses a share without recipients, and a recipient who already has one that lasts as long.
func checkRecipients(v *visit, m proto.Message) error {
	req := m.(*pb.CreateShareRequest)
	if len(req.With) == 0 {
		return fault.Invalid.New("enter a person or a project").With("field", "with")
	}
	file, err := v.drive.Stat(v.Context(), &pb.StatFileRequest{Path: req.Path})
	if err != nil {
		return err
	}
	covering, err := v.sharesCovering(file.Path)
	if err != nil {
		return err
	}
	for _, s := range covering {
		lastsAsLong := s.ExpiresUnixNanos == 0 || req.ExpiresUnixNanos != 0 && req.ExpiresUnixNanos <= s.ExpiresUnixNanos
		if s.Path != file.Path || s.Version != "" || !shareAllows(s, "Read") || !lastsAsLong {
			continue
		}
		if repeated := commonRecipients(req.With, s); len(repeated) > 0 {
			const format = "this is already shared with %s: to end that earlier, choose Change last day under Who has access"
			refusal := fault.Exists.New(format, v.recipientsText(repeated))
			if strings.HasPrefix(repeated[0], "/project/") {
				return refusal.With("field", "projects")
			}
			return refusal.With("field", "with")
		}
	}
	return nil
}

// confirmShare names the recipients, and warns of those to whom a denial leaves nothing.
func confirmShare(v *visit, _ values, res proto.Message) (done string, warnings []string) {
	s := res.(*pb.DriveShare)
	for _, recipient := range slices.DeleteFunc(slices.Clone(s.With), isGroup) {
		working, _, err := v.shares(&pb.DriveSharesRequest{Path: s.Path, Covering: true, Id: s.Id, Principal: recipient})("", 1)
		if err == nil && len(working) == 0 { // a directory of users is an error
			warnings = append(warnings, "the share does not work for "+v.nameOf(recipient)+": see Who has access")
		}
	}
	covering, _ := v.sharesCovering(s.Path) // the share exists already, so an error only drops the warning
	for _, other := range covering {
		if repeated := commonRecipients(s.With, other); other.Id != s.Id && other.Path == s.Path && len(repeated) > 0 {
			warnings = append(warnings, "an earlier share with "+v.recipientsText(repeated)+" stays as well: to end the access, stop both under Who has access")
			break
		}
	}
	return "Shared with " + v.recipientsText(s.With) + ".", warnings
}

// commonRecipients returns those of the recipients that a share names.
func commonRecipients(with []string, s *pb.DriveShare) []string {
	return slices.DeleteFunc(slices.Clone(with), func(recipient string) bool {
		return isHiddenName(recipient) || !slices.Contains(s.With, recipient)
	})
}

// shareToEnd returns the share of an end-share form and its drive. The share is nil if the user cannot list it.
func (v *visit) shareToEnd(page, id string) (s *pb.DriveShare, drive string, err error) {
	info, err := v.driveOf(page)
	if info == nil {
		return nil, "", err
	}
	s, err = v.findShare(info.Path, id)
	return s, info.Path, err
}

func mayEndShare(v *visit, vs values) (bool, error) {
	s, drive, err := v.shareToEnd(vs["path"], vs["id"])
	if s == nil {
		return true, err // the API decides
	}
	administers, err := v.can("Admin", drive)
	return v.mayEnd(s, administers), err
}

func shareFacts(v *visit, vs values) ([]field, error) {
	s, _, err := v.shareToEnd(vs["path"], vs["id"])
	switch {
	case s != nil:
		return v.factsOfShare(s), nil
	case err == nil && v.shareIsGone(vs["id"]):
		return nil, outdated(shareHasEnded)
	}
	return nil, err
}

func (v *visit) factsOfShare(s *pb.DriveShare) []field {
	if s.Link {
		return []field{{"Shared", s.Path}, {"With", "anyone with the link"}}
	}
	return []field{{"Shared", s.Path}, {"With", v.recipientsText(s.With)}}
}

// endingShareKind is the id of a share in a form, as the subject of a sentence.
var endingShareKind = &kind{say: func(v *visit, vs values, id string) string {
	s, _, _ := v.shareToEnd(vs["path"], id) // shareFacts reports an error
	if s.GetLink() {
		return "The public link"
	}
	return "The share"
}}

// widerShareDetour points out that the share is of a folder above the one from whose page the user came.
func widerShareDetour(v *visit, vs values) *detour {
	s, _, _ := v.shareToEnd(vs["path"], vs["id"]) // shareFacts reports an error
	if s == nil || !isFolderAbove(s.Path, vs["path"]) {
		return nil
	}
	text := fmt.Sprintf("This ends access to all of %s, not only to %s.", s.Path, fileName(vs["path"]))
	return &detour{text, "Who has access to " + s.Name, accessPage(s.Path)}
}

// endShare ends a share. It returns the share as it was, a nil share if the user could not list it, or an empty message
// if it had ended already.
func endShare(v *visit, req proto.Message) (proto.Message, error) {
	end := req.(*pb.EndShareRequest)
	s, drive, err := v.shareToEnd(v.PostFormValue("path"), end.Id)
	if err != nil {
		return nil, err
	}
	_, err = v.drive.EndShare(v.once(), end)
	if errors.Is(err, fault.NotFound) && drive != "" {
		return &emptypb.Empty{}, nil
	}
	return s, err
}

// confirmEndedShare says what was ended, and warns if the same people still get in.
func confirmEndedShare(v *visit, _ values, res proto.Message) (done string, warnings []string) {
	ended, existed := res.(*pb.DriveShare)
	if !existed {
		return "Nothing was changed. " + shareHasEnded, nil
	}
	if ended == nil {
		return "Stopped sharing.", nil
	}
	done = fmt.Sprintf("Stopped sharing %s with %s.", ended.Path, cmp.Or(v.recipientsText(ended.With), "its former recipients"))
	if ended.Link {
		done = fmt.Sprintf("Ended the public link to %s.", ended.Path)
	}
	return done, v.remainingAccess(ended.Path, ended.With)
}
